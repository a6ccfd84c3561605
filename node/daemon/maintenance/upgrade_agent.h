/* node/daemon/maintenance/upgrade_agent.h - Does this node's part in upgrades and reboots of the cluster.
 *
 * Every node carries out the commands of managers. The leader also runs the coordinator of
 * node/manager/maintenance, and sends them. */
#ifndef NODE_DAEMON_MAINTENANCE_UPGRADE_AGENT_H
#define NODE_DAEMON_MAINTENANCE_UPGRADE_AGENT_H

#include "node/daemon/member/member.h"
#include "node/worker/host/daemon_options.h"

struct upgrade_agent;

/* Borrows the arguments until upgrade_agent_close().  -ENOMEM */
NODISCARD int upgrade_agent_open(uv_loop_t *loop, const struct daemon_options *options,
                                 struct member *member, struct upgrade_agent **out);

/* Call every few seconds: a leader notices a run then. */
void upgrade_agent_tick(struct upgrade_agent *m);

/* Call before member_close(), which ends what it waits for. */
void upgrade_agent_close(struct upgrade_agent *m, void (*on_closed)(void *ctx), void *ctx);

#endif /* NODE_DAEMON_MAINTENANCE_UPGRADE_AGENT_H */
