/* node/daemon/api/http/replicas.h - Finds the service or the replica that a request's path names. */
#ifndef NODE_DAEMON_API_HTTP_REPLICAS_H
#define NODE_DAEMON_API_HTTP_REPLICAS_H

#include "node/manager/admission/replica.h"

struct request;

/* As request_object() for a service, but the path may also name one of its replicas, such as db.2.
 * Returns the service, or NULL if the request was answered. */
const struct service *request_replicas(struct request *r, struct replicas *out);

#endif /* NODE_DAEMON_API_HTTP_REPLICAS_H */
