/* node/daemon/api/containers/order.h - Stops or starts a task for a viewer, on a manager. */
#ifndef NODE_DAEMON_API_CONTAINERS_ORDER_H
#define NODE_DAEMON_API_CONTAINERS_ORDER_H

#include "node/daemon/api/http/server.h"
#include "node/manager/admission/order.h"

/* Answers a request that has `is_order`, once it has had its effect. `grace_ns` UINT64_MAX: the task's own.
 * `signal` 0: the container's own. */
void order_serve(struct request *r, enum order_verb verb, uint64_t grace_ns, int signal);

#endif /* NODE_DAEMON_API_CONTAINERS_ORDER_H */
