/* Works out the quorum and the links that would be left after the loss of a node. */
#include "node/manager/plan/reach.h"

#include "node/manager/plan/nodes.h"

/* --- Links */

static bool lists(const struct id_list *ids, const struct node *n)
{
    for (size_t i = 0; i < ids->count; i++)
        if (id_equal(&ids->items[i], &n->id))
            return true;
    return false;
}

/* Returns whether the two nodes can reach each other without a relay. Both nodes' reports are
 * consulted, because a link between a worker and a manager is reported only by the worker. */
static bool is_direct(const struct node *a, const struct node *b, enum reach_view view)
{
    const struct observed *x = &a->description.observed, *y = &b->description.observed;
    const bool is_confirmed = lists(&x->direct, b) || lists(&y->direct, a),
               is_denied = lists(&x->relayed, b) || lists(&y->relayed, a);

    return a == b ||
           (view == REACH_AT_BEST ? is_confirmed || !is_denied : is_confirmed && !is_denied);
}

static bool has_link(const struct reach *r, const struct node *a, const struct node *b)
{
    for (size_t i = 0; i < r->count; i++)
        if (is_direct(a, r->voters[i], r->view) && is_direct(r->voters[i], b, r->view))
            return true;
    return false;
}

bool reach_is_direct_to_all(const struct store *s, const struct node *manager)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (!node_is_down(n) && !is_direct(n, manager, REACH_AT_WORST))
            return false;
    return true;
}

/* --- The quorum */

/* Whether the node counts as a member of Raft. A demoted manager votes until Raft has removed
 * it. */
static bool is_member(const struct node *n)
{
    return n->spec.role == ROLE_MANAGER || n->manager != NULL;
}

static bool is_unsteady(const struct node *n)
{
    return n->status.state != NODE_READY || n->description.stopped ||
           n->description.problems.log_lags || node_disk_fails(n) || n->spec.role != ROLE_MANAGER;
}

struct reach reach_without(const struct store *s, const struct node *lost, enum reach_view view)
{
    struct reach r = { .view = view };
    struct store_iter it;
    size_t members = 0;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        members += is_member(n);
        if (is_member(n) && !node_is_down(n) && !id_equal(&n->id, &lost->id) &&
            !(view == REACH_AT_WORST && is_unsteady(n)) && r.count < ARRAY_LEN(r.voters))
            r.voters[r.count++] = n;
    }
    r.quorum = r.count > members / 2 ? QUORUM_UNLINKED : QUORUM_TOO_FEW;
    for (size_t i = 0; i < r.count; i++) {
        size_t votes = 0;

        for (size_t k = 0; k < r.count; k++)
            votes += has_link(&r, r.voters[i], r.voters[k]);
        r.may_lead[i] = votes > members / 2;
        if (r.may_lead[i])
            r.quorum = QUORUM_HOLDS;
    }
    return r;
}

bool reach_has(const struct reach *r, const struct node *n)
{
    size_t leaders = 0, linked = 0;

    for (size_t i = 0; i < r->count; i++) {
        leaders += r->may_lead[i];
        linked += r->may_lead[i] && has_link(r, n, r->voters[i]);
    }
    return linked > 0 && (r->view == REACH_AT_BEST || linked == leaders);
}

/* --- Doubts */

void reach_describe_doubt(const struct store *s, const struct node *lost, struct errmsg *out)
{
    const struct reach best = reach_without(s, lost, REACH_AT_BEST);
    struct store_iter it;

    for (size_t i = 0; i < best.count; i++)
        if (is_unsteady(best.voters[i])) {
            errmsg_set(out, 0,
                       "the manager %s may be unable to vote in a leader election; "
                       "`shoal doctor` says why",
                       node_name(best.voters[i]));
            return;
        }
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        for (size_t i = 0; i < best.count && !node_is_down(n) && !id_equal(&n->id, &lost->id); i++)
            if (is_direct(n, best.voters[i], REACH_AT_BEST) &&
                !is_direct(n, best.voters[i], REACH_AT_WORST)) {
                errmsg_set(out, 0,
                           "node %s has not reported if it reaches manager %s directly; try "
                           "again in a moment",
                           node_name(n), node_name(best.voters[i]));
                return;
            }
    errmsg_set(out, 0,
               "some nodes do not reach every manager directly, so they might be "
               "cut off from the next leader. Allow every node to connect to "
               "TCP port 2377 of every manager");
}
