/* node/maintenance/upgrade_agent.h - Does this node's part in upgrades and reboots of the cluster.
 *
 * Every node carries out the orders of managers. The leader also runs the conductor of
 * node/control/maintenance, and sends them. */
#ifndef NODE_MAINTENANCE_UPGRADE_AGENT_H
#define NODE_MAINTENANCE_UPGRADE_AGENT_H

#include "node/host/daemon_options.h"
#include "node/member/member.h"

struct maintainer;

/* Borrows the arguments until maintainer_close().  -ENOMEM */
NODISCARD int maintainer_open(uv_loop_t *loop, const struct daemon_options *options,
                              struct member *member, struct maintainer **out);

/* Call every few seconds: a leader notices a run then. */
void maintainer_tick(struct maintainer *m);

/* Call before member_close(), which ends what it waits for. */
void maintainer_close(struct maintainer *m, void (*on_closed)(void *ctx), void *ctx);

#endif /* NODE_MAINTENANCE_UPGRADE_AGENT_H */
