/* node/manager/orchestrator/handover.h - Says whether the volumes of a task keep it on its node, or make it
 * stop. Pure. */
#ifndef NODE_MANAGER_ORCHESTRATOR_HANDOVER_H
#define NODE_MANAGER_ORCHESTRATOR_HANDOVER_H

#include "node/manager/plan/plan.h"

enum handover {
    HANDOVER_NONE, /* no claim keeps the task on its node */
    HANDOVER_STAY, /* its data is on no other node: it runs on, also in a drain */
    HANDOVER_STOP, /* it stops now, so that the rest of its data can be copied */
    HANDOVER_DONE, /* another node holds a volume: it stops, and its successor starts there */
};

enum handover handover_of(const struct plan *p, const struct task *t);

#endif /* NODE_MANAGER_ORCHESTRATOR_HANDOVER_H */
