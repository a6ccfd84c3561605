/* runtime/container/bundle/image_mount.h - Mounts other images into a container, read-only.
 *
 * Each name is resolved once, at creation. The container then keeps that image in the store, like its own. */
#ifndef RUNTIME_CONTAINER_BUNDLE_IMAGE_MOUNT_H
#define RUNTIME_CONTAINER_BUNDLE_IMAGE_MOUNT_H

#include "runtime/container/runtime_impl.h"

/* Fills record.images. On a thread.  ERR_INVALID: an image is not in the store */
NODISCARD int image_mounts_resolve(struct container *c, struct errmsg *f);

/* Mounts the image of spec.mounts[index] in the bundle, at *out, until launch_clean_up(). On a thread. */
NODISCARD int image_mount(const struct container *c, size_t index, struct path *out,
                          struct errmsg *f);

/* record.images for the loop's thread: empty while the container is being created. */
const struct str_map *image_mounts_of(const struct container *c);

#endif /* RUNTIME_CONTAINER_BUNDLE_IMAGE_MOUNT_H */
