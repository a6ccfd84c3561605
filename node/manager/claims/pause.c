/* Keeps tasks from getting a node while their volume changes its holder. */
#include "node/manager/claims/claims.h"

#include <errno.h>

#include "node/manager/claims/claim.h"

/* Returns whether a running node has yet to rename its old data of this unbound volume. The task
 * must wait: it could be placed on that very node, and would then start on the old data. */
static bool awaits_leftover(const struct plan *p, const struct volume *v)
{
    for (size_t i = 0; v != NULL && v->state == VOLUME_UNBOUND && i < v->leftovers.count; i++) {
        const struct node *n = plan_get_node(p, &v->leftovers.items[i].node_id);

        if (n != NULL && n->status.state == NODE_READY)
            return true;
    }
    return false;
}

static const struct volume *volume_holding_task(struct plan *p, const struct task *t)
{
    struct wanted_volumes all = { 0 };

    if (store_count(p->store, OBJECT_VOLUME) > 0 || p->changed[OBJECT_VOLUME].count > 0)
        all = volumes_of_task(p, t);
    for (size_t i = 0; i < all.count; i++) {
        const struct volume *v = volume_named(p, all.items[i].name);

        if (volume_holds_tasks(v) || awaits_leftover(p, v))
            return v;
    }
    return NULL;
}

bool task_wait_for_move(struct plan *p, const struct task *t)
{
    const struct volume *v = volume_holding_task(p, t);
    struct task *edited = v == NULL ? NULL : plan_edit_task(p, &t->id);
    struct errmsg why;

    if (edited == NULL)
        return v != NULL;
    if (!volume_is_paused(v))
        errmsg_set(&why, 0,
                   "waiting for volume %s: a node must first set its old copy aside, and waits "
                   "until no container uses that copy",
                   v->name);
    else if (v->clone.action != COPY_KEEP)
        errmsg_set(&why, 0,
                   "waiting for volume %s, which is still being filled by `shoal stack clone`",
                   v->name);
    else if (v->move == NULL && volume_is_unmounted(v))
        errmsg_set(&why, 0,
                   "waiting for volume %s to be mounted on %s; see `shoal volume status %s`",
                   v->name, v->node_name, v->name);
    else if (v->move == NULL && v->backup.job == NULL && volume_awaits_discard(p, v))
        errmsg_set(&why, 0, "waiting for volume %s, whose standby copy is being deleted", v->name);
    else
        errmsg_set(&why, 0, "waiting for volume %s, which is being %s", v->name,
                   v->move == NULL ? "restored" : "moved");
    if (str_set(&edited->status.err, why.text) < 0)
        p->err = -ENOMEM;
    return true;
}
