/* node/worker/host/host_networks.h - Lists the addresses and routes of this machine, which the networks of
 * the cluster must not overlap. */
#ifndef NODE_WORKER_HOST_HOST_NETWORKS_H
#define NODE_WORKER_HOST_HOST_NETWORKS_H

#include "node/shared/object/node.h"

/* Appends its IPv4 addresses ("10.0.0.2"), then its routes ("10.0.0.0/16"), up to HOST_NETWORKS_MAX.
 * Those of containers' networks and default routes are left out.  -ENOMEM, errors of the kernel */
NODISCARD int host_networks_read(struct str_list *out);

#endif /* NODE_WORKER_HOST_HOST_NETWORKS_H */
