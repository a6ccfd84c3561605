/* node/shared/object/points_wish.h - Says which points the labels of services ask of a volume that they mount.
 * Pure.
 *
 * The managers use these functions to configure a volume's points and to count its disk space.
 * Only a mirrored volume gets the points that are asked for. */
#ifndef NODE_SHARED_OBJECT_POINTS_WISH_H
#define NODE_SHARED_OBJECT_POINTS_WISH_H

#include "node/shared/object/volume_points.h"

/* It starts as zeros, which ask for no points. */
struct points_wish {
    bool is_to_survive, has_rewind_label;
    int64_t rewind; /* the value of that label, in nanoseconds */
    /* How many bytes the points may use. If this is 0, they may use as much as the volume's size,
     * and more while the disk has room. */
    uint64_t space;
};

struct points_wish points_wish_of(const struct str_map *service_labels);

/* Returns the wish for a volume that two services mount. The larger value of each label wins. */
struct points_wish points_wish_merge(struct points_wish a, struct points_wish b);

/* Returns for how many nanoseconds points are kept; 0: the volume keeps none. */
int64_t points_wish_keep(struct points_wish w);

/* Returns how many bytes the rewind points may use on each of the volume's nodes. The default is
 * the volume's size. Points may exceed that default while the disk has room, but may not exceed a
 * limit that a label sets. */
uint64_t points_wish_space(struct points_wish w, uint64_t volume_size);

/* Returns whether the volume is predicted to run out of space for points, so that it cannot keep
 * them for as long as its labels request. */
static inline bool points_will_fall_short(const struct volume_points *p)
{
    return p->reach != 0 && p->reach < p->keep;
}

/* `reach` is how far back in time the points are predicted to go. Rounds it down for display, to
 * whole hours, minutes or seconds, depending on its length. The result is at least a second. */
int64_t points_rounded_reach(int64_t reach);

#endif /* NODE_SHARED_OBJECT_POINTS_WISH_H */
