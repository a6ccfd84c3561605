/* runtime/copy/changes.h - Lists how a container's root file system differs from its image.
 * Blocks. */
#ifndef RUNTIME_COPY_CHANGES_H
#define RUNTIME_COPY_CHANGES_H

#include "base/collections/omap.h"
#include "base/errmsg.h"

struct changes_trees {
    int upper_fd;  /* the writable layer */
    int merged_fd; /* the overlay of it and the image */
    int image_fd;  /* the image alone; -1: it has no layers */
};

/* Adds to `out`: path with its NUL -> pointer to a constant enum file_change.  ERR_TOO_LARGE */
NODISCARD int changes_from_image(const struct changes_trees *trees, struct omap *out,
                                 struct errmsg *f);

#endif /* RUNTIME_COPY_CHANGES_H */
