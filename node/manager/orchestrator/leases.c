/* Gives tasks their leases. A task gets one only if the managers could replace it, because a lease that ends
 * freezes the task. */
#include "node/manager/orchestrator/leases.h"

#include "base/previous/previous.h"
#include "node/manager/claims/claims.h"
#include "node/manager/orchestrator/service.h"
#include "node/manager/orchestrator/writers.h"
#include "node/manager/plan/nodes.h"

static bool suits_another_node(const struct plan *p, const struct task *t)
{
    const struct service *s = plan_get_service(p, &t->service_id);
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n)
        if (!id_equal(&n->id, &t->node_id) && service_suits_node(s, n))
            return true;
    return false;
}

static bool has_mirror(const struct plan *p, const struct task *t)
{
    for (size_t i = 0; i < t->volumes.count; i++)
        if (volume_is_mirrored(plan_get_volume(p, &t->volumes.items[i].id)))
            return true;
    return false;
}

void lease_reconcile(struct plan *p, const struct task *t)
{
    const struct node *n = plan_get_node(p, &t->node_id);
    const struct task_lease had = t->lease;
    struct task_lease lease = { .number = had.number };
    struct task *edited;
    bool has_share;

    if (n == NULL || !task_is_live(t) || task_state_is_terminal(t->status.state) ||
        node_is_down(n) || task_is_fenced(p, t))
        return;
    has_share = writers_own_share(p, t) == OWN_SHARE_CERTAIN;
    lease.owns_share = has_share;
    lease.is_held = has_share && t->desired_state == TASK_READY;
    if (!previous_may_run(cluster_version(p->store))) {
        /* With fewer than three managers, the loss of one would end the leases, and nobody would renew them. */
        lease.guards_share = has_share && !n->description.stopped &&
                             nodes_count_managers(p->store) >= 3 && suits_another_node(p, t);
        lease.guards_mirror = has_mirror(p, t) && !node_holds_quorum(p->store, n);
    }
    /* The node has a higher number if the managers went back to a backup. */
    if (lease.guards_share != had.guards_share || lease.guards_mirror != had.guards_mirror ||
        t->status.lease > had.number ||
        (t->status.lease == had.number && t->status.has_lease_ended))
        lease.number = MAX(had.number, t->status.lease) + 1;
    if ((lease.number != had.number || lease.is_held != had.is_held ||
         lease.owns_share != had.owns_share) &&
        (edited = plan_edit_task(p, &t->id)) != NULL)
        edited->lease = lease;
}

/* Whether the task has been told to start on a node of the cluster, and has not reported its end. */
static bool is_unaccounted_for(struct plan *p, const struct task *t)
{
    return t->status.state >= TASK_ASSIGNED && !task_state_is_terminal(t->status.state) &&
           t->desired_state != TASK_READY && !t->lease.is_held &&
           plan_get_node(p, &t->node_id) != NULL && writers_own_share(p, t) != OWN_SHARE_NONE;
}

static bool is_frozen(const struct plan *p, const struct task *t)
{
    const struct node *n = plan_get_node(p, &t->node_id);

    return lease_is_enforced(t) && node_is_down(n) && n->status.have_leases_ended;
}

bool lease_may_write(struct plan *p, const struct task *t)
{
    return is_unaccounted_for(p, t) && !is_frozen(p, t);
}

bool lease_is_awaited(struct plan *p, const struct task *t)
{
    return (t->status.state <= TASK_ASSIGNED || t->status.lease != t->lease.number) &&
           writers_own_share(p, t) == OWN_SHARE_CERTAIN;
}

/* A service that is removed and created again, perhaps under another name, continues on the same files. */
static const struct task *find_of_removed_service(struct plan *p, const struct task *t)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_TASK, struct task, other)
        if (other->lease.owns_share && writers_is_removed(p, other) && lease_may_write(p, other) &&
            writers_have_same_share(p, t, other))
            return other;
    return NULL;
}

const struct task *lease_find_rival(struct plan *p, const struct task *t, struct tasks_view others)
{
    for (size_t i = 0; i < others.count; i++) {
        const struct task *other = plan_get_task(p, &others.items[i]->id);

        if (other != NULL && other->slot == t->slot && !id_equal(&other->id, &t->id) &&
            is_unaccounted_for(p, other) && (task_is_live(other) || !is_frozen(p, other)))
            return other;
    }
    return writers_own_share(p, t) == OWN_SHARE_NONE ? NULL : find_of_removed_service(p, t);
}
