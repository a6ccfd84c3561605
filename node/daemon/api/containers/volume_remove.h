/* node/daemon/api/containers/volume_remove.h - Asks the cluster about volumes, before one of them is
 * removed or created. */
#ifndef NODE_DAEMON_API_CONTAINERS_VOLUME_REMOVE_H
#define NODE_DAEMON_API_CONTAINERS_VOLUME_REMOVE_H

#include "node/shared/object/deletion.h"

struct request;

/* Asks about all volumes of this node, or else where the volume `name` is. `done` gets the request as its owner, perhaps before this returns. */
void request_volume_needs(struct request *r, const char *name, volume_needs_found done);

#endif /* NODE_DAEMON_API_CONTAINERS_VOLUME_REMOVE_H */
