/* runtime/container/bundle/fill.h - Fills a container's volume with files from an image. The
 * mount's `fill_image` field names that image. */
#ifndef RUNTIME_CONTAINER_BUNDLE_FILL_H
#define RUNTIME_CONTAINER_BUNDLE_FILL_H

#include "runtime/container/runtime_impl.h"

/* Fills the volume of spec.mounts[index], whose directory is `volume`. `root_fd` is the container's
 * root file system. Runs on a worker thread.
 *
 * Unless the mount is of a single file, a missing subpath is created as a folder. Docker likewise
 * creates the missing source directory of a bind mount. */
NODISCARD int bundle_fill_volume(struct container *c, size_t index, int root_fd, const char *volume,
                                 struct errmsg *f);

#endif /* RUNTIME_CONTAINER_BUNDLE_FILL_H */
