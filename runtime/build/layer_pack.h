/* runtime/build/layer_pack.h - Packs an upper directory of overlayfs, which has a container's
 * changes, into an image layer: the reverse of unpack.h. */
#ifndef RUNTIME_BUILD_LAYER_PACK_H
#define RUNTIME_BUILD_LAYER_PACK_H

#include <stdatomic.h>

#include "runtime/image/blob.h"

#define PACK_DEPTH_MAX 256 /* of directories; each level keeps a descriptor open */

/* Stores an uncompressed tar, so *out is the diff id too. Follows no link, even while the container
 * changes its files.  ERR_UNSUPPORTED, ERR_CLOSED (cancelled), errno */
NODISCARD int layer_pack(struct blob_store *store, const char *upper, const atomic_bool *cancel,
                         struct digest *out, struct errmsg *f);

/* Writes a tar of any directory to `fd`, in the same way. */
NODISCARD int layer_pack_to(int fd, const char *dir, const atomic_bool *cancel, struct errmsg *f);

#endif /* RUNTIME_BUILD_LAYER_PACK_H */
