/* node/client/stack/plan/point_rows.h - Merges the points (earlier states) of several volumes, and
 * the marks that say why they were taken, into one list of times. Pure. */
#ifndef NODE_CLIENT_STACK_PLAN_POINT_ROWS_H
#define NODE_CLIENT_STACK_PLAN_POINT_ROWS_H

#include "node/shared/object/point_marks.h"

struct point_row {
    wall_ns time;
    /* The time to display: `time` rounded up to a second, unless the rounded time would select a
     * later row or point. */
    wall_ns name;
    uint64_t changed;              /* bytes written from this time to each volume's next row */
    uint64_t most_changed;         /* the largest share of `changed` that one volume has */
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

/* Maps a displayed time, `name`, back to the time to request. The volume's node may store a marked
 * point under a different time, by its own clock. Only the mark's exact time finds such a point, so
 * that is returned. Any other `name` is returned unchanged. */
wall_ns point_rows_exact_time(const struct point_spans *spans, const struct volume_points *points,
                              size_t count, wall_ns name);

#endif /* NODE_CLIENT_STACK_PLAN_POINT_ROWS_H */
