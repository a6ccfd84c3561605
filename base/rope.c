/* Holds a message as a sequence of chunks that count their owners. */
#include "base/rope.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/collections/array.h"

struct chunk *chunk_new(size_t len)
{
    struct chunk *c = malloc(sizeof(*c) + len);

    if (c != NULL)
        *c = (struct chunk){ .owners = 1, .len = len };
    return c;
}

void chunk_release(struct chunk *c)
{
    if (c != NULL && --c->owners == 0)
        free(c);
}

int rope_share(struct rope *r, struct chunk *c)
{
    if (ARRAY_RESERVE(r->chunks, r->cap, r->count + 1) < 0)
        return -ENOMEM;
    c->owners++;
    r->chunks[r->count++] = c;
    r->len += c->len;
    return 0;
}

int rope_append(struct rope *r, struct slice bytes)
{
    struct chunk *c = chunk_new(bytes.len);
    int rc = c == NULL ? -ENOMEM : rope_share(r, c);

    if (rc == 0 && bytes.len > 0)
        memcpy(c->bytes, bytes.ptr, bytes.len);
    chunk_release(c);
    return rc;
}

void rope_deinit(struct rope *r)
{
    for (size_t i = 0; i < r->count; i++)
        chunk_release(r->chunks[i]);
    free(r->chunks);
    *r = (struct rope){ 0 };
}

void rope_read(const struct rope *r, size_t offset, uint8_t *out, size_t len)
{
    CHECK(offset <= r->len && len <= r->len - offset);
    for (size_t i = 0; len > 0; i++) {
        const struct chunk *c = r->chunks[i];
        size_t skipped = MIN(offset, c->len), taken = MIN(len, c->len - skipped);

        memcpy(out, c->bytes + skipped, taken);
        offset -= skipped;
        out += taken;
        len -= taken;
    }
}
