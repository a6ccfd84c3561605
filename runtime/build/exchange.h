/* runtime/build/exchange.h - Copies images between the image store and the storage of buildah,
 * which builds them. In both directions only missing layers are copied. Hold a blob_use
 * meanwhile. */
#ifndef RUNTIME_BUILD_EXCHANGE_H
#define RUNTIME_BUILD_EXCHANGE_H

#include "runtime/build/buildah.h"
#include "runtime/image/image.h"

/* *out_id is the image's id in buildah's storage. */
NODISCARD int exchange_export(const struct buildah *b, struct image_store *store, const char *name,
                              struct digest *out_id, struct errmsg *f);

/* `id_file`: buildah's --iidfile. */
NODISCARD int exchange_import(const struct buildah *b, struct image_store *store,
                              const char *id_file, const struct str_list *names,
                              struct digest *out_id, struct errmsg *f);

#endif /* RUNTIME_BUILD_EXCHANGE_H */
