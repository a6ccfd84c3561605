/* node/client/stack/plan/point_rows.h - Turns the points and marks of volumes into one list of times. Pure. */
#ifndef NODE_CLIENT_STACK_PLAN_POINT_ROWS_H
#define NODE_CLIENT_STACK_PLAN_POINT_ROWS_H

#include "node/shared/object/point_marks.h"

struct point_row {
    wall_ns time;
    wall_ns name; /* the time rounded up to a second, unless that would name a later row or point */
    uint64_t changed;              /* bytes written from this time to each volume's next row */
    uint64_t most_changed;         /* of one volume */
    size_t volume;                 /* the index of the volume with `most_changed` */
    const struct point_mark *mark; /* borrowed; NULL: none */
    bool is_marked;                /* the point is marked, for a cause that is not on record */
    bool lacks_point;              /* a volume has the mark, but not its point */
};

struct point_rows {
    struct point_row *items; /* oldest first; the owner frees it */
    size_t count;
};

/* `spans` and `points` have one item for each volume.  -ENOMEM */
NODISCARD int point_rows_make(const struct point_spans *spans, const struct volume_points *points,
                              size_t count, struct point_rows *out);

/* If `name` is the displayed time of a mark that the holder stores under a different time, returns
 * the mark's exact time, because only that finds the point. Otherwise returns `name`. */
wall_ns point_rows_exact_time(const struct point_spans *spans, const struct volume_points *points,
                              size_t count, wall_ns name);

#endif /* NODE_CLIENT_STACK_PLAN_POINT_ROWS_H */
