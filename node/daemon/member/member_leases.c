/* node/daemon/member/member_leases.c - Tells the agent whom this node has heard, and passes the leases of its tasks
 * to the guard. */
#include "base/log.h"
#include "node/daemon/member/member_impl.h"
#include "node/worker/storage/lease_guard.h"

/* A leader that is cut off notices that within this time. */
#define DEPOSED_NS NS_PER_S

mono_ns leases_leader_heard_at(void *member)
{
    const struct member *m = member;
    struct link_info link;

    if (member_manager(m) != NULL && manager_is_leader(m->manager))
        return uv_hrtime() - DEPOSED_NS;
    return m->finder.state == FINDER_SERVED &&
                   link_get_info(m->links, &m->finder.target, &link) == 0
               ? link.heard_at
               : 0;
}

mono_ns leases_answered_at(void *member, const struct id *node)
{
    const struct member *m = member;
    struct gossip_member_info info;

    return m->gossip != NULL && gossip_member_get(gossip_driver_core(m->gossip), node, &info) == 0
               ? info.answered_at
               : 0;
}

int leases_guard(void *member, struct leases *leases)
{
    struct member *m = member;
    struct errmsg why;
    const int rc =
        lease_guard_set(&m->guard, m->cfg.runtime, m->cfg.options->run_dir, leases, &why);

    if (rc < 0)
        log_error_limited("guard", "member", "cannot enforce the leases of tasks: %s", why.text);
    return rc;
}

void leases_start_agent(struct member *m)
{
    struct leases found = lease_guard_found(m->cfg.options->run_dir);

    agent_driver_start(m->agent, &found);
    fields_deinit(&leases_type, &found);
}
