/* node/manager/policy/best_move.h - This search finds the move of one task that improves a service's spread.
 * Pure.
 *
 * Spread preferences divide the nodes into groups, level by level; at the last level each node is a
 * group. The imbalance of a level is the sum of the squares of its groups' tasks. A move must lower
 * the imbalance of one level and leave the levels above it as they are, so any series of moves ends. */
#ifndef NODE_MANAGER_POLICY_BEST_MOVE_H
#define NODE_MANAGER_POLICY_BEST_MOVE_H

#include <stddef.h>
#include <stdint.h>

#include "base/id.h"

#define BALANCE_LEVELS_MAX 4 /* spread preferences */

struct balance_node {
    struct id id;
    const char *values[BALANCE_LEVELS_MAX]; /* of the preferences; NULL beyond the last */
    size_t tasks;
    bool gives, takes;
    uint64_t rank; /* among equals the lowest takes */

    /* Set by balance_choose. */
    size_t group[BALANCE_LEVELS_MAX], group_tasks[BALANCE_LEVELS_MAX];
    const struct balance_node *next_taker;
};

struct balance_move {
    const struct balance_node *from, *to;
};

/* Reorders `nodes`; *out points into them.  false: no move improves the spread */
bool balance_choose(struct balance_node *nodes, size_t count, struct balance_move *out);

#endif /* NODE_MANAGER_POLICY_BEST_MOVE_H */
