/* node/daemon/api/containers/json.h - Describes containers in the JSON that Docker's clients expect. */
#ifndef NODE_DAEMON_API_CONTAINERS_JSON_H
#define NODE_DAEMON_API_CONTAINERS_JSON_H

#include <jansson.h>

#include "runtime/runtime.h"

#define CONTAINER_STATUS_MAX 64

/* "running", "exited", .. as in filters. Static. */
const char *container_state_text(const struct container_info *info);

/* Each returns a new value, or NULL: out of memory. */
json_t *container_summary_json(const struct container_info *info, wall_ns now);
/* `image` may be NULL: what the container takes from it is missing then. */
json_t *container_detail_json(const struct container_info *info, const struct image_info *image);
json_t *container_stats_json(const struct container_info *info, const struct container_stats *now,
                             const struct container_stats *before);

/* --- config.c: parts of the details */
json_t *container_config_json(const struct container_info *info, const struct image_info *image);
json_t *container_labels_json(const struct container_spec *spec);
json_t *container_host_config_json(const struct container_info *info);

#endif /* NODE_DAEMON_API_CONTAINERS_JSON_H */
