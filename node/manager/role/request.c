/* node/manager/role/request.c - Follows a manager's proposals and reads from the call to the outcome.
 *
 * A follower forwards a proposal to the leader and waits until it has applied the change itself. A
 * forwarded proposal is never forwarded again. If a leader refuses a request because it is stepping
 * down, the manager that got the request first sends it to the next leader. A leader's own plan is
 * not retried: the next leader makes its own. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "node/manager/role/manager_impl.h"
#include "node/manager/role/membership.h"

#define TRANSACTION_LEN_MAX (8 * MIB)

/* A new manager, or one whose leader has just failed, knows no leader for a moment: requests wait for
 * an election. */
#define LEADER_WAIT_NS (3 * NS_PER_S)
#define RETRY_MS       50

/* A request that waits for its outcome. */
struct waiter {
    struct manager *manager;
    manager_done done;
    void *owner;
    struct forward_request *forwarded; /* a request of another manager */

    bool is_plan; /* of this leader's control: not for another leader */

    struct list link; /* in the manager's leaderless */
    mono_ns give_up_at;
    struct buf bytes; /* the proposal; empty: a read, or another manager's */
};

static const char no_leader[] =
    "The swarm does not have a leader. It's possible that too few managers are online. Make sure "
    "more than half of the managers are online.";

static void free_waiter(struct waiter *w)
{
    if (w == NULL)
        return;
    buf_deinit(&w->bytes);
    free(w);
}

static void answer(struct waiter *w, int err, const struct errmsg *why, uint64_t index)
{
    if (w->forwarded != NULL)
        forward_answer(w->forwarded, err, why->text[0] != '\0' ? why->text : err_text(err), index);
    else
        w->done(w->owner, err, why);
    free_waiter(w);
}

static void answer_text(struct waiter *w, int err, const char *text)
{
    struct errmsg why;

    (void)snprintf(why.text, sizeof(why.text), "%s", text);
    answer(w, err, &why, 0);
}

static void on_retry(uv_timer_t *timer);

/* The request is certainly not proposed: it can be retried or refused. */
static void wait_for_leader(struct waiter *w)
{
    struct manager *m = w->manager;

    if (m->closing || manager_now().mono >= w->give_up_at) {
        answer_text(w, ERR_UNAVAILABLE, no_leader);
        return;
    }
    if (list_is_empty(&m->leaderless))
        CHECK(uv_timer_start(&m->retry, on_retry, RETRY_MS, 0) == 0);
    list_push_back(&m->leaderless, &w->link);
}

/* Refused without being proposed, by a manager that is not the leader any more. */
static bool may_retry(const struct waiter *w, int err)
{
    return (err == ERR_NOT_LEADER || err == ERR_UNAVAILABLE) && w->bytes.len > 0 && !w->is_plan;
}

static void on_proposed(void *owner, int err, raft_index index, int apply_result)
{
    struct waiter *w = owner;
    struct errmsg why = { "" };

    if (may_retry(w, err)) {
        wait_for_leader(w);
        return;
    }
    if (err == 0 && apply_result < 0) {
        err = apply_result;
        why = machine_refusal(w->manager, index);
    }
    if (err < 0 && why.text[0] == '\0')
        (void)snprintf(why.text, sizeof(why.text), "%s", err_text(err));
    answer(w, err, &why, index);
}

/* The leader has applied it, and now this manager has: the caller may read here. */
static void on_caught_up(void *owner, int err, raft_index index, UNUSED int apply_result)
{
    struct waiter *w = owner;
    struct errmsg nothing = { "" };

    (void)err; /* it is committed in any case; after a failed read this manager may lag */
    answer(w, 0, &nothing, index);
}

static void on_forwarded(void *owner, int err, const char *text, uint64_t index)
{
    struct waiter *w = owner;
    struct errmsg why = { "" };

    if (may_retry(w, err)) {
        wait_for_leader(w);
        return;
    }
    if (err == 0 && !w->manager->closing) {
        raft_driver_read(w->manager->raft, on_caught_up, w);
        return;
    }
    (void)snprintf(why.text, sizeof(why.text), "%s", text);
    answer(w, err, &why, index);
}

static bool demotes(const struct store *s, const struct change *c)
{
    const struct node *before = c->kind == OBJECT_NODE ? store_node(s, &c->id) : NULL;
    struct node after;
    bool is_worker;

    if (before == NULL || before->spec.role != ROLE_MANAGER ||
        fields_decode(&node_type, bytes_slice(&c->object), &after, NULL) < 0)
        return false;
    is_worker = after.spec.role != ROLE_MANAGER;
    fields_deinit(&node_type, &after);
    return is_worker;
}

/* The leader judges a demotion again: a follower notices later that a voter is gone. */
static bool costs_majority(struct manager *m, struct slice bytes, struct errmsg *why)
{
    struct transaction t;
    struct admit a;
    int rc = 0;

    if (fields_decode(&transaction_type, bytes, &t, NULL) < 0)
        return false; /* the store refuses it */
    manager_admit(m, &a, NULL, why);
    for (size_t i = 0; rc == 0 && i < t.changes.count; i++)
        if (demotes(m->store, &t.changes.items[i]))
            rc = admit_node_absence(&a, &t.changes.items[i].id, "be demoted");
    fields_deinit(&transaction_type, &t);
    return rc < 0;
}

static void propose_bytes(struct manager *m, struct slice bytes, struct waiter *w)
{
    struct raft_status status;
    struct errmsg why;

    raft_driver_status(m->raft, &status);
    if (m->leading && !w->is_plan && costs_majority(m, bytes, &why))
        answer(w, ERR_INVALID, &why, 0);
    else if (status.role == RAFT_LEADER || w->forwarded != NULL || w->is_plan)
        raft_driver_propose(m->raft, bytes, on_proposed, w);
    else if (!id_is_none(&m->leader))
        forward_propose(m->forward, &m->leader, bytes, on_forwarded, w);
    else
        wait_for_leader(w);
}

static struct waiter *new_waiter(struct manager *m, manager_done done, void *owner)
{
    struct waiter *w = calloc(1, sizeof(*w));

    if (w == NULL)
        return NULL;
    *w = (struct waiter){ .manager = m,
                          .done = done,
                          .owner = owner,
                          .give_up_at = mono_after(manager_now().mono, LEADER_WAIT_NS) };
    buf_init(&w->bytes, TRANSACTION_LEN_MAX);
    return w;
}

static int encode(struct manager *m, struct transaction *t, struct buf *out, struct errmsg *why)
{
    int rc;

    t->at = clock_wall();
    t->author = m->cfg.node_id;
    rc = fields_encode(&transaction_type, t, out, why);
    fields_deinit(&transaction_type, t);
    return rc;
}

/* NULL: it failed, and `done` was called. */
static struct waiter *new_proposal(struct manager *m, struct transaction *t, manager_done done,
                                   void *owner)
{
    struct waiter *w = new_waiter(m, done, owner);
    struct errmsg why = { "out of memory" };
    int rc = -ENOMEM;

    if (w != NULL)
        rc = encode(m, t, &w->bytes, &why);
    else
        fields_deinit(&transaction_type, t);
    if (rc == 0)
        return w;
    done(owner, rc, &why);
    free_waiter(w);
    return NULL;
}

void manager_propose(struct manager *m, struct transaction *t, manager_done done, void *owner)
{
    struct waiter *w = new_proposal(m, t, done, owner);

    if (w != NULL)
        propose_bytes(m, buf_slice(&w->bytes), w);
}

void request_propose_plan(struct manager *m, struct transaction *t, manager_done done, void *owner)
{
    struct waiter *w = new_proposal(m, t, done, owner);

    if (w == NULL)
        return;
    w->is_plan = true;
    propose_bytes(m, buf_slice(&w->bytes), w);
}

void request_on_forwarded(void *ctx, struct forward_request *request, struct slice bytes)
{
    struct manager *m = ctx;
    struct waiter *w = new_waiter(m, NULL, NULL);

    if (w == NULL || m->closing) {
        free(w); /* it holds nothing yet */
        forward_answer(request, ERR_UNAVAILABLE, "this manager is stopping", 0);
        return;
    }
    w->forwarded = request;
    propose_bytes(m, bytes, w);
}

static void on_read(void *owner, int err, raft_index index, UNUSED int apply_result)
{
    struct waiter *w = owner;
    struct errmsg nothing = { "" };

    if (err == ERR_BEHIND)
        answer_text(w, err,
                    "This manager is still catching up with the others. Try again later, or use "
                    "another manager.");
    else if (err == -ENOSPC)
        answer_text(w, err,
                    "The disk of this manager is full, so it cannot follow the others. Free disk "
                    "space, or use another manager.");
    else if (err < 0)
        wait_for_leader(w); /* reads can be repeated */
    else
        answer(w, 0, &nothing, index);
}

void manager_read(struct manager *m, manager_done done, void *owner)
{
    struct waiter *w = new_waiter(m, done, owner);
    struct errmsg why = { "out of memory" };

    if (w == NULL)
        done(owner, -ENOMEM, &why);
    else
        raft_driver_read(m->raft, on_read, w);
}

static void retry(struct waiter *w)
{
    if (w->bytes.len == 0)
        raft_driver_read(w->manager->raft, on_read, w);
    else
        propose_bytes(w->manager, buf_slice(&w->bytes), w);
}

static void on_retry(uv_timer_t *timer)
{
    struct manager *m = timer->data;
    struct list waiting, *link;

    list_init(&waiting);
    list_splice_back(&waiting, &m->leaderless);
    while ((link = list_pop_front(&waiting)) != NULL)
        retry(CONTAINER_OF(link, struct waiter, link));
}

void request_give_up(struct manager *m)
{
    while (!list_is_empty(&m->leaderless))
        answer_text(CONTAINER_OF(list_pop_front(&m->leaderless), struct waiter, link),
                    ERR_UNAVAILABLE, "this manager is stopping");
}

static enum admit_voter find_voter(void *ctx, const struct id *node)
{
    const struct manager *m = ctx;
    const struct raft_conf *conf = raft_driver_conf(m->raft);

    for (uint32_t i = 0; i < conf->member_count; i++) {
        const struct raft_member *member = &conf->members[i];
        const struct id id = membership_node_id(member);

        if ((member->flags & RAFT_VOTER) == 0 || !id_equal(&id, node))
            continue;
        if (member->id == m->cfg.raft_id ||
            (m->leading ? raft_driver_is_following(m->raft, member->id)
                        : link_is_up(m->cfg.links, node)))
            return VOTER_REACHABLE;
        return VOTER_UNREACHABLE;
    }
    return VOTER_NONE;
}

void manager_admit(struct manager *m, struct admit *a, struct transaction *out, struct errmsg *err)
{
    *a = (struct admit){ .store = m->store,
                         .ids = &m->ids,
                         .wall = clock_wall(),
                         .out = out,
                         .err = err,
                         .voter = find_voter,
                         .voter_ctx = m };
}
