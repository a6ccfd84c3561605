/* node/control/explain/full_socket.h - Services that mount the daemon's own socket. Pure. */
#ifndef NODE_CONTROL_EXPLAIN_FULL_SOCKET_H
#define NODE_CONTROL_EXPLAIN_FULL_SOCKET_H

#include "node/control/explain/health.h"

/* Adds a note if a container of the service does. The store does not have the paths of the nodes'
 * sockets, so it knows them by their usual names.  -ENOMEM */
NODISCARD int health_check_full_socket(const struct service *s, struct cluster_health *out);

#endif /* NODE_CONTROL_EXPLAIN_FULL_SOCKET_H */
