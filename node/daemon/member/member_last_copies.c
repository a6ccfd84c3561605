/* node/daemon/member/member_last_copies.c - Keeps a worker from leaving the cluster with the last
 * copy of a volume or an image. The worker asks the leader before leaving. Without an answer it
 * leaves anyway, because its cluster may be gone. */
#include "node/daemon/member/member_last_copies.h"

#include "base/err.h"
#include "node/daemon/member/member_impl.h"
#include "node/manager/control/copies/last_copies.h"
#include "node/worker/peer/deadline.h"

#define WAIT_MS    5000
#define LEAVING_NS (90 * NS_PER_S) /* longer than a node takes to stop its tasks */

/* Records that a node, A, was allowed to leave. A still appears to be up while it stops its tasks.
 * If node B asks to leave meanwhile, the leader must not count on A's data. Otherwise both nodes of
 * a mirrored volume could leave at once, each relying on the other's copy. */
static void note_leaving(struct permitted_leaves *p, const struct id *node)
{
    p->nodes[p->count % ARRAY_LEN(p->nodes)] = *node;
    p->count++;
    p->until = uv_hrtime() + LEAVING_NS;
}

int member_list_last_copies(void *member, const struct id *node, struct peer_text *out)
{
    struct permitted_leaves *p = &((struct member *)member)->permitted_leaves;
    const struct manager *manager = member_manager(member);
    const struct node *n = manager == NULL ? NULL : store_node(manager_store(manager), node);
    struct errmsg why = { "" };
    int rc;

    if (n == NULL)
        return ERR_UNAVAILABLE;
    if (uv_hrtime() >= p->until)
        p->count = 0;
    rc = last_copies_check(manager_store(manager), n,
                           &(struct id_list){ p->nodes, MIN(p->count, ARRAY_LEN(p->nodes)) },
                           "leave", &why);
    if (rc == 0)
        note_leaving(p, node);
    return rc == ERR_IN_USE ? str_set(&out->text, why.text) : rc;
}

struct question {
    struct member *member;
    member_done done;
    void *owner;
};

static void on_answer(void *owner, UNUSED const struct id *node, int err, void *answer)
{
    const struct question *q = owner;
    const struct peer_text *refusal = answer;

    if (q->member->is_closing)
        q->done(q->owner, ERR_CLOSED, "this node is already shutting down or leaving the cluster");
    else if (err == 0 && !str_is_empty(refusal->text))
        q->done(q->owner, ERR_IN_USE, refusal->text);
    else
        member_leave(q->member, LEAVE_CAREFULLY, q->done, q->owner);
}

void member_leave_unless_needed(struct member *m, member_done done, void *owner)
{
    const struct id leader = finder_leader(&m->finder);
    const struct question q = { m, done, owner };

    if (m->state != MEMBER_ACTIVE || member_manager(m) != NULL || member_links(m) == NULL ||
        id_is_none(&leader) ||
        peer_ask_within(m->cfg.loop, WAIT_MS, member_links(m), &leader, PEER_LAST_COPIES, NULL,
                        on_answer, &q, sizeof(q)) != 0)
        member_leave(m, LEAVE_CAREFULLY, done, owner);
}
