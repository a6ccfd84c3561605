/* node/daemon/api/cluster/port_warnings.h - Before a change, the API asks the nodes whether their programs listen on
 * the ports of a spec. The same survey asks whether Docker has data in volumes of the same names, and sets r->objection.
 *
 * It comes before admission, which must see the store as it is when the change is proposed. */
#ifndef NODE_DAEMON_API_CLUSTER_PORT_WARNINGS_H
#define NODE_DAEMON_API_CLUSTER_PORT_WARNINGS_H

#include "node/daemon/api/http/server.h"
#include "node/manager/stacks/stacks.h"

/* `now` is NULL for a new service. False: `spec` was freed, and the request's
 * handler is called again with the warnings. That counts as an attempt; only the first one asks. */
bool port_warnings_of_service(struct request *r, const struct service *now,
                              struct service_spec *spec);

/* The state of a request about a stack. */
struct stack_inquiry {
    size_t warning_count; /* of the survey */
};

/* The same, and it sets r->state. */
bool port_warnings_of_stack(struct request *r, struct stack_request *request);
/* The same, but it asks only about the volumes. */
bool docker_warnings_of_stack(struct request *r, struct stack_request *request);

#endif /* NODE_DAEMON_API_CLUSTER_PORT_WARNINGS_H */
