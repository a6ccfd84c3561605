/* node/daemon/member/member_strain.h - Decides when this node looks for other ways to nodes that do not
 * answer. Such attempts cause work on many nodes, so they wait while the cluster is overloaded. Pure. */
#ifndef NODE_DAEMON_MEMBER_MEMBER_STRAIN_H
#define NODE_DAEMON_MEMBER_MEMBER_STRAIN_H

#include <stddef.h>

#include "base/units.h"
#include "gossip/gossip.h"

/* Whether gossip should ask all neighbours for the managers, which may have moved. No manager has
 * answered for `lost_for`, and `strain` is gossip_strain(). */
bool strain_allows_search(mono_ns lost_for, mono_ns strain, bool is_searching);

/* Whether the notice begins a detour to its node (member_detour.c). */
bool strain_allows_detour(const struct gossip_notice *notice, size_t node_count, bool is_starved);

#endif /* NODE_DAEMON_MEMBER_MEMBER_STRAIN_H */
