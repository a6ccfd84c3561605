/* node/client/stack/plan/point_rows.h - Builds one list of the times to which several volumes can
 * be rewound. Its inputs are each volume's points (saved past states) and marks (records of why a
 * point was requested). Pure. */
#ifndef NODE_CLIENT_STACK_PLAN_POINT_ROWS_H
#define NODE_CLIENT_STACK_PLAN_POINT_ROWS_H

#include "node/shared/object/point_marks.h"

struct point_row {
    wall_ns time;
    /* The time as the list shows it: `time` rounded up to a whole second. The user may rewind to
     * this value, so it is left unrounded if rounding would reach a later point or row. */
    wall_ns name;
    /* How many bytes changed after `time`, summed over the volumes of this row. For each volume,
     * the count ends at its next saved state. */
    uint64_t changed;
    /* The most bytes that a single volume contributes to `changed`. */
    uint64_t most_changed;
    size_t volume;                 /* the index of the volume with `most_changed` */
    const struct point_mark *mark; /* why the point was taken; borrowed, or NULL */
    /* True if a volume saved this point on request, but has no mark that gives the reason. */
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

/* Converts `name`, a rounded time that the user has picked from the list, to the time to send to
 * the managers. Usually the result is `name` itself.
 *
 * The exception is a point that the managers requested, if the volume's node gave it a different
 * timestamp by its own clock. Only the exact time of the request can be translated to the node's
 * timestamp. So for such a point, this function undoes the rounding. */
wall_ns point_rows_exact_time(const struct point_spans *spans, const struct volume_points *points,
                              size_t count, wall_ns name);

#endif /* NODE_CLIENT_STACK_PLAN_POINT_ROWS_H */
