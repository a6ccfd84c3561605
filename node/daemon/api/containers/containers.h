/* node/daemon/api/containers/containers.h - Removes a container of this host that was created with
 * AutoRemove when it ends, without a request. */
#ifndef NODE_DAEMON_API_CONTAINERS_CONTAINERS_H
#define NODE_DAEMON_API_CONTAINERS_CONTAINERS_H

#include "node/daemon/api/api.h"

/* After an exit or a failed start: removes a container with AutoRemove and its anonymous volumes,
 * unless it runs or is being restarted. */
void containers_auto_remove(struct api *api, const struct container_info *info);

#endif /* NODE_DAEMON_API_CONTAINERS_CONTAINERS_H */
