/* runtime/container/bundle/rootfs.h - Mounts what a container sees as "/": an overlay of its
 * image's layers, below a directory of its own that it writes to and above a layer that all
 * containers share.
 *
 * That lowest layer holds what mounts that every container has are put upon: /proc, /etc/hosts and
 * so on. What an image has of its own hides it. Without it the OCI runtime would make what is
 * missing in each container's own directory, at the cost of five new files and directories. */
#ifndef RUNTIME_CONTAINER_BUNDLE_ROOTFS_H
#define RUNTIME_CONTAINER_BUNDLE_ROOTFS_H

#include "runtime/container/runtime_impl.h"

/* Makes the lowest layer, or what a crash or an older version left out of it. */
NODISCARD int rootfs_make_lowest(const struct runtime *rt, struct errmsg *f);

/* At rootfs/ in the bundle. On a thread. */
NODISCARD int rootfs_mount(const struct container *c, struct errmsg *f);

/* The image alone, read-only, at `target`. It must have a layer. */
NODISCARD int rootfs_mount_image(const struct container *c, const char *target, struct errmsg *f);

/* Any layers, without the shared lowest one. What is written goes to the layer `upper`; 0: it is read-only. */
NODISCARD int rootfs_mount_layers(const struct runtime *rt, const struct layer *layers,
                                  size_t count, uint64_t upper, const char *target,
                                  struct errmsg *f);

#endif /* RUNTIME_CONTAINER_BUNDLE_ROOTFS_H */
