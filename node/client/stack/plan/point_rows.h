/* node/client/stack/plan/point_rows.h - Builds one list of the times to which several volumes can
 * be rewound. Its inputs are each volume's points (saved past states) and marks (records of why a
 * point was requested). Pure. */
#ifndef NODE_CLIENT_STACK_PLAN_POINT_ROWS_H
#define NODE_CLIENT_STACK_PLAN_POINT_ROWS_H

#include "node/shared/object/point_marks.h"

struct point_row {
    wall_ns time;
    /* The time to display, which a user may then pass to a command. It is `time` rounded up to a
     * whole second. If the rounded time would select a later row or point, it is not rounded. */
    wall_ns name;
    /* The total bytes written after this row's time. Each volume's writes are counted up to that
     * volume's next row. */
    uint64_t changed;
    /* The most bytes that a single volume contributes to `changed`. */
    uint64_t most_changed;
    size_t volume;                 /* the index of the volume with `most_changed` */
    const struct point_mark *mark; /* why the point was taken; borrowed, or NULL */
    bool is_marked;   /* the point was taken on request, but the cause is not recorded */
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

/* Converts `name`, a rounded time that a user has copied from a row, to the time to send in a
 * request.
 *
 * A mark (the record of why a point was requested) is dated by the managers' clock, whereas the
 * point itself is dated by the clock of the volume's node. If these dates differ, a request must
 * carry the mark's exact time to find the point. So this function returns the exact time if `name`
 * refers to such a mark. In all other cases it returns `name` unchanged. */
wall_ns point_rows_exact_time(const struct point_spans *spans, const struct volume_points *points,
                              size_t count, wall_ns name);

#endif /* NODE_CLIENT_STACK_PLAN_POINT_ROWS_H */
