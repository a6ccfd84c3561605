/* node/daemon/api/system/operations.h - Lists long operations as JSON, for GET /operations and /overview. */
#ifndef NODE_DAEMON_API_SYSTEM_OPERATIONS_H
#define NODE_DAEMON_API_SYSTEM_OPERATIONS_H

#include <jansson.h>

struct request;

/* Returns an owned array of what the request's role may see; NULL: no memory. The node is a manager. */
json_t *operations_json(const struct request *r);

#endif /* NODE_DAEMON_API_SYSTEM_OPERATIONS_H */
