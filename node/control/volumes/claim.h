/* node/control/volumes/claim.h - The claims of volumes in a plan: docs/volumes.md. Pure. */
#ifndef NODE_CONTROL_VOLUMES_CLAIM_H
#define NODE_CONTROL_VOLUMES_CLAIM_H

#include "node/control/plan/plan.h"

/* As the plan has it; NULL: none. */
const struct volume *volume_named(const struct plan *p, const char *name);

/* A claim that keeps the task's slot on the task's node: a replacement could go nowhere else. NULL: none,
 * as for a task without a node, a cache, and a volume that was abandoned or has moved. */
const struct volume *task_tying_volume(const struct plan *p, const struct task *t);

static inline bool task_is_tied(const struct plan *p, const struct task *t)
{
    return task_tying_volume(p, t) != NULL;
}

/* Makes `n` the holder, in the next epoch. The state is NEW until `n` lists the volume or runs a task on
 * it. `v` is being edited in `p`. */
void volume_hand_over(struct plan *p, struct volume *v, const struct node *n);

#endif /* NODE_CONTROL_VOLUMES_CLAIM_H */
