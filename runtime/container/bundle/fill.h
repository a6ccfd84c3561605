/* runtime/container/bundle/fill.h - Gives a volume the files that its mount names by `fill_image`. */
#ifndef RUNTIME_CONTAINER_BUNDLE_FILL_H
#define RUNTIME_CONTAINER_BUNDLE_FILL_H

#include "runtime/container/runtime_impl.h"

/* `volume` is the directory of the volume of spec.mounts[index], and `root_fd` is the container's root file system.
 * It also makes the mount's subpath, as Docker makes the source of a bind. On a thread. */
NODISCARD int bundle_fill_volume(const struct container *c, size_t index, int root_fd,
                                 const char *volume, struct errmsg *f);

#endif /* RUNTIME_CONTAINER_BUNDLE_FILL_H */
