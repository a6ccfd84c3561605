/* node/daemon/api/containers/sizes.h - Measures how much containers have written, and how large they are
 * with their images. Finding that out looks at every file, so only answers that need it do. */
#ifndef NODE_DAEMON_API_CONTAINERS_SIZES_H
#define NODE_DAEMON_API_CONTAINERS_SIZES_H

#include <jansson.h>

#include "node/daemon/api/http/server.h"

struct container_sizes {
    json_t *written; /* by container id */
    json_t *images;  /* by image id */
};

/* Calls `then` once, later, if the request is not over by then; `sizes` is borrowed for the call. The request
 * is held meanwhile. */
void sizes_find(struct request *r,
                void (*then)(struct request *r, const struct container_sizes *sizes));

json_int_t sizes_written(const struct container_sizes *sizes, const char *container);
json_int_t sizes_total(const struct container_sizes *sizes, const struct container_info *info);
void sizes_add(const struct container_sizes *sizes, const struct container_info *info,
               json_t *container);

#endif /* NODE_DAEMON_API_CONTAINERS_SIZES_H */
