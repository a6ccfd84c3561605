/* runtime/image/compose.h - Puts new images together from blobs that are in the store. Hold a
 * blob_use meanwhile. */
#ifndef RUNTIME_IMAGE_COMPOSE_H
#define RUNTIME_IMAGE_COMPOSE_H

#include <jansson.h>

#include "runtime/image/image.h"

struct layer_blobs {
    struct digest items[LAYER_COUNT_MAX]; /* lowest first */
    size_t count;
};

void layer_blobs_of(const struct manifest *m, struct layer_blobs *out);
NODISCARD int layer_blobs_read(struct image_store *store, const struct digest *manifest,
                               struct layer_blobs *out, struct errmsg *f);
/* For each diff id the blob that another image has for it, or "". Other nodes may have that blob
 * already; the same layer compressed again would be new to them. */
NODISCARD int layer_blobs_find(struct image_store *store, const struct str_list *diff_ids,
                               struct layer_blobs *out, struct errmsg *f);

/* The whole config, owned, as the base of another image. Builders need a history entry for each layer,
 * and imported images have none: these are added. */
NODISCARD int compose_read_config(struct image_store *store, const struct image *image,
                                  json_t **out, struct errmsg *f);

NODISCARD int compose_check_names(const struct str_list *names, struct errmsg *f); /* ERR_INVALID */
NODISCARD int compose_set_names(struct image_store *store, const struct str_list *names,
                                const struct image_meaning *meaning, struct errmsg *f);

struct composition {
    struct slice config;
    const struct layer_blobs *layers;
    const struct str_list *names; /* checked; may be empty */
    const atomic_bool *cancel;
    uint64_t namer; /* runtime.h */
};
/* Stores only config and manifest, which the next collection removes. */
NODISCARD int compose_manifest(struct image_store *store, const struct composition *c,
                               struct image_meaning *out, struct errmsg *f);
/* Stores config and manifest, unpacks and verifies the layers, and names the image. */
NODISCARD int compose_image(struct image_store *store, const struct composition *c,
                            struct image_meaning *out, struct errmsg *f);

#endif /* RUNTIME_IMAGE_COMPOSE_H */
