/* runtime/image/registry_push.h - Uploads blobs and manifests to a registry. Blocks. */
#ifndef RUNTIME_IMAGE_REGISTRY_PUSH_H
#define RUNTIME_IMAGE_REGISTRY_PUSH_H

#include "runtime/image/registry.h"

/* Uploads a blob of the store unless the registry has it: *out_was_there.
 *   ERR_UNAUTHENTICATED, ERR_FORBIDDEN, ERR_UNAVAILABLE, ERR_NOT_FOUND (not in the store) */
NODISCARD int registry_push_blob(struct registry *r, struct blob_store *store,
                                 const struct registry_blob *blob, bool *out_was_there,
                                 struct errmsg *f);

/* After all its blobs. `tag` is a tag or the manifest's digest. */
NODISCARD int registry_push_manifest(struct registry *r, const char *tag, const char *media_type,
                                     struct slice text, struct errmsg *f);

#endif /* RUNTIME_IMAGE_REGISTRY_PUSH_H */
