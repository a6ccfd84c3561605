#include "node/control/volumes/pause.h"

#include <errno.h>

#include "node/control/volumes/claim.h"

static const struct volume *volume_holding_task(struct plan *p, const struct task *t)
{
    struct wanted_volumes all = { 0 };

    if (store_count(p->store, OBJECT_VOLUME) > 0)
        all = volumes_of_task(p, t);
    for (size_t i = 0; i < all.count; i++) {
        const struct volume *v = volume_named(p, all.items[i].name);

        if (volume_holds_tasks(v))
            return v;
    }
    return NULL;
}

bool task_wait_for_move(struct plan *p, const struct task *t)
{
    const struct volume *v = volume_holding_task(p, t);
    struct task *edited = v == NULL ? NULL : plan_edit_task(p, &t->id);
    struct fault why;

    if (edited == NULL)
        return v != NULL;
    fault_set(&why, 0, "waiting for volume %s, which is being %s", v->name,
              v->move == NULL && volume_is_paused(v) ? "restored" : "moved");
    if (str_set(&edited->status.err, why.text) < 0)
        p->err = -ENOMEM;
    return true;
}
