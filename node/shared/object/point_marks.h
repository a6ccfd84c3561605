/* node/shared/object/point_marks.h - Keeps a volume's record of what its points were taken for. Pure.
 *
 * The managers name a mark by their clock, and the holder names its point by its own. A request that has exactly
 * the time of a mark therefore means the holder's time of that mark. */
#ifndef NODE_SHARED_OBJECT_POINT_MARKS_H
#define NODE_SHARED_OBJECT_POINT_MARKS_H

#include "node/shared/object/volume_points.h"

/* How long after a mark's time the managers wait for the holder. */
#define MARK_WAIT_NS (60 * (int64_t)NS_PER_S)

/* The answer to GET /volumes/NAME/points/marks. */
#define POINT_MARKS_FIELDS(X, S) \
    X(S, 1, LIST, OF(point_mark, POINT_MARKS_MAX), marks, "Marks", ALWAYS)
FIELDS_STRUCT(point_marks, POINT_MARKS_FIELDS);

/* Adds a copy of the mark, with its name cut to fit. Marks that have expired go, and from a full list the oldest
 * backup or job, or else the oldest mark.  -ENOMEM */
NODISCARD int marks_add(struct volume_points *p, const struct point_mark *mark);

/* The same, and asks the holder for the point. */
NODISCARD int marks_ask(struct volume_points *p, const struct point_mark *mark);

const struct point_mark *marks_find(const struct volume_points *p, wall_ns time);

/* Returns the time by which the holder knows the point of a request for `time`. */
wall_ns marks_holder_time(const struct volume_points *p, wall_ns time);

/* Whether the holder will confirm the mark, and has yet to. */
bool mark_is_awaited(const struct volume_points *p, const struct point_mark *mark);
bool marks_are_awaited(const struct volume_points *p);

void marks_follow_holder(struct volume_points *p, const struct points_status *s, wall_ns now);

/* Ends the wait for the holder. A later point would not be from before the change. */
void marks_give_up(struct volume_points *p);

#endif /* NODE_SHARED_OBJECT_POINT_MARKS_H */
