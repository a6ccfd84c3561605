/* node/daemon/leftovers.h - Removes what a daemon keeps on the host for the next one, apart from networks:
 * the run directory with its mounts, control groups, and the link for Docker's clients. The caller
 * holds the state lock and has no runtime open. All calls block. */
#ifndef NODE_DAEMON_LEFTOVERS_H
#define NODE_DAEMON_LEFTOVERS_H

#include "base/attr.h"
#include "base/errmsg.h"
#include "node/worker/host/daemon_options.h"

/* Whether a container may still run. */
bool leftovers_have_containers(const struct daemon_options *options);

/* Those that the runtime could not stop, or ignores because their records are damaged. */
void leftovers_kill_containers(const struct daemon_options *options);

/* Files of other programs in the run directory stay, and so do control groups that others use. */
NODISCARD int leftovers_remove(const struct daemon_options *options, struct errmsg *why);

#endif /* NODE_DAEMON_LEFTOVERS_H */
