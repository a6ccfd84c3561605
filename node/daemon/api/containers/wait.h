/* node/daemon/api/containers/wait.h - Answers POST /containers/ID/wait when the event that the client
 * waits for has happened to the container. */
#ifndef NODE_DAEMON_API_CONTAINERS_WAIT_H
#define NODE_DAEMON_API_CONTAINERS_WAIT_H

#include "node/daemon/api/api.h"

/* Answers the requests that wait for this event of the container. */
void waits_on_container(struct api *api, enum container_event_kind kind,
                        const struct container_info *info);

/* Is equal for the requests of one client: of one process on this host, or of one user elsewhere. */
struct wait_client {
    char name[320];
};
struct request;
struct wait_client wait_client_of(const struct request *r);

/* Answers that client's requests that wait for the container with an error. A client that is attached takes its
 * exit status from such a request, and the raw stream of a terminal has no other way to report a failure. */
void waits_fail(struct api *api, const char *id, const struct wait_client *client, const char *why);

#endif /* NODE_DAEMON_API_CONTAINERS_WAIT_H */
