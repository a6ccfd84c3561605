/* Gives each floating address to a node that can hold it. */
#include "node/manager/control/policy/floating.h"

#include <string.h>

#include "node/manager/control/schedule/constraint.h"

const struct floating_address *floating_named(const struct store *s, const char *name)
{
    const struct cluster *c = store_the_cluster(s);

    for (size_t i = 0; c != NULL && i < c->floating.count; i++)
        if (strcmp(c->floating.items[i].name, name) == 0)
            return &c->floating.items[i];
    return NULL;
}

/* NULL: the node has not reported on it. */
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

/* NULL: none is known. A daemon that has just started has not reported yet, and keeps its address. */
static const char *obstacle_of(const struct node *n, const struct floating_address *a)
{
    const struct floating_status *s = status_of(n, a);

    if (n == NULL || n->status.state != NODE_READY)
        return "it is down";
    if (!node_has(&n->description, CAPABILITY_FLOATING))
        return "its version of Shoal is too old";
    if (node_is_drained(n))
        return "it is drained";
    if (!constraints_hold(&a->constraints, n))
        return "it does not meet the constraints";
    if (has_condition(n, CONDITION_LINK) || has_condition(n, CONDITION_NETWORK))
        return "its network has a fault";
    return s == NULL ? NULL : str_or(s->obstacle, NULL);
}

static const struct node *choose(const struct plan *p, const struct liveness *l,
                                 const struct floating_address *a)
{
    const struct node *best = NULL;
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, stored) {
        const struct node *n = plan_get_node(p, &stored->id);

        if (n != NULL && obstacle_of(n, a) == NULL && status_of(n, a) != NULL &&
            !n->description.stopped && liveness_is_alive(l, &n->id) &&
            (best == NULL || n->status.conditions.count < best->status.conditions.count))
            best = n;
    }
    return best;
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

        if (c != NULL && is_found_free)
            c->floating.items[i].is_new = false;
        if (c != NULL && next != NULL) {
            c->floating.items[i].node_id = next->id;
            c->floating.items[i].epoch =
                MAX(a->epoch + 1, store_applied(p->store)); /* also after a restore */
        }
    }
}

bool floating_has_spare(const struct store *s, const struct floating_address *a, struct errmsg *why)
{
    const struct node *holder = store_node(s, &a->node_id);
    const struct floating_status *held = status_of(holder, a);
    bool has_reason = false;
    struct store_iter it;

    /* Only the holder runs the hook, and the cause, such as an expired token, is probably shared. */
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
        if (!has_reason || constraints_hold(&a->constraints, n))
            errmsg_set(why, 0, "node %s: %.300s", node_name(n), obstacle);
        has_reason = true;
    }
    return false;
}

enum outcome_state floating_outcome(const struct store *s, const struct floating_address *a,
                                    struct errmsg *out)
{
    const struct node *holder = store_node(s, &a->node_id);
    const struct floating_status *status = status_of(holder, a);
    const char *obstacle = obstacle_of(holder, a);

    if (status != NULL && holder->status.state == NODE_READY && !str_is_empty(status->rival)) {
        errmsg_set(out, 0, "another machine, %s, answers for it", status->rival);
        return OUTCOME_FAILED;
    }
    if (status != NULL && holder->status.state == NODE_READY && status->epoch == a->epoch) {
        errmsg_set(out, 0, "held by %s", node_name(holder));
        return OUTCOME_DONE;
    }
    if (obstacle == NULL || floating_has_spare(s, a, out)) {
        errmsg_set(out, 0, "waiting for %s", obstacle == NULL ? node_name(holder) : "a node");
        return OUTCOME_IN_PROGRESS;
    }
    if (holder != NULL)
        errmsg_set(out, 0, "node %s: %.300s", node_name(holder), obstacle);
    errmsg_prefix(out, 0, "no node can hold it");
    return OUTCOME_FAILED;
}
