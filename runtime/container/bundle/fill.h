/* runtime/container/bundle/fill.h - Copies files into a container's volume from the image that the
 * mount names in `fill_image`. */
#ifndef RUNTIME_CONTAINER_BUNDLE_FILL_H
#define RUNTIME_CONTAINER_BUNDLE_FILL_H

#include "runtime/container/runtime_impl.h"

/* Fills the volume of spec.mounts[index], whose directory is `volume`. `root_fd` is the
 * container's root file system. Also creates the mount's subpath, as Docker creates the source
 * of a bind mount. Runs on a worker thread. */
NODISCARD int bundle_fill_volume(const struct container *c, size_t index, int root_fd,
                                 const char *volume, struct errmsg *f);

#endif /* RUNTIME_CONTAINER_BUNDLE_FILL_H */
