/* node/shared/object/point_marks.h - Maintains a volume's marks. A mark records why a rewind point
 * was taken, such as for a deploy. Pure.
 *
 * A mark's time comes from the managers' clock, while the point's time comes from the clock of the
 * volume's holder. The clocks may differ. So when a user asks for exactly the time of a mark, that
 * time is translated to the holder's clock to find the point. */
#ifndef NODE_SHARED_OBJECT_POINT_MARKS_H
#define NODE_SHARED_OBJECT_POINT_MARKS_H

#include "node/shared/object/volume_points.h"

/* How long the managers wait for a volume's holder to confirm a requested point. */
#define MARK_WAIT_NS (60 * (int64_t)NS_PER_S)

/* The answer to GET /volumes/NAME/points/marks. */
#define POINT_MARKS_FIELDS(X, S) \
    X(S, 1, LIST, OF(point_mark, POINT_MARKS_MAX), marks, "Marks", ALWAYS)
FIELDS_STRUCT(point_marks, POINT_MARKS_FIELDS);

/* Appends a copy of `mark` to `p->marks`, truncating its name if needed. Expired marks are
 * dropped first. If the list is still full, the oldest of the least important marks is dropped.
 * A mark is least important if a backup or job made it, and most important if its point is
 * pinned. May fail with -ENOMEM. */
NODISCARD int marks_add(struct volume_points *p, const struct point_mark *mark);

/* As marks_add(), and also asks the holder to take the point. */
NODISCARD int marks_ask(struct volume_points *p, const struct point_mark *mark);

const struct point_mark *marks_find(const struct volume_points *p, wall_ns time);

/* Translates the time of a mark to the holder's clock. Any other time is returned unchanged. */
wall_ns marks_holder_time(const struct volume_points *p, wall_ns time);

/* Whether the managers are still waiting for the holder to confirm that it took the mark's
 * point. */
bool mark_is_awaited(const struct volume_points *p, const struct point_mark *mark);
bool marks_are_awaited(const struct volume_points *p);

void marks_follow_holder(struct volume_points *p, const struct points_status *s, wall_ns now);

/* Stops waiting for the holder to confirm a point: sets the awaited marks to MARK_MISSED and
 * cancels the request. A point taken later would be misleading, because the waiting deploy or
 * restore now proceeds and may change the data. */
void marks_give_up(struct volume_points *p);

#endif /* NODE_SHARED_OBJECT_POINT_MARKS_H */
