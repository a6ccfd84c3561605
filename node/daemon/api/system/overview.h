/* node/daemon/api/system/overview.h - Gathers what the web page shows of the cluster into one JSON object.
 *
 * Every field is chosen by name. Environment, commands, labels, paths of mounts, secrets and configs
 * are not among them, and a new field of a spec does not appear by itself. */
#ifndef NODE_DAEMON_API_SYSTEM_OVERVIEW_H
#define NODE_DAEMON_API_SYSTEM_OVERVIEW_H

#include <jansson.h>

#define OVERVIEW_TASKS_MAX 5000 /* further ones are only counted */

struct request;

/* Takes `health`. Returns owned; NULL: no memory, or this node is no longer a manager. */
json_t *overview_json(const struct request *r, json_t *health);

#endif /* NODE_DAEMON_API_SYSTEM_OVERVIEW_H */
