/* node/daemon/api/cluster/floating.h - Lists the floating addresses, for their route and for the web page. */
#ifndef NODE_DAEMON_API_CLUSTER_FLOATING_H
#define NODE_DAEMON_API_CLUSTER_FLOATING_H

#include <jansson.h>

struct store;

/* Returns owned; NULL: no memory. */
json_t *floating_addresses_json(const struct store *s);

#endif /* NODE_DAEMON_API_CLUSTER_FLOATING_H */
