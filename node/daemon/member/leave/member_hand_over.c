/* node/daemon/member/leave/member_hand_over.c - Hands over a worker's last copies of volumes and images
 * before it leaves the cluster. The worker asks the leader at each tick, until it may leave or is
 * refused. Without a first answer it leaves with a warning, because its cluster may be gone. Once it
 * has been told to wait, it never leaves without permission. */
#include "node/daemon/member/leave/member_hand_over.h"

#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/log.h"
#include "node/daemon/member/member_impl.h"
#include "node/manager/plan/plan.h"
#include "node/manager/storage/volumes/last_copies.h"
#include "node/worker/peer/deadline.h"

#define WAIT_MS    5000
#define LEAVING_NS (90 * NS_PER_S) /* one that takes longer is marked as departing */
#define SILENCE_NS (60 * NS_PER_S) /* longer than an election or the restart of a manager */
#define REFUSAL_NS (10 * NS_PER_S) /* a later question is from another command */

/* --- The leader */

static struct id_list list_leaving(struct leaving_nodes *l)
{
    if (uv_hrtime() >= l->until)
        l->count = 0;
    return (struct id_list){ l->nodes, MIN(l->count, ARRAY_LEN(l->nodes)) };
}

/* A node, A, still appears to be up while it leaves. If node B asks to leave meanwhile, the leader
 * must not count on A. Otherwise both nodes of a mirrored volume could leave at once, each relying on
 * the other's copy, and two nodes could pass a volume back and forth. */
static void note_leaving(struct leaving_nodes *l, const struct id *node, bool is_leaving)
{
    for (size_t i = 0; i < ARRAY_LEN(l->nodes); i++)
        if (id_equal(&l->nodes[i], node))
            l->nodes[i] = (struct id){ "" };
    if (!is_leaving)
        return;
    l->nodes[l->count++ % ARRAY_LEN(l->nodes)] = *node;
    l->until = uv_hrtime() + LEAVING_NS;
}

static void on_moves_begun(UNUSED void *owner, int err, UNUSED const struct errmsg *why)
{
    if (err < 0) /* the worker's next request tries again */
        log_info("member", "cannot move the volumes of a leaving node yet: %s", err_text(err));
}

/* The caller owns *out, also after an error. -ENOMEM */
static int list_silent(const struct member *m, const struct store *s, mono_ns waited,
                       struct id_list *out)
{
    const mono_ns now = uv_hrtime(), since = now - MIN(waited, now);
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        struct id *added;

        if (link_was_heard(m->links, &n->id, since))
            continue;
        if ((added = LIST_ADD(out)) == NULL)
            return -ENOMEM;
        *added = n->id;
    }
    return 0;
}

/* Returns as last_copies_hand_over(). */
static int begin_moves(struct member *m, struct leave_wish wish,
                       const struct hand_over_request *request, struct errmsg *why)
{
    struct manager *manager = member_manager(m);
    struct id_list silent = { 0 };
    struct transaction t = { 0 };
    struct admit a;
    struct plan p;
    int rc;

    manager_admit(manager, &a, &t, why);
    wish.since = a.wall - request->waited_ms * (int64_t)NS_PER_MS;
    plan_init(&p, a.store, (struct control_time){ .wall = a.wall }, a.ids);
    wish.silent = &silent;
    rc = list_silent(m, a.store, request->waited_ms * NS_PER_MS, &silent);
    if (rc == 0)
        rc = last_copies_hand_over(&p, &wish, why);
    free(silent.items);
    if (rc == LEAVE_MUST_WAIT && plan_finish(&p, &t) < 0)
        rc = errmsg_set(why, ERR_IN_USE, "the leader cannot move this node's volumes; see its log");
    plan_deinit(&p);
    if (rc == LEAVE_MUST_WAIT && t.changes.count > 0)
        manager_propose(manager, &t, on_moves_begun, NULL);
    fields_deinit(&transaction_type, &t);
    return rc;
}

int member_serve_last_copies(const struct peer_call *call)
{
    struct member *m = call->server->ctx;
    struct manager *manager = member_manager(m);
    const struct node *n = manager == NULL ? NULL : store_node(manager_store(manager), call->from);
    const struct id_list permitted = list_leaving(&m->permitted_leaves);
    const struct id_list asking = list_leaving(&m->asked_leaves);
    const struct leave_wish wish = { .node = n, .permitted = &permitted, .asking = &asking };
    struct errmsg why = { "" };
    int rc;

    if (n == NULL)
        return ERR_UNAVAILABLE;
    rc = begin_moves(m, wish, call->request, &why);
    if (rc < 0 && rc != ERR_IN_USE)
        return rc;
    note_leaving(&m->asked_leaves, call->from, rc >= 0);
    note_leaving(&m->permitted_leaves, call->from, rc == 0);
    peer_reply(call->reply, 0,
               &(struct hand_over_answer){ .refusal = rc < 0 ? why.text : NULL,
                                           .must_wait = rc == LEAVE_MUST_WAIT });
    return 0;
}

/* --- The worker */

/* `outcome` is an enum member_leave_how, or an error by which the node stays. */
static void end(struct member *m, int outcome, const char *why)
{
    const struct hand_over h = m->hand_over;

    m->hand_over = (struct hand_over){ .done = NULL };
    if (outcome < 0)
        h.done(h.owner, outcome, why);
    else
        member_leave(m, (enum member_leave_how)outcome, h.done, h.owner);
}

static void on_silence(struct member *m)
{
    if (m->hand_over.told_to_wait_at == 0)
        end(m, LEAVE_UNCHECKED, "");
    else if (uv_hrtime() - m->hand_over.told_to_wait_at >= SILENCE_NS)
        end(m, ERR_IN_USE,
            "the managers have stopped answering while this node handed over the last copy of a "
            "volume or image; try again when they are back. To leave anyway, use --force");
}

static void on_answer(void *owner, UNUSED const struct id *node, int err, void *answer)
{
    const struct hand_over_answer *a = answer;
    struct member *m = *(struct member **)owner;

    m->hand_over.is_asking = false;
    if (m->hand_over.done == NULL)
        return;
    if (err < 0)
        on_silence(m);
    else if (a->must_wait)
        m->hand_over.told_to_wait_at = uv_hrtime();
    else
        end(m, str_is_empty(a->refusal) ? LEAVE_CAREFULLY : ERR_IN_USE, a->refusal);
}

static void ask(struct member *m)
{
    const struct id leader = finder_leader(&m->finder);
    const struct hand_over_request request = {
        .waited_ms =
            (uint32_t)MIN((uv_hrtime() - m->hand_over.since) / NS_PER_MS, (uint64_t)UINT32_MAX),
    };

    m->hand_over.is_asking =
        m->links != NULL && !id_is_none(&leader) &&
        peer_ask_within(m->cfg.loop, WAIT_MS, m->links, &leader, PEER_HAND_OVER, &request,
                        on_answer, &m, sizeof(struct member *)) == 0;
    if (!m->hand_over.is_asking)
        on_silence(m);
}

void hand_over_tick(struct member *m)
{
    if (m->hand_over.done != NULL && !m->hand_over.is_asking)
        ask(m);
}

void hand_over_close(struct member *m)
{
    if (m->hand_over.done != NULL)
        end(m, ERR_CLOSED, "this node is already shutting down or leaving the cluster");
}

void member_leave_unless_needed(struct member *m, member_done done, void *owner)
{
    if (m->state != MEMBER_ACTIVE || member_manager(m) != NULL) {
        member_leave(m, LEAVE_CAREFULLY, done, owner);
    } else if (m->hand_over.done != NULL) {
        done(owner, ERR_UNAVAILABLE,
             "This node is already leaving the swarm, and hands over its data first. `shoal "
             "operation ls` on a manager shows the progress.");
    } else {
        m->hand_over = (struct hand_over){ .done = done, .owner = owner, .since = uv_hrtime() };
        ask(m);
    }
}

/* --- A manager asks this node to leave */

static void on_ordered_leave(void *owner, int err, const char *why)
{
    struct member *m = owner;

    if (err == 0)
        return;
    (void)errmsg_set(&m->leave_refusal, err, "%s", why);
    m->leave_refused_at = uv_hrtime();
}

/* Leaving ends the link, and may take minutes. So the answer comes at once, and is empty unless an attempt
 * has just been refused. The manager repeats its question until the node is gone. */
int member_serve_leave(const struct peer_call *call)
{
    struct member *m = call->server->ctx;
    const bool was_refused =
        m->leave_refused_at != 0 && uv_hrtime() - m->leave_refused_at < REFUSAL_NS;
    const bool is_leaving = m->hand_over.done != NULL || m->departure.done != NULL;

    m->leave_refused_at = 0;
    peer_reply(call->reply, 0,
               &(struct peer_text){ .text = was_refused ? m->leave_refusal.text : NULL });
    if (was_refused || is_leaving || m->state != MEMBER_ACTIVE || m->manager != NULL)
        return 0;
    log_info("member", "manager %s asks this node to leave the cluster", call->from->text);
    member_leave_unless_needed(m, on_ordered_leave, m);
    return 0;
}
