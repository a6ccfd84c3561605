/* node/daemon/api/cluster/networks_local.h - These functions answer the requests that change this host's own
 * networks. */
#ifndef NODE_DAEMON_API_CLUSTER_NETWORKS_LOCAL_H
#define NODE_DAEMON_API_CLUSTER_NETWORKS_LOCAL_H

#include "node/daemon/api/http/server.h"

/* The answer to a creation, here or in the cluster. */
json_t *networks_created_json(const struct request *r, const struct id *id);

/* Both answer the request. */
void networks_local_create(struct request *r, const struct network_spec *spec);
void networks_local_remove(struct request *r, const struct network *n);

/* Removes the unused ones that match, and appends their names. Does not answer. */
void networks_local_prune(struct request *r, const struct filters *f, wall_ns until, json_t *names);

#endif /* NODE_DAEMON_API_CLUSTER_NETWORKS_LOCAL_H */
