/* node/control/tasks/moves.h - Moves of tasks that rebalance.h has begun. Pure. */
#ifndef NODE_CONTROL_TASKS_MOVES_H
#define NODE_CONTROL_TASKS_MOVES_H

#include "node/control/tasks/service.h"

/* Whether the slot's task is being moved. */
bool rebalance_is_moving(const struct plan *p, const struct slot *slot);

/* Gives up moves that have failed, lost their node or meet an update: the old task continues. */
void rebalance_cancel(struct plan *p, const struct service *s, struct slots *slots);

#endif /* NODE_CONTROL_TASKS_MOVES_H */
