/* node/daemon/api/cluster/volumes.h - The API lists the named volumes of all nodes. */
#ifndef NODE_DAEMON_API_CLUSTER_VOLUMES_H
#define NODE_DAEMON_API_CLUSTER_VOLUMES_H

#include <jansson.h>

#include "node/shared/store/store.h"

/* At most `max` rows, claims first: docs/guides/volumes.md. Returns owned; NULL: out of memory. */
json_t *cluster_volumes_json(const struct store *s, size_t max);

#endif /* NODE_DAEMON_API_CLUSTER_VOLUMES_H */
