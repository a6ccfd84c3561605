/* node/shared/object/point_marks.h - Maintains a volume's list of marks. A mark is a note that says
 * why a rewind point was saved, for example for a deploy. Pure.
 *
 * The managers request a point for time A, by their clock. The volume's holder saves it at time B,
 * by its own clock. If the two differ, the mark stores both. A user who asks for exactly A then
 * gets the point saved at B.
 *
 * A holder that hears of the request only after A, or that takes the volume over after A, saves a
 * later state than the other holders do. Its mark is then called late. */
#ifndef NODE_SHARED_OBJECT_POINT_MARKS_H
#define NODE_SHARED_OBJECT_POINT_MARKS_H

#include "node/shared/object/volume_points.h"

/* How long the managers wait for a volume's holder to confirm a requested point. */
#define MARK_WAIT_NS (60 * (int64_t)NS_PER_S)
/* How far ahead a point is requested at least, so that the request reaches the holders in time. */
#define MARK_LEAD_NS (750 * (int64_t)NS_PER_MS)

/* The answer to GET /volumes/NAME/points/marks. */
#define POINT_MARKS_FIELDS(X, S) \
    X(S, 1, LIST, OF(point_mark, POINT_MARKS_MAX), marks, "Marks", ALWAYS)
FIELDS_STRUCT(point_marks, POINT_MARKS_FIELDS);

/* Appends a copy of `mark` (a note on why a rewind point was requested) to `p->marks`. An
 * overlong name is truncated. Returns 0 or -ENOMEM.
 *
 * Expired marks are removed first. If the list is still full, one more is removed. It is the
 * oldest mark in the first of these groups that is not empty:
 * 1. Marks made for a backup or a job.
 * 2. Marks made for a deploy, or for the replacement of another volume.
 * 3. Marks of the volume's own replacements.
 * 4. Marks whose rewind point is still needed by a deploy, or whose replacement has not ended. */
NODISCARD int marks_add(struct volume_points *p, const struct point_mark *mark);

/* Requests a rewind point at `mark->time` from the node that holds the volume. Also appends
 * `mark` to `p->marks`, to record the reason. Returns 0 or -ENOMEM. */
NODISCARD int marks_ask(struct volume_points *p, const struct point_mark *mark);

/* Removes the mark with the time and cause of `mark`, if there is one. Its point stays. */
void marks_withdraw(struct volume_points *p, const struct point_mark *mark);

const struct point_mark *marks_find(const struct volume_points *p, wall_ns time);

/* Looks in `p->marks` for the rewind point that the managers requested at `time`. Returns when
 * it was saved, by the clock of the node that holds the volume. If that is not recorded, returns
 * `time` unchanged. */
wall_ns marks_holder_time(const struct volume_points *p, wall_ns time);

/* Returns the mark of the replacement that was under way at `time`, or NULL. */
const struct point_mark *marks_find_replacement(const struct volume_points *p, wall_ns time);

/* Translates the time in a request to the time by which the holder knows that point. A time within
 * a replacement stands for the point before it. */
wall_ns marks_resolve(const struct volume_points *p, wall_ns time);

/* Rounds up to a whole second. A mark at such a time has a short name that is exact. */
wall_ns mark_time_from(wall_ns earliest);

/* Returns whether the managers are still waiting to hear that the point for `mark` was saved. */
bool mark_is_awaited(const struct volume_points *p, const struct point_mark *mark);
bool marks_are_awaited(const struct volume_points *p);

void marks_follow_holder(struct volume_points *p, const struct points_status *s, wall_ns now);

/* Stops waiting for the requested rewind point, and records it as MARK_MISSED. The waiting deploy
 * or restore then goes on to change the data. The request to the holder is cancelled too, because a
 * late rewind point could include those changes. */
void marks_give_up(struct volume_points *p);

#endif /* NODE_SHARED_OBJECT_POINT_MARKS_H */
