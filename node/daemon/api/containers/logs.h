/* node/daemon/api/containers/logs.h - Serves the logs of a container, of a task or of all tasks of a
 * service as one stream. */
#ifndef NODE_DAEMON_API_CONTAINERS_LOGS_H
#define NODE_DAEMON_API_CONTAINERS_LOGS_H

#include "node/shared/object/task.h"

struct api;

/* Adds a task that has started to the requests that follow its service. */
void logs_on_task(struct api *api, const struct task *task);

#endif /* NODE_DAEMON_API_CONTAINERS_LOGS_H */
