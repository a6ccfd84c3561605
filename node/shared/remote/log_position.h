/* node/shared/remote/log_position.h - Remembers how far a followed log was read, so that it can be read again after
 * a lost connection without a repeated or missing line. Pure.
 *
 * A position belongs to one stream of one container. Lines that were printed at once have the same time, so it also
 * counts them. It never lies before the floor, the time from which all lines are wanted. Older lines are a tail,
 * which may begin in the middle of such a group and is not read again.
 *
 * A client that asks with `marks=1` keeps the positions itself. The manager sends it frames of the stream
 * LOG_MARK_STREAM with the text "TIME CONTAINER", the time in nanoseconds. Such a mark describes the frames up to
 * the next one. Without a container, they are a message of the manager. The first mark has the floor. */
#ifndef NODE_SHARED_REMOTE_LOG_POSITION_H
#define NODE_SHARED_REMOTE_LOG_POSITION_H

#include "base/id.h"
#include "base/slice.h"
#include "base/units.h"

#define LOG_MARK_STREAM  4
#define LOG_MARK_LEN_MAX 64

struct log_position {
    wall_ns floor, time;
    uint64_t count;    /* of the lines with that time that were passed on */
    uint64_t repeated; /* of those, since the log was opened again */
    bool is_repeating;
};

struct log_position log_position_at(wall_ns floor);

/* The log is about to be read again, from its `time` or from earlier. */
void log_position_rewind(struct log_position *p);

/* Whether the next line is new. If so, the position moves past it. */
bool log_position_advance(struct log_position *p, wall_ns time);

struct log_mark {
    wall_ns time;
    struct id container; /* may be none */
};

size_t log_mark_format(const struct log_mark *m, char out[LOG_MARK_LEN_MAX]); /* its length */
bool log_mark_parse(struct slice text, struct log_mark *out);

#endif /* NODE_SHARED_REMOTE_LOG_POSITION_H */
