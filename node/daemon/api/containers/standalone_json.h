/* node/daemon/api/containers/standalone_json.h - Adds the networks, ports and restarts of standalone
 * containers to the JSON that clients get.
 *
 * All accept NULL for `l`. What memory lacks for is missing. */
#ifndef NODE_DAEMON_API_CONTAINERS_STANDALONE_JSON_H
#define NODE_DAEMON_API_CONTAINERS_STANDALONE_JSON_H

#include <jansson.h>

#include "node/worker/local/local.h"

/* For all entries of one list: the names that links give to containers, by id. A new value. */
json_t *standalone_link_names(const struct local *l);

/* To the entry of a list, and to the details of a container. One without a record stays as it is. */
void standalone_add_summary(json_t *container, const struct local *l,
                            const struct container_info *info, const json_t *link_names);
void standalone_add_details(json_t *container, const struct local *l,
                            const struct container_info *info);

/* "Containers" of a network: a new value. */
json_t *standalone_fields_json(const struct local *l, struct runtime *rt, const struct network *n);

#endif /* NODE_DAEMON_API_CONTAINERS_STANDALONE_JSON_H */
