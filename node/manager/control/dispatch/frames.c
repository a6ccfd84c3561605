/* node/manager/control/dispatch/frames.c - Packs the rows of a node's assignment into frames.
 *
 * A frame is a `struct dispatch` as in docs/formats/wire.md. Its rows come first, because the other
 * fields are known only at its end; readers accept any order. */
#include "node/manager/control/dispatch/frames.h"

#include <errno.h>
#include <string.h>

#include "base/check.h"

#define ROWS_LEN_MAX (1 * MIB) /* then the next row begins a new frame */

/* { 1: ASSIGN, 3: { 3: [ */
static const uint8_t opening[] = { 0x82, 1, DISPATCH_ASSIGN, 3, 0x80, 3, 0xdc, 0, 0 };
enum { FIELD_COUNT_AT = 4, ROW_COUNT_AT = 7 };

int frames_encode_row(const struct assigned *row, struct buf *out, struct errmsg *refusal)
{
    struct errmsg why;
    int rc = fields_encode(&assigned_type, row, out, &why);

    if (rc < 0 && rc != -ENOMEM)
        errmsg_set(refusal, rc, "%s: %s", row->key, why.text);
    return rc;
}

static void begin(struct frames *f)
{
    if (buf_append(f->open, opening, sizeof(opening)) < 0)
        f->err = -ENOMEM;
}

/* Closes the map that `opening` has begun with the fields of `head`. */
static int append_head(struct frames *f, const struct assign *head)
{
    size_t start = f->open->len;
    int rc = fields_encode(&assign_type, head, f->open, NULL);
    uint8_t *frame = f->open->ptr;

    if (rc < 0)
        return rc;
    CHECK(frame[start] >= 0x80 && frame[start] < 0x8f); /* a map with room for one more */
    frame[FIELD_COUNT_AT] = (uint8_t)(frame[start] + 1);
    frame[ROW_COUNT_AT] = (uint8_t)(f->open_rows >> 8);
    frame[ROW_COUNT_AT + 1] = (uint8_t)f->open_rows;
    f->open->len--;
    memmove(frame + start, frame + start + 1, f->open->len - start);
    return 0;
}

static void close_frame(struct frames *f, bool more)
{
    struct dispatcher_message *message = NULL;
    struct assign head;

    f->head.part += f->head.session != 0;
    head = f->head;
    head.more = more;
    if (f->err == 0 && append_head(f, &head) == 0)
        message = LIST_ADD(f->out);
    if (message != NULL) {
        *message = (struct dispatcher_message){ .node = *f->node,
                                                .version = more ? 0 : head.version,
                                                .confirm = head.confirm };
        buf_init(&message->frame, f->open->len);
    }
    if (message == NULL || buf_append_slice(&message->frame, buf_slice(f->open)) < 0)
        f->err = -ENOMEM;
    buf_clear(f->open);
    f->open_rows = 0;
}

static bool make_room(struct frames *f)
{
    if (f->open_rows == ASSIGNED_MAX || f->open->len >= ROWS_LEN_MAX)
        close_frame(f, /*more=*/true);
    if (f->open->len == 0 && f->err == 0)
        begin(f);
    return f->err == 0;
}

bool frames_add(struct frames *f, const struct assigned *row)
{
    size_t before;
    int rc;

    if (!make_room(f))
        return false;
    before = f->open->len;
    rc = frames_encode_row(row, f->open, &f->out->refusal);
    if (rc == -ENOMEM)
        f->err = rc;
    f->len += f->open->len - before;
    f->open_rows += rc == 0;
    return rc == 0;
}

void frames_add_encoded(struct frames *f, struct slice row)
{
    if (!make_room(f) || buf_append_slice(f->open, row) < 0)
        f->err = -ENOMEM;
    f->len += row.len;
    f->open_rows++;
}

int frames_end(struct frames *f)
{
    if (f->open->len == 0 && f->err == 0)
        begin(f);
    close_frame(f, f->head.more);
    return f->err;
}
