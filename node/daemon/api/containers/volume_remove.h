/* node/daemon/api/containers/volume_remove.h - Asks what the cluster needs of this node's volumes, before
 * one of them is removed. */
#ifndef NODE_DAEMON_API_CONTAINERS_VOLUME_REMOVE_H
#define NODE_DAEMON_API_CONTAINERS_VOLUME_REMOVE_H

#include "node/shared/object/deletion.h"

struct request;

/* `done` gets the request as its owner, perhaps before this returns. */
void request_volume_needs(struct request *r, volume_needs_found done);

#endif /* NODE_DAEMON_API_CONTAINERS_VOLUME_REMOVE_H */
