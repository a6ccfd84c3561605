/* node/client/stack/plan/point_rows.h - Builds one list of the times to which several volumes can
 * be rewound. Its inputs are each volume's points (saved past states) and marks (records of why a
 * point was requested). Pure. */
#ifndef NODE_CLIENT_STACK_PLAN_POINT_ROWS_H
#define NODE_CLIENT_STACK_PLAN_POINT_ROWS_H

#include "node/shared/object/point_marks.h"

struct point_row {
    wall_ns time;
    /* The time that is shown to the user, who may pass it to a command. Normally this is `time`
     * rounded up to a whole second. It is the exact `time` if rounding would make that command
     * select a later state. */
    wall_ns name;
    /* How many bytes changed after `time`, summed over the volumes of this row. For each volume,
     * the count ends at its next saved state. */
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

/* Converts `name`, a rounded time that the user has picked from the list, to the time to send to
 * the managers. Usually the result is `name` itself.
 *
 * A point that was taken on request has two timestamps: one from the managers' clock, and one from
 * the clock of the volume's node. If they differ, a rounded time would miss the point, so the
 * result is the managers' exact timestamp. */
wall_ns point_rows_exact_time(const struct point_spans *spans, const struct volume_points *points,
                              size_t count, wall_ns name);

#endif /* NODE_CLIENT_STACK_PLAN_POINT_ROWS_H */
