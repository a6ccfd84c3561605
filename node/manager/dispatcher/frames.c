/* node/manager/dispatcher/frames.c - Packs the rows of a node's assignment into frames.
 *
 * A frame is a `struct dispatch` as in docs/formats/wire.md. Its rows come first, because the other
 * fields are known only at its end; readers accept any order. */
#include "node/manager/dispatcher/frames.h"

#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "base/collections/array.h"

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

/* Moves the bytes that were written for this node alone into the frame. */
static int flush(struct frames *f)
{
    int rc = f->open->len == 0 ? 0 : rope_append(&f->frame, buf_slice(f->open));

    buf_clear(f->open);
    return rc;
}

/* Closes the map that `opening` has begun with the fields of `head`. */
static int append_head(struct frames *f, const struct assign *head)
{
    size_t start = f->open->len;
    int rc = fields_encode(&assign_type, head, f->open, NULL);
    uint8_t *first, *fields;

    if (rc < 0)
        return rc;
    first = f->frame.count > 0 ? f->frame.chunks[0]->bytes : f->open->ptr; /* has the opening */
    fields = f->open->ptr + start;
    CHECK(fields[0] >= 0x80 && fields[0] < 0x8f); /* a map with room for one more */
    first[FIELD_COUNT_AT] = (uint8_t)(fields[0] + 1);
    first[ROW_COUNT_AT] = (uint8_t)(f->open_rows >> 8);
    first[ROW_COUNT_AT + 1] = (uint8_t)f->open_rows;
    f->open->len--;
    memmove(fields, fields + 1, f->open->len - start);
    return flush(f);
}

static void close_frame(struct frames *f, bool more)
{
    struct dispatcher_output *out = f->out;
    struct assign head;

    f->head.part++;
    head = f->head;
    head.more = more;
    if (f->err == 0 && append_head(f, &head) == 0 &&
        ARRAY_RESERVE(out->items, out->cap, out->count + 1) == 0) {
        out->items[out->count++] = (struct dispatcher_message){ .node = *f->node,
                                                                .version = more ? 0 : head.version,
                                                                .confirm = head.confirm,
                                                                .frame = f->frame };
        f->frame = (struct rope){ 0 };
    } else {
        f->err = -ENOMEM;
        rope_deinit(&f->frame);
    }
    buf_clear(f->open);
    f->open_rows = 0;
}

static bool make_room(struct frames *f, size_t rows)
{
    if (f->open_rows + rows > ASSIGNED_MAX || f->frame.len + f->open->len >= ROWS_LEN_MAX)
        close_frame(f, /*more=*/true);
    if (!frames_are_begun(f) && f->err == 0)
        begin(f);
    return f->err == 0;
}

bool frames_add(struct frames *f, const struct assigned *row)
{
    size_t before;
    int rc;

    if (!make_room(f, 1))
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
    if (!make_room(f, 1) || buf_append_slice(f->open, row) < 0)
        f->err = -ENOMEM;
    f->len += row.len;
    f->open_rows++;
}

void frames_add_chunk(struct frames *f, struct chunk *rows, size_t count)
{
    if (!make_room(f, count) || flush(f) < 0 || rope_share(&f->frame, rows) < 0)
        f->err = -ENOMEM;
    f->len += rows->len;
    f->open_rows += count;
}

int frames_end(struct frames *f)
{
    if (!frames_are_begun(f) && f->err == 0)
        begin(f);
    close_frame(f, f->head.more);
    return f->err;
}
