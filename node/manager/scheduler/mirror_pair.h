/* node/manager/scheduler/mirror_pair.h - Rates two nodes as the holder and the mirror of a group of
 * volumes. Pure.
 *
 * Every choice of a holder or a mirror uses this rating: the first placement, a drain, the
 * replacement of a copy, and rebalancing. A node rates worse if its free space is unknown. Other
 * missing information does not count against a node. */
#ifndef NODE_MANAGER_SCHEDULER_MIRROR_PAIR_H
#define NODE_MANAGER_SCHEDULER_MIRROR_PAIR_H

#include "node/manager/claims/claims.h"
#include "node/manager/plan/nodes.h"

/* Describes the volumes to be placed. Leave it zeroed to rate a swap of roles between holder and
 * mirror, which needs no additional space. */
struct pair_needs {
    const struct group *group; /* the volumes; NULL if they have no records in the store yet */
    /* The disk space that a node needs in addition to the size of the volumes in `group`. Ignored
     * for a node that already stores those volumes. */
    uint64_t bytes;
    /* The name of a stack. The rating prefers nodes that already store volumes of that stack. NULL
     * or "" means no preference. */
    const char *stack;
    /* Set if the service's volumes are meant to be spread over the nodes: the service has placement
     * preferences, or each replica has its own volume. The rating then ignores zones and
     * distances. */
    bool is_spread;
};

/* The drawbacks of two nodes as holder and mirror, the most serious first. pair_compare() decides
 * by the first drawback that differs. It ignores `held` and `copies`. */
struct pair_rating {
    bool holder_lacks_room;
    /* Set if losing the holder's node would cost the managers their quorum. They could then not
     * fail over to the mirror. */
    bool holder_holds_quorum;
    /* Whether each node's disk has room. pair_compare() considers these two fields together. */
    enum disk_room holder_room, mirror_room;
    bool is_hindered; /* the tasks could not start on the mirror's node after a failover */
    bool is_relayed;  /* neither node can dial the other */
    /* Set if losing the mirror's node would cost the managers their quorum. They could then not
     * allow the holder to continue alone, so synced writes would have to wait. */
    bool mirror_holds_quorum;
    /* Whether the node has much less disk or memory than the cluster's other nodes. */
    bool is_holder_small, is_mirror_small;
    bool shares_zone;
    /* The round-trip time, in coarse classes; each synced write waits for one round trip. */
    unsigned distance;
    /* How much this pair of nodes would scatter the stack's volumes. Both fields count the stack's
     * other mirrored volumes:
     *   - `apart_from_holder` counts those with a different holder.
     *   - `apart_from_mirror` counts those with no copy on the proposed mirror's node. */
    size_t apart_from_holder, apart_from_mirror;

    /* The two fields below measure load. Callers use them to choose among equally rated pairs. */

    /* How many mirrored volumes the proposed holder already holds, including those moving to it. */
    size_t held;
    /* The number of volume copies, in either role, on the proposed mirror's node. */
    size_t copies;
};

/* pairs_survey() collects the facts about all nodes for later calls of pair_rate(). The result is
 * allocated in the plan's arena. If memory runs out, it sets p->err and returns NULL. */
struct pairs;
struct pairs *pairs_survey(struct plan *p, struct pair_needs needs);

/* Rates two nodes as holder and mirror. Both must exist in the plan. */
struct pair_rating pair_rate(const struct pairs *all, const struct node *holder,
                             const struct node *mirror);
/* Returns a negative number if `a` is the better pair, a positive number if `b` is, and otherwise
 * 0. */
int pair_compare(const struct pair_rating *a, const struct pair_rating *b);

/* Updates the load in `all` for a planned swap: `count` volumes are now held by `to` instead of
 * `from`. */
void pairs_count_swap(struct pairs *all, const struct node *from, const struct node *to,
                      size_t count);
size_t pairs_held_by(const struct pairs *all, const struct node *n);

/* Returns the name of the stack whose service mounts the volume, or "". The string is borrowed. */
const char *volume_stack(struct plan *p, const struct volume *v);

#endif /* NODE_MANAGER_SCHEDULER_MIRROR_PAIR_H */
