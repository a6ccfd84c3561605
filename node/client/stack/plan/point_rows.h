/* node/client/stack/plan/point_rows.h - Merges the rewind points of several volumes into one list,
 * sorted by time. If a rewind point was saved on request, its row also gives the reason. Pure. */
#ifndef NODE_CLIENT_STACK_PLAN_POINT_ROWS_H
#define NODE_CLIENT_STACK_PLAN_POINT_ROWS_H

#include "node/shared/object/point_marks.h"

struct point_row {
    wall_ns time;
    /* The time shown to the user, who may pass it to a rewind. It is `time` rounded up to a whole
     * second; rounding down could select an earlier rewind point. If rounding up would reach a
     * later point or row, the time is not rounded. */
    wall_ns name;
    /* How many bytes changed after `time`, summed over the volumes of this row. For each volume,
     * the count ends at its next saved state. */
    uint64_t changed;
    /* The most bytes that a single volume contributes to `changed`. */
    uint64_t most_changed;
    size_t volume;                 /* the index of the volume with `most_changed` */
    const struct point_mark *mark; /* why the point was taken; borrowed, or NULL */
    /* True if a rewind point was saved on request, but the reason is not recorded. */
    bool is_marked;
    bool lacks_point; /* a point was requested at this time, but some volume does not have it */
};

struct point_rows {
    struct point_row *items; /* oldest first; the owner frees it */
    size_t count;
};

/* Builds the rows for `count` volumes. `spans` and `points` have one item per volume. May return
 * -ENOMEM. */
NODISCARD int point_rows_make(const struct point_spans *spans, const struct volume_points *points,
                              size_t count, struct point_rows *out);

/* Converts `name`, a rounded time from the list of rewind points, to the time for a rewind request.
 * Usually the result is `name` itself.
 *
 * The exception is a point with two timestamps: the managers requested it at time A, but the
 * volume's holder dated it B by its own clock. The list shows A, rounded. The managers translate A
 * to B only if the request gives A exactly, so this function returns the exact A. */
wall_ns point_rows_exact_time(const struct point_spans *spans, const struct volume_points *points,
                              size_t count, wall_ns name);

#endif /* NODE_CLIENT_STACK_PLAN_POINT_ROWS_H */
