#include "node/daemon/api/http/past_events.h"

#include <stdlib.h>
#include <string.h>
#include <zstd.h>

static size_t slot_of(const struct past_events *p, uint64_t number)
{
    return (size_t)(number / PAST_EVENTS_BATCH % ARRAY_LEN(p->batches));
}

static void forget_first(struct past_events *p)
{
    p->len -= p->lens[p->first++ % API_EVENTS_KEPT];
    if (p->first % PAST_EVENTS_BATCH == 0)
        bytes_clear(&p->batches[slot_of(p, p->first - 1)]);
}

static void close_batch(struct past_events *p)
{
    const size_t room = ZSTD_compressBound(p->open.len);
    uint8_t *packed = malloc(room);
    const size_t len =
        packed == NULL ? 0 : ZSTD_compress(packed, room, p->open.ptr, p->open.len, 1);

    if (packed != NULL && !ZSTD_isError(len))
        IGNORE(bytes_set(&p->batches[slot_of(p, p->end - 1)], slice_of(packed, len)));
    free(packed);
    buf_deinit(&p->open);
}

void past_events_add(struct past_events *p, const char *text, size_t len_max)
{
    const size_t len = strlen(text) + 1;

    if (p->open.len == 0)
        buf_init(&p->open, SIZE_MAX / 2);
    if (buf_append(&p->open, text, len) < 0)
        return;
    while (p->first < p->end && (p->end - p->first == API_EVENTS_KEPT ||
                                 p->len + len + (p->end - p->first + 1) > len_max))
        forget_first(p);
    p->lens[p->end++ % API_EVENTS_KEPT] = (uint32_t)len;
    p->len += len;
    if (p->end % PAST_EVENTS_BATCH == 0)
        close_batch(p);
}

static void each_in(struct slice texts, uint64_t skipped, void (*each)(void *arg, const char *text),
                    void *arg)
{
    for (size_t at = 0, i = 0; at < texts.len; at += strlen((const char *)texts.ptr + at) + 1, i++)
        if (i >= skipped)
            each(arg, (const char *)texts.ptr + at);
}

static void each_in_packed(struct slice packed, uint64_t skipped,
                           void (*each)(void *arg, const char *text), void *arg)
{
    const size_t len =
        packed.len == 0 ? 0 : (size_t)ZSTD_getFrameContentSize(packed.ptr, packed.len);
    uint8_t *texts = len == 0 ? NULL : malloc(len);

    if (texts != NULL && ZSTD_decompress(texts, len, packed.ptr, packed.len) == len)
        each_in(slice_of(texts, len), skipped, each, arg);
    free(texts);
}

void past_events_each(const struct past_events *p, void (*each)(void *arg, const char *text),
                      void *arg)
{
    for (uint64_t n = p->first; n < p->end; n += PAST_EVENTS_BATCH - n % PAST_EVENTS_BATCH) {
        if (n / PAST_EVENTS_BATCH == p->end / PAST_EVENTS_BATCH)
            each_in(buf_slice(&p->open), n % PAST_EVENTS_BATCH, each, arg);
        else
            each_in_packed(bytes_slice(&p->batches[slot_of(p, n)]), n % PAST_EVENTS_BATCH, each,
                           arg);
    }
}

void past_events_deinit(struct past_events *p)
{
    for (size_t i = 0; i < ARRAY_LEN(p->batches); i++)
        bytes_clear(&p->batches[i]);
    buf_deinit(&p->open);
    *p = (struct past_events){ 0 };
}
