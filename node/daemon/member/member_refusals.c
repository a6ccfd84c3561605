/* node/daemon/member/member_refusals.c - Tells which refused links show that this node and a member reject
 * each other. `doctor` reports them, and they prevent a takeover. */
#include "base/err.h"
#include "node/daemon/member/member_impl.h"

#define REFUSAL_KEPT_NS (30 * NS_PER_S)

bool refusals_by_managers(const struct member *m)
{
    for (size_t i = 0; i < m->finder.manager_count; i++)
        if (link_is_refused(m->links, &m->finder.managers[i]))
            return true;
    return false;
}

/* A worker reports only what keeps it from the managers. A manager leaves out nodes that a user has removed,
 * and lists of members that were only behind. */
bool refusal_is_worth_reporting(const struct member *m, const struct link_refusal *r)
{
    bool is_listed = member_list_has(&m->members, &r->node);

    if (id_is_none(&r->node) || uv_hrtime() - r->at > REFUSAL_KEPT_NS ||
        link_is_up(m->links, &r->node))
        return false;
    if (!r->is_by_peer && (r->reason == ERR_UNAVAILABLE || r->reason == ERR_REMOVED))
        return member_manager(m) != NULL && !is_listed && r->reason == ERR_UNAVAILABLE &&
               !member_list_has_removed(&m->members, &r->node);
    for (size_t i = 0; m->is_searching && i < m->finder.manager_count; i++)
        if (id_equal(&m->finder.managers[i], &r->node))
            return true;
    return member_manager(m) != NULL && is_listed && r->reason != ERR_UNAVAILABLE;
}

bool refusals_are_met(const struct member *m)
{
    for (size_t i = 0; i < LINK_REFUSALS_MAX; i++)
        if (refusal_is_worth_reporting(m, &links_refusals(m->links)[i]))
            return true;
    return refusals_by_managers(m);
}
