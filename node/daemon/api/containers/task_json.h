/* node/daemon/api/containers/task_json.h - Shows a task as Docker does. */
#ifndef NODE_DAEMON_API_CONTAINERS_TASK_JSON_H
#define NODE_DAEMON_API_CONTAINERS_TASK_JSON_H

#include "node/daemon/api/http/server.h"

/* A task that has ended for good keeps its slot as one that should run. To clients it is shut down. */
enum task_state task_shown_desire(const struct task *t);

/* Returns owned; NULL: no memory. It has yet to pass request_shown(). */
json_t *task_json(const struct store *store, const struct task *t);

#endif /* NODE_DAEMON_API_CONTAINERS_TASK_JSON_H */
