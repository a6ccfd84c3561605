/* Assigns each floating address to a node that can hold it, and reports the state of an address.
 * The leader runs the assignment; node/worker/floating/holding.c is the node's side.
 *
 * Terms:
 *   - The holder is the node to which the address is assigned.
 *   - The epoch numbers the assignments of an address. A node reports the epoch in which it holds
 *     the address, so a report about an earlier assignment is not mistaken for a current report.
 *   - An obstacle is a reason why a node cannot hold the address, as text for the user.
 *   - A spare is a node, other than the holder, that has no obstacle.
 *
 * Invariants:
 *   - An address moves only if it has no holder or its holder has an obstacle. It never moves
 *     merely because a better node exists, since each move breaks the open connections.
 *   - An address is taken from its holder only to be given to another node. If no node qualifies,
 *     the holder keeps the assignment, and can resume as soon as it recovers.
 *   - Each move raises the epoch. */
#include "node/manager/policy/floating.h"

#include <string.h>

#include "base/invariant.h"
#include "node/manager/claims/claims.h"
#include "node/manager/scheduler/constraint.h"

const struct floating_address *floating_named(const struct store *s, const char *name)
{
    const struct cluster *c = store_the_cluster(s);

    for (size_t i = 0; c != NULL && i < c->floating.count; i++)
        if (strcmp(c->floating.items[i].name, name) == 0)
            return &c->floating.items[i];
    return NULL;
}

/* Returns what node `n` has last reported about the address, or NULL if the node has reported
 * nothing. `n` may be NULL. */
static const struct floating_status *status_of(const struct node *n,
                                               const struct floating_address *a)
{
    for (size_t i = 0; n != NULL && i < n->description.problems.floating.count; i++)
        if (strcmp(n->description.problems.floating.items[i].address, a->address) == 0)
            return &n->description.problems.floating.items[i];
    return NULL;
}

static bool has_condition(const struct node *n, enum condition_kind kind)
{
    const struct condition *c = condition_find(&n->status.conditions, kind);

    return c != NULL && !c->is_over;
}

/* Returns why node `n` cannot hold the address, or NULL if no obstacle is known. `n` is NULL if the
 * address has no holder yet, or if the holder has been removed from the cluster. */
static const char *obstacle_of(const struct node *n, const struct floating_address *a)
{
    const struct floating_status *s = status_of(n, a);

    if (n == NULL || n->status.state != NODE_READY)
        return "it is down";
    /* A node is drained before maintenance or as it shuts down. Moving the address now spares the
     * clients the wait until the node counts as down. */
    if (node_is_drained(n))
        return "it is drained";
    if (!constraints_hold(&a->constraints, n))
        return "it does not meet the constraints";
    /* All traffic enters through the holder. With a network fault, the holder would attract
     * connections that it may be unable to forward to the tasks on other nodes. */
    if (has_condition(n, CONDITION_LINK) || has_condition(n, CONDITION_NETWORK))
        return "its network has a fault";
    /* Only the node knows its local obstacles, such as a missing carrier. A missing report is not
     * an obstacle: a daemon that has just restarted has not reported yet, and must keep its
     * address. */
    return s == NULL ? NULL : str_or(s->obstacle, NULL);
}

/* Returns the best new holder for the address, or NULL if no node qualifies.
 *
 * A new holder must meet stricter conditions than the present holder. It must have reported on the
 * address, or its local obstacles would be unknown. Its daemon must be running and alive, or the
 * address would move to a node that cannot act on the assignment. Among such nodes, the node with
 * the fewest conditions (recorded faults) wins. Without `l`, every ready node counts as alive. */
static const struct node *choose(const struct plan *p, const struct liveness *l,
                                 const struct floating_address *a)
{
    const struct node *best = NULL;
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, stored) {
        const struct node *n = plan_get_node(p, &stored->id);

        if (n != NULL && obstacle_of(n, a) == NULL && status_of(n, a) != NULL &&
            !n->description.stopped && (l == NULL || liveness_is_alive(l, &n->id)) &&
            (best == NULL || n->status.conditions.count < best->status.conditions.count))
            best = n;
    }
    return best;
}

static void check_invariants(const struct plan *p, const struct cluster *stored)
{
    const struct cluster *planned;

    if (!DCHECK_IS_ON || stored == NULL)
        return;
    planned = plan_get_cluster(p, &stored->id);
    for (size_t i = 0; i < stored->floating.count; i++) {
        const struct floating_address *before = &stored->floating.items[i];
        const struct floating_address *after = &planned->floating.items[i];

        if (id_equal(&before->node_id, &after->node_id)) {
            CHECK(after->epoch == before->epoch);
            continue;
        }
        CHECK(obstacle_of(plan_get_node(p, &before->node_id), before) != NULL);
        CHECK(obstacle_of(plan_get_node(p, &after->node_id), after) == NULL);
        CHECK(after->epoch > before->epoch);
    }
}

void floating_reconcile(struct plan *p, const struct liveness *l)
{
    const struct cluster *seen = store_the_cluster(p->store);

    for (size_t i = 0; seen != NULL && i < seen->floating.count; i++) {
        const struct floating_address *a = &seen->floating.items[i];
        const struct node *holder = plan_get_node(p, &a->node_id);
        const struct node *next = obstacle_of(holder, a) == NULL ? NULL : choose(p, l, a);
        const struct floating_status *s = status_of(holder, a);
        bool is_found_free = a->is_new && s != NULL && s->epoch == a->epoch;
        struct cluster *c = next == NULL && !is_found_free ? NULL : plan_edit_cluster(p, &seen->id);

        /* The first holder of a new address probes whether another machine uses the address, and
         * reports the epoch only if none does. `is_new` is then cleared, so that later holders skip
         * the probe. A probe would delay a failover, and the former holder might answer it. */
        if (c != NULL && is_found_free)
            c->floating.items[i].is_new = false;
        if (c != NULL && next != NULL) {
            c->floating.items[i].node_id = next->id;
            /* Restoring the cluster from a backup resets the stored epoch to an older value. So the
             * new epoch is at least the index of the Raft log, which keeps the epochs used since
             * the backup from being handed out again. */
            c->floating.items[i].epoch = MAX(a->epoch + 1, store_applied(p->store));
        }
    }
    check_invariants(p, seen);
}

bool floating_has_spare(const struct store *s, const struct floating_address *a, struct errmsg *why)
{
    const struct node *holder = store_node(s, &a->node_id);
    const struct floating_status *held = status_of(holder, a);
    bool has_reason = false;
    struct store_iter it;

    /* Only the holder runs the hook, so the other nodes cannot know whether the hook would work for
     * them. If it fails on the holder, the cause, such as an expired API token, probably affects
     * them too. So no node counts as a spare. */
    if (held != NULL && held->epoch == a->epoch && held->hook_fails) {
        errmsg_set(why, 0, "its hook now fails on node %s, whose log has the output",
                   node_name(holder));
        return false;
    }
    errmsg_set(why, 0, "the cluster has no other node");
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        const char *obstacle = obstacle_of(n, a);

        if (id_equal(&n->id, &a->node_id))
            continue;
        if (obstacle == NULL)
            return true;
        /* Prefer the obstacle of a node that meets the constraints: the user has excluded the other
         * nodes on purpose. */
        if (!has_reason || constraints_hold(&a->constraints, n))
            errmsg_set(why, 0, "node %s: %.300s", node_name(n), obstacle);
        has_reason = true;
    }
    return false;
}

const struct node *floating_rehearse_move(const struct plan *p, const struct floating_address *a,
                                          struct errmsg *why)
{
    if (!floating_has_spare(p->store, a, why))
        return NULL;
    errmsg_set(why, 0,
               "every other node that can hold the address would be cut off from the managers");
    return choose(p, NULL, a);
}

enum outcome_state floating_outcome(const struct store *s, const struct floating_address *a,
                                    struct errmsg *out)
{
    const struct node *holder = store_node(s, &a->node_id);
    const struct floating_status *status = status_of(holder, a);
    const char *obstacle = obstacle_of(holder, a);
    const struct node *rival = two_machines_rival(s);

    if (rival != NULL) {
        errmsg_set(out, 0,
                   "this manager does not assign the address to any node, because node %s may have "
                   "taken over the cluster; see `shoal doctor`",
                   node_name(rival));
        return OUTCOME_FAILED;
    }
    /* Look for a conflict first, because the holder may report that it holds the address and also
     * that another machine uses it. The report of a node that is not ready is stale, and is ignored
     * in both checks. */
    if (status != NULL && holder->status.state == NODE_READY && !str_is_empty(status->rival)) {
        errmsg_set(out, 0, "another machine, %s, answers for it", status->rival);
        return OUTCOME_FAILED;
    }
    if (status != NULL && holder->status.state == NODE_READY && status->epoch == a->epoch) {
        errmsg_set(out, 0, "held by %s", node_name(holder));
        return OUTCOME_DONE;
    }
    /* Either the holder has yet to take the address, or the address is about to move to a spare. */
    if (obstacle == NULL || floating_has_spare(s, a, out)) {
        errmsg_set(out, 0, "waiting for %s", obstacle == NULL ? node_name(holder) : "a node");
        return OUTCOME_IN_PROGRESS;
    }
    if (holder != NULL)
        errmsg_set(out, 0, "node %s: %.300s", node_name(holder), obstacle);
    errmsg_prefix(out, 0, "no node can hold it");
    return OUTCOME_FAILED;
}
