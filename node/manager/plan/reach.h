/* node/manager/plan/reach.h - Computes which nodes a leader would still reach after the
 * loss of one node. Pure.
 *
 * Two nodes have a direct link if one can dial the other. They have a relayed link if a manager has
 * direct links to both. These rules match node/transport/link. Each node reports which of its
 * direct connections have worked; see observed.h. */
#ifndef NODE_MANAGER_PLAN_REACH_H
#define NODE_MANAGER_PLAN_REACH_H

#include "node/shared/store/store.h"

/* Selects optimistic or pessimistic assumptions:
 *
 *                                        REACH_AT_BEST   REACH_AT_WORST
 *     a link that no node has reported   works           does not work
 *     an unhealthy or demoted manager    votes           does not vote
 *
 * A manager that is marked down never votes. */
enum reach_view { REACH_AT_BEST, REACH_AT_WORST };

enum quorum {
    QUORUM_HOLDS,
    QUORUM_TOO_FEW,
    QUORUM_UNLINKED, /* enough managers are up, but they lack links to each other */
};

/* The managers that would be left after the loss of a node. The pointers borrow from the store. */
struct reach {
    enum reach_view view;
    enum quorum quorum;
    const struct node *voters[OBSERVED_MANAGERS_MAX]; /* the managers that would be up */
    bool may_lead[OBSERVED_MANAGERS_MAX];
    size_t count;
};

struct reach reach_without(const struct store *s, const struct node *lost, enum reach_view view);

/* Whether the node would have a link to the next leader. Several managers may be able to win the
 * election. With REACH_AT_BEST, a link to one of them is enough. With REACH_AT_WORST, the node
 * needs links to all of them. */
bool reach_has(const struct reach *r, const struct node *n);

/* Returns whether the remaining managers could elect a leader if node `lost` failed. Uncertain
 * links and managers are assumed to work. */
static inline bool nodes_have_quorum_without(const struct store *s, const struct node *lost)
{
    return reach_without(s, lost, REACH_AT_BEST).quorum == QUORUM_HOLDS;
}

/* Whether every node that is up is known to have a direct link to this manager. */
bool reach_is_direct_to_all(const struct store *s, const struct node *manager);

/* Writes to `out` why the effect of losing node `lost` is uncertain, and what the user can do about
 * it. Call it when REACH_AT_BEST and REACH_AT_WORST give different results. */
void reach_describe_doubt(const struct store *s, const struct node *lost, struct errmsg *out);

#endif /* NODE_MANAGER_PLAN_REACH_H */
