/* node/daemon/api/containers/networks.h - Adds networks, addresses and ports to the JSON of containers.
 * They come from the container's task, because the runtime does not know them. */
#ifndef NODE_DAEMON_API_CONTAINERS_NETWORKS_H
#define NODE_DAEMON_API_CONTAINERS_NETWORKS_H

#include <jansson.h>

#include "node/daemon/api/api.h"
#include "node/daemon/api/http/filters.h"

/* To the entry of a list, and to the details of one container. What memory lacks for is missing. */
void networks_add_summary(json_t *container, const struct api_backend *b,
                          const struct container_info *info);
void networks_add_details(json_t *container, const struct api_backend *b,
                          const struct container_info *info);

/* Returns owned. `a` may be NULL: it has no address. */
json_t *networks_endpoint_json(const char *network_id, const struct attachment *a);

/* An event for each network of a task's or a standalone container. */
void networks_publish(struct api *api, const char *action, const struct container_info *info);

/* The filters "network" (a name or an id), "publish" and "expose" ("80", "80/udp", "8000-8010"). */
bool networks_match(const struct filters *f, const json_t *summary);

#endif /* NODE_DAEMON_API_CONTAINERS_NETWORKS_H */
