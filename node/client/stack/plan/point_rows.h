/* node/client/stack/plan/point_rows.h - Lists the moments of one or more volumes, as point_choice.h
 * defines them. If a rewind point was saved on request, its row also gives the reason. Pure. */
#ifndef NODE_CLIENT_STACK_PLAN_POINT_ROWS_H
#define NODE_CLIENT_STACK_PLAN_POINT_ROWS_H

#include "node/client/stack/plan/point_choice.h"

struct point_row {
    wall_ns time;
    wall_ns name; /* for people: see pasts_name() */
    /* How many bytes changed after `time`, summed over the volumes of this row. For each volume,
     * the count ends at its next point that is listed. */
    uint64_t changed;
    /* The most bytes that a single volume contributes to `changed`. */
    uint64_t most_changed;
    size_t volume;                 /* the index of the volume with `most_changed` */
    const struct point_mark *mark; /* why the point was taken; borrowed, or NULL */
    /* True if a rewind point was saved on request, but the reason is not recorded. */
    bool is_marked;
};

struct point_rows {
    struct point_row *items; /* oldest first; the owner frees it */
    size_t count;
};

/* For the time of each row, pasts_choose() returns that time. May return -ENOMEM. */
NODISCARD int point_rows_make(const struct pasts *all, struct point_rows *out);

#endif /* NODE_CLIENT_STACK_PLAN_POINT_ROWS_H */
