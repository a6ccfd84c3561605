/* node/shared/object/point_marks.h - Keeps a volume's record of what its points were taken for.
 * Pure.
 *
 * A mark's time comes from the managers' clock, but the time of its point comes from the
 * holder's clock. So a request for exactly the time of a mark is translated to the holder's
 * time. */
#ifndef NODE_SHARED_OBJECT_POINT_MARKS_H
#define NODE_SHARED_OBJECT_POINT_MARKS_H

#include "node/shared/object/volume_points.h"

/* How long after a mark's time the managers wait for the holder. */
#define MARK_WAIT_NS (60 * (int64_t)NS_PER_S)

/* The answer to GET /volumes/NAME/points/marks. */
#define POINT_MARKS_FIELDS(X, S) \
    X(S, 1, LIST, OF(point_mark, POINT_MARKS_MAX), marks, "Marks", ALWAYS)
FIELDS_STRUCT(point_marks, POINT_MARKS_FIELDS);

/* Adds a copy of the mark, truncating its name if needed. First drops expired marks. If the list
 * is still full, drops the oldest mark of a backup or job, or else the oldest mark; pinned marks
 * are dropped last.  -ENOMEM */
NODISCARD int marks_add(struct volume_points *p, const struct point_mark *mark);

/* As marks_add(), and also asks the holder to take the point. */
NODISCARD int marks_ask(struct volume_points *p, const struct point_mark *mark);

const struct point_mark *marks_find(const struct volume_points *p, wall_ns time);

/* Translates the time of a mark to the holder's clock. Any other time is returned unchanged. */
wall_ns marks_holder_time(const struct volume_points *p, wall_ns time);

/* Whether the holder's confirmation of the mark is still expected. */
bool mark_is_awaited(const struct volume_points *p, const struct point_mark *mark);
bool marks_are_awaited(const struct volume_points *p);

void marks_follow_holder(struct volume_points *p, const struct points_status *s, wall_ns now);

/* Records the awaited marks as missed and withdraws the request, because a point taken later
 * would not show the state before the change. */
void marks_give_up(struct volume_points *p);

#endif /* NODE_SHARED_OBJECT_POINT_MARKS_H */
