/* node/daemon/api/containers/mounts_json.h - Describes the mounts of a container as JSON, for inspections
 * and lists. The functions return NULL when memory runs out. */
#ifndef NODE_DAEMON_API_CONTAINERS_MOUNTS_JSON_H
#define NODE_DAEMON_API_CONTAINERS_MOUNTS_JSON_H

#include <jansson.h>

#include "runtime/runtime.h"

/* "Mounts": what is mounted, with the names of anonymous volumes and the paths on this host. */
json_t *mounts_json(const struct container_info *info);

/* The fields Binds, Mounts and Tmpfs of HostConfig: what was asked for. */
json_t *mounts_requested_json(const struct container_spec *spec);

#endif /* NODE_DAEMON_API_CONTAINERS_MOUNTS_JSON_H */
