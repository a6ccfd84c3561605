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
    /* How many bytes of disk space the rewind points may use, according to the service's labels.
     * It is 0 if no label sets a limit; see points_wish_space() for the default. */
    uint64_t space;
};

struct points_wish points_wish_of(const struct str_map *service_labels);

/* Returns the wish for a volume that two services mount. The larger value of each label wins. */
struct points_wish points_wish_merge(struct points_wish a, struct points_wish b);

/* Returns for how many nanoseconds points are kept; 0: the volume keeps none. */
int64_t points_wish_keep(struct points_wish w);

/* Returns the disk space for rewind points on each of the volume's nodes, in bytes:
 * - 0 if the volume keeps no points.
 * - Otherwise `w.space`, if a label has set it. This is a hard limit.
 * - Otherwise `volume_size`. This is a soft limit: points may use more while the disk has room. */
uint64_t points_wish_space(struct points_wish w, uint64_t volume_size);

/* Returns whether the volume is expected to delete rewind points early for lack of space. "Early"
 * means before the configured retention time, `p->keep`, is over. */
static inline bool points_will_fall_short(const struct volume_points *p)
{
    return p->reach != 0 && p->reach < p->keep;
}

/* `reach` is an estimate of how far back in time a volume can be rewound. Returns it rounded
 * down for display, to whole hours, minutes or seconds. The result is at least one second. */
int64_t points_rounded_reach(int64_t reach);

#endif /* NODE_SHARED_OBJECT_POINTS_WISH_H */
