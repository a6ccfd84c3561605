/* node/daemon/api/http/viewer.h - Serves the requests of tasks that see the cluster as Compose's containers:
 * node/shared/object/compose_view.h. struct task_client says what such a client may do. */
#ifndef NODE_DAEMON_API_HTTP_VIEWER_H
#define NODE_DAEMON_API_HTTP_VIEWER_H

#include "node/daemon/api/http/server.h"
#include "node/shared/object/compose_view.h"

bool viewer_is_client(const struct request *r); /* of this node or another */

/* Points the request at the container that its connection is for. False: the client may not make it. */
bool viewer_admit(struct request *r);

/* Both borrow until control returns to the loop. NULL: the client is no viewer on this node, or its request
 * is not about a container of another. */
const struct compose_view *viewer_view(const struct request *r);
const struct view_container *viewer_find_elsewhere(const struct request *r);

/* Describes a container of this node. False: the client sees it as any other does. The caller owns *out in
 * both cases. */
bool viewer_describe(const struct request *r, const struct container_info *info,
                     struct view_container *out);

json_t *viewer_attributes(const struct view_container *c); /* of its events; returns owned */
/* Gives the container of an event the ID, name and labels that the client sees. False: they stay. */
bool viewer_change_event(const struct request *r, json_t *event);

#endif /* NODE_DAEMON_API_HTTP_VIEWER_H */
