/* This file sets each node's state from what the leader last heard of it.
 *
 *   alive          READY at once
 *   left           DOWN at once
 *   unreachable    the state stays, and becomes DOWN after a grace time
 *   nothing yet    READY stays, unconfirmed, and becomes DOWN a grace time after this leader began
 *   too old        the same, because the stored version may be from before an offline upgrade
 *
 * Only a report makes a node READY, and a change of leader alone makes no node DOWN before its grace time.
 *
 * When most nodes are missing at once, they usually restart or are overloaded, and their containers still
 * run. Replacing the tasks would add to the load of those that are left. So then no grace time ends while
 * nodes keep coming back. Nodes that have failed do not come back, so the loss of a smaller part of the
 * cluster is not delayed. A leader that lacks processor time also waits for daemons that are starting,
 * which probably lack it too. */
#include "node/manager/liveness/liveness.h"
#include "base/collections/omap_records.h"
#include "node/manager/claims/claims.h"
#include "node/shared/object/allow.h"
#include "node/shared/object/lease.h"

#include <errno.h>
#include <stdlib.h>

/* How long an admitted node may stay unheard of before it is removed. A node gives up joining after
 * a tenth of this time. */
#define FIRST_CONTACT_NS (600 * NS_PER_S)

/* From this many missing nodes on, a common cause is assumed. */
#define CROWD_MIN 8
/* How long grace times are extended for the next missing node to come back. */
#define CROWD_WAIT_NS (30 * NS_PER_S)
/* The longest extension of a grace time. Without a limit, one node that comes and goes would keep
 * all other missing nodes from counting as down. */
#define CROWD_WAIT_MAX (300 * NS_PER_S)
/* How long a daemon gets to start, once the leader has processor time again. */
#define STARVED_WAIT_NS (10 * NS_PER_S)

struct heard {
    enum control_hearing what;
    mono_ns since;
    bool was_linked_while_down; /* as a node is that shuts down */
    mono_ns unlinked_at;
};

struct liveness {
    mono_ns unreachable_grace, stopped_grace, unknown_grace, started;
    uint64_t doubted_index;
    size_t present; /* nodes that were present in the last pass; 0: there was no pass yet */
    /* The lowest number of missing nodes since the last pass in which at least CROWD_MIN were missing. */
    size_t fewest_missing;
    mono_ns crowd_until;   /* no grace time ends before this time */
    mono_ns starved_until; /* likewise, but only for nodes whose daemon is probably starting */
    struct omap by_node;   /* id -> struct heard *, owned */
};

int liveness_new(const struct control_config *cfg, struct liveness **out)
{
    struct liveness *l = calloc(1, sizeof(*l));

    if (l == NULL)
        return -ENOMEM;
    l->unreachable_grace = cfg->unreachable_grace_ns;
    l->stopped_grace = cfg->stopped_grace_ns;
    l->unknown_grace = cfg->unknown_grace_ns;
    omap_init(&l->by_node);
    *out = l;
    return 0;
}

void liveness_free(struct liveness *l)
{
    if (l == NULL)
        return;
    omap_free_records(&l->by_node);
    free(l);
}

void liveness_start(struct liveness *l, mono_ns now)
{
    omap_free_records(&l->by_node);
    l->started = now;
    l->doubted_index = 0;
    l->present = 0;
    l->crowd_until = 0;
}

void liveness_doubt_until(struct liveness *l, uint64_t index)
{
    l->doubted_index = index;
}

void liveness_starved(struct liveness *l, mono_ns now)
{
    l->starved_until = mono_after(now, STARVED_WAIT_NS);
}

void liveness_add(struct liveness *l, const struct id *node, enum control_hearing what, mono_ns now)
{
    struct heard *heard = omap_get(&l->by_node, id_slice(node));

    if (heard == NULL) {
        heard = omap_add_record(&l->by_node, id_slice(node), sizeof(*heard));
        if (heard == NULL)
            return; /* out of memory; the node's liveness will be reported again */
    } else if (heard->what == what) {
        return;
    }
    heard->what = what;
    heard->since = now;
}

void liveness_forget(struct liveness *l, const struct id *node)
{
    free(omap_remove(&l->by_node, id_slice(node)));
}

bool liveness_is_alive(const struct liveness *l, const struct id *node)
{
    const struct heard *heard = omap_get(&l->by_node, id_slice(node));

    return heard != NULL && heard->what == CONTROL_ALIVE;
}

/* How long users want an unreachable node to keep its tasks; 0: they have not said. */
static mono_ns chosen_grace(const struct plan *p)
{
    return (mono_ns)store_the_cluster(p->store)->spec.dispatcher.heartbeat_period *
           HEARTBEATS_UNTIL_DOWN;
}

static bool is_linked(const struct plan *p, const struct node *n)
{
    const struct confirmations *links = &p->confirmations;

    return links->is_linked == NULL || links->is_linked(links->ctx, &n->id);
}

/* Returns whether the node is alive and has a link to the leader. A link shows a loss sooner than
 * gossip does. But a new leader has no links yet, so at first gossip alone decides. */
static bool is_present(const struct liveness *l, const struct plan *p, const struct node *n)
{
    return liveness_is_alive(l, &n->id) &&
           (p->now.mono - l->started < l->unknown_grace || is_linked(p, n));
}

static void watch_crowd(struct liveness *l, const struct plan *p, struct objects_view nodes)
{
    size_t present = 0, missing = 0;
    bool have_gone, have_returned, is_straggler;

    for (size_t i = 0; i < nodes.count; i++) {
        const struct node *n = object_node(nodes.items[i]);

        if (is_present(l, p, n))
            present++;
        else if (n->status.state == NODE_READY)
            missing++;
    }
    have_gone = l->present == 0 || present < l->present;
    have_returned = l->present != 0 && present > l->present;
    /* When fewer than CROWD_MIN nodes are still missing, a node that returns extends a running wait
     * only if the number of missing nodes reaches a new low. Otherwise one node that comes and goes
     * would extend the wait for ever, and delay the handling of every later loss. */
    is_straggler = missing < l->fewest_missing && p->now.mono < l->crowd_until;
    if ((have_gone && missing >= CROWD_MIN && missing > present) ||
        (have_returned && (missing >= CROWD_MIN || is_straggler)))
        l->crowd_until = mono_after(p->now.mono, CROWD_WAIT_NS);
    l->fewest_missing = missing >= CROWD_MIN ? missing : MIN(missing, l->fewest_missing);
    l->present = present;
}

static mono_ns grace_end(const struct liveness *l, mono_ns since, mono_ns grace, bool is_starting)
{
    mono_ns usual = mono_after(since, grace);
    mono_ns until = MAX(l->crowd_until, is_starting ? l->starved_until : 0);

    return MIN(MAX(usual, until), mono_after(usual, CROWD_WAIT_MAX));
}

/* The state that follows from the node's liveness; `*at`: when it may change by itself. */
static enum node_state state_of(const struct liveness *l, const struct plan *p,
                                const struct node *n, mono_ns *at)
{
    const struct heard *heard = omap_get(&l->by_node, id_slice(&n->id));
    mono_ns grace = MAX(n->description.stopped ? l->stopped_grace : 0, chosen_grace(p));
    mono_ns now = p->now.mono;

    *at = MONO_NEVER;
    if (heard == NULL || description_is_too_old(p->store, &n->description)) {
        if (n->status.state != NODE_READY)
            return n->status.state;
        *at = grace_end(l, l->started, MAX(grace, l->unknown_grace), /*is_starting=*/true);
        return now >= *at ? NODE_DOWN : NODE_READY;
    }
    switch (heard->what) {
    case CONTROL_ALIVE:
        return NODE_READY;
    case CONTROL_LEFT:
        return NODE_DOWN;
    case CONTROL_UNREACHABLE:
        *at = grace_end(l, heard->since, MAX(grace, l->unreachable_grace), n->description.stopped);
        return now >= *at ? NODE_DOWN : n->status.state;
    }
    return n->status.state;
}

static const char *message_of(const struct liveness *l, const struct plan *p, const struct node *n,
                              enum node_state state)
{
    const struct heard *heard = omap_get(&l->by_node, id_slice(&n->id));

    if (state == NODE_READY)
        return "";
    if (description_is_too_old(p->store, &n->description))
        return "its version of Shoal is too old for the cluster; see `shoal doctor`";
    if (heard != NULL && heard->what == CONTROL_LEFT)
        return "the node left or was stopped";
    return "the node does not respond";
}

static void set_state(struct plan *p, const struct id *id, enum node_state state,
                      const char *message)
{
    struct node *n = plan_edit_node(p, id);

    if (n == NULL)
        return;
    n->status.state = state;
    n->status.since = p->now.wall;
    n->status.have_leases_ended = n->status.was_lost_with_others = false;
    /* The node may return with another disk, and counts as ready before it has listed the volumes
     * on that disk. */
    if (state == NODE_DOWN)
        n->description.volumes.is_stale = true;
    if (n->manager != NULL)
        n->manager->reachability =
            state == NODE_READY ? REACHABILITY_REACHABLE : REACHABILITY_UNREACHABLE;
    if (str_set(&n->status.message, message) < 0)
        p->err = -ENOMEM;
}

/* Returns whether the stored state of the node and its tasks may be stale. A new leader begins with
 * what gossip knows, so it lacks news of a node only if the leader's own daemon has just started.
 * Gossip carries nothing about tasks, so the doubt ends only when the node also has a link. */
static bool is_in_doubt(const struct liveness *l, const struct plan *p, const struct node *n)
{
    if (node_is_unconfirmed(n))
        return !liveness_is_alive(l, &n->id) || !is_linked(p, n);
    return omap_get(&l->by_node, id_slice(&n->id)) == NULL ||
           (!is_linked(p, n) && n->version.index <= l->doubted_index &&
            p->now.mono - l->started < l->unknown_grace);
}

static void set_doubt(struct plan *p, const struct id *id, bool has_doubt)
{
    struct node *n = plan_edit_node(p, id);

    if (n != NULL && str_set(&n->status.message,
                             has_doubt ? "it has not reported since the managers started" : "") < 0)
        p->err = -ENOMEM;
}

/* Gives a Raft ID to a node whose desired role is manager, and takes it from a demoted node. A
 * manager that has lost its log gets a new ID, because it may have voted under the old ID, and must
 * not vote twice. */
static void assign_raft_id(struct plan *p, const struct node *seen)
{
    bool wanted = seen->spec.role == ROLE_MANAGER;
    bool has = seen->manager != NULL && seen->manager->raft_id != 0 &&
               (!wanted || seen->manager->raft_id != seen->description.lost_raft_id);
    struct node *n;

    if (wanted == has)
        return;
    n = plan_edit_node(p, &seen->id);
    if (n == NULL)
        return;
    if (!wanted) {
        fields_deinit(&manager_status_type, n->manager);
        free(n->manager);
        n->manager = NULL;
        return;
    }
    if (n->manager == NULL)
        n->manager = calloc(1, sizeof(*n->manager));
    if (n->manager == NULL) {
        p->err = -ENOMEM;
        return;
    }
    n->manager->raft_id = prng_u64(p->rng) | 1;
    n->manager->reachability = REACHABILITY_REACHABLE;
    if (n->description.link_addrs.count > 0 &&
        str_set(&n->manager->addr, n->description.link_addrs.items[0]) < 0)
        p->err = -ENOMEM;
}

/* Whether the node was admitted long ago and has never been heard of. The leader must have listened
 * all that time, because the clocks of managers differ. */
static bool has_failed_to_join(const struct liveness *l, struct plan *p, const struct node *n)
{
    mono_ns listened = mono_after(l->started, FIRST_CONTACT_NS);
    wall_ns due = n->created_at + (wall_ns)FIRST_CONTACT_NS;

    if (n->status.state != NODE_UNKNOWN || omap_get(&l->by_node, id_slice(&n->id)) != NULL ||
        (n->spec.role == ROLE_MANAGER && nodes_count_managers(p->store) == 1))
        return false;
    if (p->now.mono < listened)
        p->deadline = MIN(p->deadline, listened);
    else if (p->now.wall < due)
        plan_wake_at(p, due);
    return p->now.mono >= listened && p->now.wall >= due;
}

/* --- The end of leases: docs/decisions/leases.md */

/* Returns since when the node has been either alive, or down and silent; MONO_NEVER if it is neither. */
static mono_ns steady_since(struct liveness *l, const struct plan *p, const struct node *n)
{
    struct heard *heard = omap_get(&l->by_node, id_slice(&n->id));
    bool is_linked_while_down;

    if (heard == NULL)
        return n->status.state == NODE_READY ? MONO_NEVER : l->started;
    is_linked_while_down = node_is_down(n) && p->confirmations.is_linked != NULL && is_linked(p, n);
    if (heard->was_linked_while_down)
        heard->unlinked_at = p->now.mono;
    heard->was_linked_while_down = is_linked_while_down;
    if (is_linked_while_down || (heard->what == CONTROL_ALIVE) != (n->status.state == NODE_READY))
        return MONO_NEVER;
    return MAX(heard->since, heard->unlinked_at);
}

/* A node extends its leases while it hears a node that was up when it last had a leader. So its leases have ended
 * once it has been down for long enough, if all those nodes have been alive meanwhile. Returns whether a node
 * was changed. */
static bool end_leases(struct liveness *l, struct plan *p)
{
    const struct objects_view nodes = plan_all(p, OBJECT_NODE);
    size_t unjudged = 0, with_others = 0;
    wall_ns last_loss = 0;
    mono_ns since = 0;
    bool has_changed = false;

    for (size_t i = 0; i < nodes.count; i++) {
        const struct node *n = object_node(nodes.items[i]);
        const mono_ns steady = steady_since(l, p, n);

        since = MAX(since, steady);
        if (!node_is_down(n))
            continue;
        last_loss = MAX(last_loss, n->status.since);
        with_others += n->status.was_lost_with_others;
        unjudged += !n->status.was_lost_with_others && !n->status.have_leases_ended;
    }
    if (since == MONO_NEVER || (unjudged == 0 && with_others != 1))
        return false;
    if (p->now.mono < since + SHARE_LEASE_WAIT_NS) {
        p->deadline = MIN(p->deadline, since + SHARE_LEASE_WAIT_NS);
        return false;
    }
    for (size_t i = 0; i < nodes.count; i++) {
        const struct node *n = object_node(nodes.items[i]);
        /* The others have returned, and no node was lost after it. */
        const bool is_left_alone =
            with_others == 1 && unjudged == 0 && n->status.since == last_loss;
        const bool is_alone = n->status.was_lost_with_others ? is_left_alone : unjudged == 1;
        struct node *edited;

        if (!node_is_down(n) || n->status.have_leases_ended ||
            (n->status.was_lost_with_others && !is_alone) ||
            (edited = plan_edit_node(p, &n->id)) == NULL)
            continue;
        edited->status.have_leases_ended = is_alone;
        edited->status.was_lost_with_others = !is_alone;
        has_changed = true;
    }
    return has_changed;
}

bool nodes_reconcile(struct liveness *l, struct plan *p)
{
    struct objects_view nodes = plan_all(p, OBJECT_NODE);
    bool changed = false, has_removed = false;

    watch_crowd(l, p, nodes);
    for (size_t i = 0; i < nodes.count; i++) {
        const struct node *n = object_node(nodes.items[i]);
        mono_ns at;
        enum node_state state = state_of(l, p, n, &at);
        struct id id = n->id;

        /* Remove only one node in each pass, so that the last manager is never removed. */
        if (!has_removed && has_failed_to_join(l, p, n)) {
            plan_remove(p, OBJECT_NODE, &id);
            (void)plan_create_as(p, OBJECT_REMOVAL, &id); /* p->err says if it failed */
            has_removed = true;
            continue;
        }
        if (at != MONO_NEVER && at > p->now.mono)
            p->deadline = MIN(p->deadline, at);
        assign_raft_id(p, n);
        if (state != n->status.state) {
            if (node_is_unconfirmed(n))
                two_machines_doubt_copies(p, &id);
            set_state(p, &id, state, message_of(l, p, n, state));
            changed = true;
        } else if (state == NODE_READY && is_in_doubt(l, p, n) != node_is_unconfirmed(n)) {
            set_doubt(p, &id, !node_is_unconfirmed(n));
            changed = true;
        }
        two_machines_fence(p, &id);
    }
    return end_leases(l, p) || changed;
}
