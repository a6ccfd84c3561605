/* node/api/containers/standalone_json.h - Networks, ports and restarts of standalone containers, as clients see them.
 *
 * All accept NULL for `l`. What memory lacks for is missing. */
#ifndef NODE_API_CONTAINERS_STANDALONE_JSON_H
#define NODE_API_CONTAINERS_STANDALONE_JSON_H

#include <jansson.h>

#include "node/local/local.h"

/* To the entry of a list, and to the details of a container. One without a record stays as it is. */
void standalone_add_summary(json_t *container, const struct local *l,
                            const struct container_info *info);
void standalone_add_details(json_t *container, const struct local *l,
                            const struct container_info *info);

/* "Containers" of a network: a new value. */
json_t *standalone_members_json(const struct local *l, struct runtime *rt, const struct network *n);

#endif /* NODE_API_CONTAINERS_STANDALONE_JSON_H */
