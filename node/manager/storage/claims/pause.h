/* node/manager/storage/claims/pause.h - Keeps tasks from getting a node while their volume changes its
 * holder. Pure. */
#ifndef NODE_MANAGER_STORAGE_CLAIMS_PAUSE_H
#define NODE_MANAGER_STORAGE_CLAIMS_PAUSE_H

#include "node/manager/plan/plan.h"

/* True if no task that mounts the volume gets a node: it moves, or its holder is about to put other data of
 * that name aside. */
static inline bool volume_holds_tasks(const struct volume *v)
{
    return v != NULL && (volume_is_paused(v) || volume_has_leftover_on(v, &v->node_id));
}

/* True if a task without a node has to wait for one of its volumes. Its status then says so. */
bool task_wait_for_move(struct plan *p, const struct task *t);

#endif /* NODE_MANAGER_STORAGE_CLAIMS_PAUSE_H */
