/* node/client/stack/plan/point_choice.h - Decides which moment of one or more volumes a time stands
 * for, and what that moment is called. Every command that reads or lists points asks here. Pure.
 *
 * A moment is either of these:
 *   - The time of a mark, if each volume has its point of that mark. If one of those points was
 *     late, the points must also have a time in common.
 *   - A time that a point of each volume covers, if no volume's data was being replaced then. */
#ifndef NODE_CLIENT_STACK_PLAN_POINT_CHOICE_H
#define NODE_CLIENT_STACK_PLAN_POINT_CHOICE_H

#include "node/shared/object/point_marks.h"

struct volume_past {
    struct point_spans spans;    /* from its holder */
    struct volume_points points; /* from the managers */
    wall_ns created_at;
};

struct pasts {
    struct volume_past *items;
    size_t count;
};

struct point_choice {
    wall_ns time; /* for a request; 0: there is no such moment */
    /* The time names a mark, and this volume lacks its point. No other moment stands in for it. */
    const struct volume_past *lacking;
    /* The time names a mark, and this volume saved its point when another had changed already. */
    const struct volume_past *late;
    /* The replacement that was under way at the time. All pointers borrow. */
    const struct point_mark *replacement;
};

/* Returns the last moment up to `asked`. Volumes that were created later do not count, unless all were. */
struct point_choice pasts_choose(const struct pasts *all, wall_ns asked);

/* Returns a whole second for which pasts_choose() gives the same points as for the moment `time`.
 * Returns `time` itself if other points follow too closely for that. */
wall_ns pasts_name(const struct pasts *all, wall_ns time);

/* Returns the point that covers `time` by the holder's clock, or NULL. If several do, returns the
 * newest, as the holder does. */
const struct point_span *past_find_span(const struct volume_past *v, wall_ns time);

#endif /* NODE_CLIENT_STACK_PLAN_POINT_CHOICE_H */
