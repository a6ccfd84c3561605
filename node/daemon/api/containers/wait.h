/* node/daemon/api/containers/wait.h - Answers POST /containers/ID/wait when the event that the client
 * waits for has happened to the container. */
#ifndef NODE_DAEMON_API_CONTAINERS_WAIT_H
#define NODE_DAEMON_API_CONTAINERS_WAIT_H

#include "node/daemon/api/api.h"

/* Answers the requests that wait for this event of the container. */
void waits_on_container(struct api *api, enum container_event_kind kind,
                        const struct container_info *info);

#endif /* NODE_DAEMON_API_CONTAINERS_WAIT_H */
