/* Says whether the volumes of a task keep it on its node, or make it stop. */
#include "node/manager/orchestrator/handover.h"

#include "node/manager/claims/claims.h"

enum handover handover_of(const struct plan *p, const struct task *t)
{
    for (size_t i = 0; i < t->volumes.count; i++) {
        const struct volume *v = plan_get_volume(p, &t->volumes.items[i].id);

        if (v != NULL && !t->volumes.items[i].is_cache && !id_is_none(&v->node_id) &&
            !id_equal(&v->node_id, &t->node_id))
            return HANDOVER_DONE;
        if (v != NULL && volume_is_paused(v))
            return HANDOVER_STOP;
    }
    return task_is_tied(p, t) ? HANDOVER_STAY : HANDOVER_NONE;
}
