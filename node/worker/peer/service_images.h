/* node/worker/peer/service_images.h - Finds out which images the cluster's services need, so that a node
 * does not remove them. A manager tells any node, as a set of hashes: that is short, and a worker
 * learns no names. A collision only keeps an image. */
#ifndef NODE_WORKER_PEER_SERVICE_IMAGES_H
#define NODE_WORKER_PEER_SERVICE_IMAGES_H

#include "base/fields/fields.h"
#include "runtime/runtime.h"

#define SERVICE_IMAGES_MAX 7000 /* as many hashes as fit into one message */

/* The images that services use, as hashes of their digests or names (see
 * node/shared/object/node_images.h). Each hash has 8 bytes, little-endian. */
#define SERVICE_IMAGES_FIELDS(X, S) \
    X(S, 1, BYTES, LEN(8 * SERVICE_IMAGES_MAX), hashes, NULL, OPTIONAL)
FIELDS_STRUCT(service_images, SERVICE_IMAGES_FIELDS);

/* `image` as a spec has it.  ERR_TOO_LARGE, -ENOMEM */
NODISCARD int service_images_add(struct service_images *set, const char *image);
bool service_images_have(const struct service_images *set, const struct image_info *image);

/* Whether all of the image's names are under shoal.alt/, where a deploy puts the images it
 * builds. */
bool image_is_built(const struct image_info *image);

/* `set` is borrowed for the call, and unused after an error. */
typedef void (*service_images_found)(void *owner, int err, const struct service_images *set);

struct links;
struct peer_call;
struct uv_loop_s;

/* `done` exactly once, within a few seconds, perhaps before it returns. */
void service_images_ask(struct uv_loop_s *loop, struct links *links, const struct id *manager,
                        service_images_found done, void *owner);
NODISCARD int service_images_serve(const struct peer_call *call);

#endif /* NODE_WORKER_PEER_SERVICE_IMAGES_H */
