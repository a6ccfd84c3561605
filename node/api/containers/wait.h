/* node/api/containers/wait.h - POST /containers/ID/wait. */
#ifndef NODE_API_CONTAINERS_WAIT_H
#define NODE_API_CONTAINERS_WAIT_H

#include "node/api/api.h"

/* Answers the requests that wait for this event of the container. */
void waits_on_container(struct api *api, enum container_event_kind kind,
                        const struct container_info *info);

#endif /* NODE_API_CONTAINERS_WAIT_H */
