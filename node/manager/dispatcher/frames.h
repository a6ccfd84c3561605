/* node/manager/dispatcher/frames.h - Writes the ASSIGN frames that carry one node's assignment, from
 * rows that may be encoded already. Pure.
 *
 *     frames_add(), frames_add_encoded(), frames_add_chunk() ..   then frames_end(), also after an error */
#ifndef NODE_MANAGER_DISPATCHER_FRAMES_H
#define NODE_MANAGER_DISPATCHER_FRAMES_H

#include "node/manager/dispatcher/dispatcher.h"

#define FRAME_LEN_MAX (4 * MIB)

struct frames {
    const struct id *node;
    struct dispatcher_output *out;
    struct assign head; /* without rows; `part` counts the frames that are written */
    struct buf *open;   /* borrowed, empty, up to FRAME_LEN_MAX: the end of the present frame */
    size_t room;        /* bytes of rows after which they are full */

    struct rope frame; /* the present frame, up to what is in `open` */
    size_t len;        /* of all rows so far */
    size_t open_rows;
    int err; /* -ENOMEM: rows are missing */
};

/* As fields_encode(). `refusal` is written only if the row itself is at fault. */
NODISCARD int frames_encode_row(const struct assigned *row, struct buf *out,
                                struct errmsg *refusal);

/* False: it is left out; see `err` and the output's `refusal`. */
bool frames_add(struct frames *f, const struct assigned *row);
void frames_add_encoded(struct frames *f, struct slice row);
/* Shares a chunk of `count` encoded rows, at most ASSIGNED_MAX, instead of copying it. */
void frames_add_chunk(struct frames *f, struct chunk *rows, size_t count);

static inline bool frames_are_full(const struct frames *f)
{
    return f->len >= f->room;
}

static inline bool frames_are_begun(const struct frames *f)
{
    return f->frame.len + f->open->len > 0;
}

/* Writes the last frame, also without rows, with the head as it is now.  -ENOMEM */
NODISCARD int frames_end(struct frames *f);

#endif /* NODE_MANAGER_DISPATCHER_FRAMES_H */
