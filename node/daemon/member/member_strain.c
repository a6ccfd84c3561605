/* node/daemon/member/member_strain.c - Implements the rules for searches and detours under overload. */
#include "node/daemon/member/member_strain.h"

#define SEARCH_AFTER_NS   (3 * NS_PER_S)
#define EAGER_DETOURS_MAX 16 /* nodes; with more, only a suspicion begins a detour */

/* Every neighbour answers a search, so an overloaded cluster gets more time first. */
bool strain_allows_search(mono_ns lost_for, mono_ns strain, bool is_searching)
{
    return is_searching || lost_for >= SEARCH_AFTER_NS + strain;
}

/* Where processor time is short, most suspects are only slow. Detours to them would pass nearly all
 * gossip of the cluster through the leader. */
bool strain_allows_detour(const struct gossip_notice *notice, size_t node_count, bool is_starved)
{
    if (notice->kind == GOSSIP_NOTICE_JOINED)
        return notice->status != GOSSIP_ALIVE || node_count <= EAGER_DETOURS_MAX;
    if (notice->kind == GOSSIP_NOTICE_SUSPECT)
        return !is_starved;
    return notice->kind == GOSSIP_NOTICE_UNREACHABLE || notice->kind == GOSSIP_NOTICE_ADDR;
}
