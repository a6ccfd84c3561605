/* node/daemon/api/containers/exec.h - Keeps track of the commands that `docker exec` runs in containers: a
 * client creates one, starts it, and then asks for its result. */
#ifndef NODE_DAEMON_API_CONTAINERS_EXEC_H
#define NODE_DAEMON_API_CONTAINERS_EXEC_H

#include <jansson.h>

#include "node/daemon/api/api.h"

#define EXECS_MAX 1024 /* kept; the oldest that has ended makes room */

/* "ExecIDs" of a container: commands that have not ended, or null. NULL: out of memory. */
json_t *execs_ids_json(const struct api *api, const char *container);

/* Forgets the commands that can no longer start, and those that nobody will ask about. */
void execs_on_container(struct api *api, enum container_event_kind kind,
                        const struct container_info *info);

void execs_free(struct api *api);

#endif /* NODE_DAEMON_API_CONTAINERS_EXEC_H */
