/* runtime/image/archive_out.h - Writes images to `fd` as an OCI layout in a tar, which `docker load`
 * also reads. Blocks. Hold a blob_use meanwhile. */
#ifndef RUNTIME_IMAGE_ARCHIVE_OUT_H
#define RUNTIME_IMAGE_ARCHIVE_OUT_H

#include "runtime/image/image.h"

/* A name without a tag means all tags of its repository. */
NODISCARD int archive_out_named(struct image_store *store, const struct str_list *names, int fd,
                                const atomic_bool *cancel, struct errmsg *f);

/* Only the archive gives the image these names. The store needs nothing but its blobs. */
NODISCARD int archive_out_manifest(struct image_store *store, const struct digest *manifest,
                                   const struct str_list *names, int fd, const atomic_bool *cancel,
                                   struct errmsg *f);

#endif /* RUNTIME_IMAGE_ARCHIVE_OUT_H */
