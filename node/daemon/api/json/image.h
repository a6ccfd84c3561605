/* node/daemon/api/json/image.h - Describes images in the JSON that Docker's clients expect. */
#ifndef NODE_DAEMON_API_JSON_IMAGE_H
#define NODE_DAEMON_API_JSON_IMAGE_H

#include <jansson.h>

#include "runtime/runtime.h"

/* Each returns a new value, or NULL: out of memory. */
json_t *image_names_json(const char *const *names);
json_t *image_summary_json(const struct image_info *image);
json_t *image_detail_json(const struct image_info *image);
json_t *image_history_json(const struct image_info *image);
/* "Manifests": that of this host's platform. Takes `containers`, an array of ids. */
json_t *image_manifests_json(const struct image_info *image, json_t *containers);

#endif /* NODE_DAEMON_API_JSON_IMAGE_H */
