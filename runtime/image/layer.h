/* runtime/image/layer.h - Stores the unpacked layers of images, each once, in STATE/layers.
 *
 *     N/root/          the tree, a lower directory of overlayfs; N is a small number, so that a
 *                      hundred of them fit into one mount's options
 *     N/size           bytes of file contents, as text
 *     chain/HEX -> ../N    made last: a layer complete when its chain id names it
 *     N/cached         the record of the build cache (build_cache.h), which also keeps a layer
 *     N/named -> HEX   of such a layer: the chain id under which an image may share it
 *
 * What a crash left with neither is removed when the store is opened. The chain id covers the
 * layers below too, because directories that a layer does not describe have the attributes of
 * those. Functions may be called from any thread. */
#ifndef RUNTIME_IMAGE_LAYER_H
#define RUNTIME_IMAGE_LAYER_H

#include <stdatomic.h>

#include "runtime/image/blob.h"
#include "runtime/image/unpack.h"

struct layer_store {
    struct path dir; /* STATE/layers */
    struct blob_store *blobs;
    uv_mutex_t mutex;     /* guards next_number, and publishing against pruning */
    uint64_t next_number; /* above all that are there */
};

NODISCARD int layer_store_init(struct layer_store *store, struct blob_store *blobs,
                               const char *state_dir, struct errmsg *f);
void layer_store_deinit(struct layer_store *store);

struct layer {
    uint64_t number;
    uint64_t bytes;
};

/* Also keeps it from pruning, as blob_find().  ERR_NOT_FOUND */
NODISCARD int layer_find(struct layer_store *store, const struct digest *chain, struct layer *out);
struct path layer_root(const struct layer_store *store, uint64_t number);

/* One being unpacked; several of an image may be at once, on different threads. */
struct layer_unpack {
    uint64_t number; /* 0 = none */
    struct unpack *unpack;
};

/* Unpacks a blob; the caller checks layer_unpack_diff_id(). Afterwards, unless layer_unpack_abort()
 * ends it: layer_finish() for each layer, lowest first; layer_store_sync() once for all;
 * layer_publish() for each, lowest first. */
NODISCARD int layer_unpack(struct layer_store *store, struct unpack_source *blob,
                           const atomic_bool *cancel, struct layer_unpack *out, struct errmsg *f);
struct digest layer_unpack_diff_id(const struct layer_unpack *l);

/* Gives it what only its parents know. Their numbers (highest first) are those of layers that are
 * finished, published or not. */
NODISCARD int layer_finish(struct layer_store *store, struct layer_unpack *l,
                           const uint64_t *parents, size_t parent_count, struct errmsg *f);

/* Flushes all finished layers to disk. Waits for all writes to that file system, also those of other
 * programs, so it is called once and not per layer. */
NODISCARD int layer_store_sync(struct layer_store *store, struct errmsg *f);

/* Gives it its chain id, its parents having theirs; ends the unpacking. When another thread was
 * faster, its result is used. */
NODISCARD int layer_publish(struct layer_store *store, struct layer_unpack *l,
                            const struct digest *chain, struct layer *out, struct errmsg *f);
void layer_unpack_abort(struct layer_store *store,
                        struct layer_unpack *l); /* accepts a zeroed one */

/* --- Layers that a build writes */

NODISCARD int layer_make(struct layer_store *store, uint64_t *out_number); /* an empty one */
NODISCARD int layer_measure(struct layer_store *store, uint64_t number,
                            uint64_t *out_bytes); /* once it is written */
struct path layer_record_path(const struct layer_store *store, uint64_t number);
/* Gives a layer that is on the disk a chain id, unless it has one, or another layer has that one. */
void layer_share(struct layer_store *store, uint64_t number, const struct digest *chain);
bool layer_is_named(const struct layer_store *store, uint64_t number);
void layer_discard(struct layer_store *store, uint64_t number); /* its files stay if it is named */

/* --- Pruning */

/* Removes those whose chain id `keep` denies, as blob_prune() does. */
NODISCARD int layer_prune(struct layer_store *store,
                          bool (*keep)(void *arg, const struct digest *chain), void *arg,
                          struct blob_prune *out);

#endif /* RUNTIME_IMAGE_LAYER_H */
