/* node/daemon/api/json/map.h - Converts a map of texts, such as labels or options, to a JSON object. */
#ifndef NODE_DAEMON_API_JSON_MAP_H
#define NODE_DAEMON_API_JSON_MAP_H

#include <jansson.h>

#include "base/fields/fields.h"

/* A new value, or NULL: out of memory. */
json_t *map_json(const struct str_map *map);

#endif /* NODE_DAEMON_API_JSON_MAP_H */
