/* Asks the leader what this node's volumes are to the cluster, and answers that question. */
#include "base/err.h"
#include "base/unconst.h"
#include "node/daemon/member/member_impl.h"
#include "node/manager/claims/needs.h"
#include "node/worker/peer/deadline.h"

#define WAIT_MS 10000

struct question {
    volume_needs_found done;
    void *owner;
};

int member_list_volume_needs(void *member, const struct id *node, const char *name,
                             struct volume_needs *out)
{
    const struct manager *manager = member_manager(member);

    if (manager == NULL || !manager_is_leader(manager))
        return ERR_UNAVAILABLE;
    return str_is_empty(name) ? volume_needs_of_node(manager_store(manager), node, out)
                              : volume_find_elsewhere(manager_store(manager), node, name, out);
}

static void on_answer(void *owner, UNUSED const struct id *node, UNUSED int err, void *answer)
{
    const struct question *q = owner;

    q->done(q->owner, answer);
}

static bool ask_leader(struct member *m, const char *name, volume_needs_found done, void *owner)
{
    const struct id leader = finder_leader(&m->finder);
    const struct question q = { done, owner };

    if (member_links(m) == NULL || id_is_none(&leader) || id_equal(&leader, &m->identity.cert.node))
        return false;
    return peer_ask_within(m->cfg.loop, WAIT_MS, member_links(m), &leader, PEER_VOLUME_NEEDS,
                           &(struct peer_text){ unconst(name) }, on_answer, &q, sizeof(q)) == 0;
}

void member_find_volume_needs(void *member, const char *name, volume_needs_found done, void *owner)
{
    struct member *m = member;
    struct volume_needs needs = { 0 };

    if (m->state == MEMBER_NONE ||
        member_list_volume_needs(m, &m->identity.cert.node, name, &needs) == 0)
        done(owner, &needs);
    else if (!ask_leader(m, name, done, owner))
        done(owner, NULL);
    fields_deinit(&volume_needs_type, &needs);
}
