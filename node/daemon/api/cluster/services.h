/* node/daemon/api/cluster/services.h - What the requests that give a service a spec share. */
#ifndef NODE_DAEMON_API_CLUSTER_SERVICES_H
#define NODE_DAEMON_API_CLUSTER_SERVICES_H

#include "node/daemon/api/http/server.h"

/* Corrects a pipeline's admitted transaction so that it shortens the life of no backup, and adds
 * warnings.  -ENOMEM */
NODISCARD int services_keep_backups(struct request *r);

#endif /* NODE_DAEMON_API_CLUSTER_SERVICES_H */
