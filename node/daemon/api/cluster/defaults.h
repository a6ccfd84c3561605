/* node/daemon/api/cluster/defaults.h - On request, an inspection shows the defaults for what a service's spec leaves
 * open. */
#ifndef NODE_DAEMON_API_CLUSTER_DEFAULTS_H
#define NODE_DAEMON_API_CLUSTER_DEFAULTS_H

#include <jansson.h>

#include "base/attr.h"

/* Fills what is absent from the "Spec" of a service's JSON: GET /services/ID?insertDefaults=true,
 * from which clients print what will happen. -ENOMEM */
NODISCARD int defaults_insert(json_t *service);

#endif /* NODE_DAEMON_API_CLUSTER_DEFAULTS_H */
