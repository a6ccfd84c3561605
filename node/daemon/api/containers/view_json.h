/* node/daemon/api/containers/view_json.h - Builds the JSON of containers for a viewer:
 * node/daemon/api/http/viewer.h. */
#ifndef NODE_DAEMON_API_CONTAINERS_VIEW_JSON_H
#define NODE_DAEMON_API_CONTAINERS_VIEW_JSON_H

#include "node/daemon/api/http/viewer.h"

/* Fills *out and its *spec, which borrow from `c` and `own`. `own` is the container if it is on this node. */
void view_info_of(const struct view_container *c, const struct container_info *own,
                  struct container_spec *spec, struct container_info *out);

/* Of a container on another node. Each returns owned; NULL: no memory. */
json_t *view_summary_json(const struct view_container *c, wall_ns now);
json_t *view_details_json(const struct view_container *c);

/* Applies the filters `volume` and `ancestor` to a container on another node. */
bool view_matches(const struct filters *f, const struct view_container *c);

/* Changes the summary or the details of a container on this node to what the client sees. */
void view_change_own(const struct request *r, const struct container_info *info, json_t *json);

#endif /* NODE_DAEMON_API_CONTAINERS_VIEW_JSON_H */
