/* node/manager/storage/replication/rebalance.h - Evens out the nodes' load by swapping the holder and
 * the mirror of some volumes. Pure. */
#ifndef NODE_MANAGER_STORAGE_REPLICATION_REBALANCE_H
#define NODE_MANAGER_STORAGE_REPLICATION_REBALANCE_H

#include "node/manager/claims/task_group.h"
#include "node/manager/storage/requests.h"
#include "node/shared/object/answers.h"

/* The reason for choosing swaps:
 * - REBALANCE_ASKED: a user's request. Only then may volumes move to a node that has just come
 *   back.
 * - REBALANCE_IN_WINDOW: automatic rebalancing, which skips volumes whose last move failed
 *   recently.
 * - REBALANCE_ADVICE: the swaps are only suggested to the user. */
enum rebalance_cause { REBALANCE_ASKED, REBALANCE_IN_WINDOW, REBALANCE_ADVICE };

struct swap {
    struct group volumes;
    const struct node *from, *to;
};

struct swaps {
    struct swap *items; /* borrowed from the plan's arena */
    size_t count;
};

/* Lists the swaps of holder and mirror that could begin now. Changes nothing. */
struct swaps rebalance_choose(struct plan *p, enum rebalance_cause cause);

/* Begins the swaps at a user's request, and appends an entry for each volume to `out`.  -ENOMEM */
NODISCARD int rebalance_request(struct plan *p, struct begun_move_list *out);

/* Starts automatic rebalancing if its time window is open, or else sets a timer for the next
 * window. Does nothing if no window is set, or if LABEL_REBALANCE turns rebalancing off. */
void rebalance_in_window(struct plan *p);

#endif /* NODE_MANAGER_STORAGE_REPLICATION_REBALANCE_H */
