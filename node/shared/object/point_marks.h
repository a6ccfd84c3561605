/* node/shared/object/point_marks.h - Maintains a volume's list of marks. A mark is a note that says
 * why a rewind point was saved, for example for a deploy. Pure.
 *
 * The managers timestamp the mark, but the volume's holder timestamps the point, and their clocks
 * may differ. So a mark stores both times. If a user asks for exactly the managers' time, the point
 * is looked up by the holder's time. */
#ifndef NODE_SHARED_OBJECT_POINT_MARKS_H
#define NODE_SHARED_OBJECT_POINT_MARKS_H

#include "node/shared/object/volume_points.h"

/* How long the managers wait for a volume's holder to confirm a requested point. */
#define MARK_WAIT_NS (60 * (int64_t)NS_PER_S)

/* The answer to GET /volumes/NAME/points/marks. */
#define POINT_MARKS_FIELDS(X, S) \
    X(S, 1, LIST, OF(point_mark, POINT_MARKS_MAX), marks, "Marks", ALWAYS)
FIELDS_STRUCT(point_marks, POINT_MARKS_FIELDS);

/* Appends a copy of `mark` to `p->marks`. A name that is too long is truncated. Returns 0 or
 * -ENOMEM.
 *
 * Expired marks are removed first. If the list is still full, one more mark is removed: the oldest
 * in the first of these groups that is not empty.
 * 1. Unpinned marks that were made for a backup or a job.
 * 2. Other unpinned marks.
 * 3. Pinned marks, whose points a deploy still needs. */
NODISCARD int marks_add(struct volume_points *p, const struct point_mark *mark);

/* As marks_add(), and also asks the holder to take the point. */
NODISCARD int marks_ask(struct volume_points *p, const struct point_mark *mark);

const struct point_mark *marks_find(const struct volume_points *p, wall_ns time);

/* Translates the time of a mark to the holder's clock. Any other time is returned unchanged. */
wall_ns marks_holder_time(const struct volume_points *p, wall_ns time);

/* Returns whether the managers are still waiting to hear that the point for `mark` was saved. */
bool mark_is_awaited(const struct volume_points *p, const struct point_mark *mark);
bool marks_are_awaited(const struct volume_points *p);

void marks_follow_holder(struct volume_points *p, const struct points_status *s, wall_ns now);

/* Cancels the request for a point, and sets the awaited marks to MARK_MISSED. The deploy or restore
 * that was waiting can now change the data. So the holder must not save the point late: it might
 * already contain those changes. */
void marks_give_up(struct volume_points *p);

#endif /* NODE_SHARED_OBJECT_POINT_MARKS_H */
