/* node/daemon/api/cluster/networks_tasks.h - The inspection of a network of the cluster lists the tasks on it. */
#ifndef NODE_DAEMON_API_CLUSTER_NETWORKS_TASKS_H
#define NODE_DAEMON_API_CLUSTER_NETWORKS_TASKS_H

#include "node/daemon/api/http/server.h"

/* Adds this host's to the object `containers`. What memory lacks for is missing. */
void networks_add_tasks(const struct request *r, const struct network *n, json_t *containers);

/* Calls `each` once for each network of this host's tasks: a worker shows only those of the cluster.
 * What memory lacks for is missing. */
void networks_of_tasks(const struct request *r, void (*each)(void *ctx, const struct network *n),
                       void *ctx);

/* By name, each with its running tasks on all nodes. Returns owned; NULL: no memory. */
json_t *networks_services_json(const struct store *store, const struct network *n);

/* Whether the container belongs to a task of this host that is to end, and is on the network with that
 * name or id. */
bool networks_task_is_leaving(const struct request *r, const char *container, const char *network);

#endif /* NODE_DAEMON_API_CLUSTER_NETWORKS_TASKS_H */
