/* runtime/image/image.h - Keeps the list of this host's images: their names, and the manifest and
 * config that each name stands for.
 *
 * STATE/references holds { name: { manifest, config } }. A name is a full reference ("docker.io/
 * library/web:1", "..web@sha256:..") or "@sha256:.." for an image that has lost its names. What
 * no name refers to is removed by a collection, except what a blob_use covers. Any thread. */
#ifndef RUNTIME_IMAGE_IMAGE_H
#define RUNTIME_IMAGE_IMAGE_H

#include "base/text/reference.h"
#include "runtime/host/digest.h"
#include "runtime/image/blob.h"
#include "runtime/image/layer.h"
#include "runtime/image/manifest.h"
#include "runtime/runtime.h"

#define IMAGE_REFERENCE_FIELDS(X, S)                                                            \
    X(S, 1, STR, LEN(DIGEST_TEXT_LEN, DIGEST_TEXT_LEN), manifest, "Manifest", REQUIRED)         \
    X(S, 2, STR, LEN(DIGEST_TEXT_LEN, DIGEST_TEXT_LEN), config, "Config", REQUIRED)             \
    /* the index that the manifest was chosen from, kept so that the digest stays resolvable */ \
    X(S, 3, STR, LEN(DIGEST_TEXT_LEN), index, "Index", OPTIONAL)                                \
    X(S, 4, TIME, ANY, named_at, "NamedAt", OPTIONAL) /* by a user of this host */              \
    X(S, 5, U32, RANGE(0, IMAGE_FROM_PEER), origin, "Origin", OPTIONAL)                         \
    X(S, 6, U64, ANY, namer, "Namer", OPTIONAL)
FIELDS_STRUCT(image_reference, IMAGE_REFERENCE_FIELDS);

#define IMAGE_REFERENCES_FIELDS(X, S) \
    X(S, 1, MAP, OF(image_reference, REFERENCE_COUNT_MAX), names, "Names", ALWAYS)
FIELDS_STRUCT(image_references, IMAGE_REFERENCES_FIELDS);

struct image_store {
    struct blob_store blobs;
    struct layer_store layers;
    struct path references_path;
    uv_mutex_t mutex; /* guards references and its file */
    struct image_references references;
    atomic_uint generation; /* incremented whenever `references` changes */
};

NODISCARD int image_store_init(struct image_store *store, const char *state_dir, struct errmsg *f);
void image_store_deinit(struct image_store *store);

/* An image taken apart: all that a container needs of it. */
struct image {
    struct digest manifest, config_digest; /* config_digest is the image's id */
    /* Set by image_resolve(), of the name: */
    struct digest index; /* by which it was pulled; "" = none */
    wall_ns named_at;    /* when it was loaded, built, tagged or pulled here; 0 = it was not */
    uint64_t namer;      /* runtime.h */
    struct image_config config;
    struct layer layers[LAYER_COUNT_MAX]; /* lowest first; set by image_find_layers() */
    struct digest chains[LAYER_COUNT_MAX];
    size_t layer_count;
};
void image_deinit(struct image *image);

/* `name`: reference, id or unique prefix of one (4 hex digits at least).
 *   ERR_NOT_FOUND, ERR_CONFLICT (an ambiguous prefix), ERR_CORRUPT */
NODISCARD int image_resolve(struct image_store *store, const char *name, struct image *out,
                            struct errmsg *f);
/* As runtime_image_name_has_moved(); reads no file. */
bool image_name_has_moved(struct image_store *store, const char *name, const char *id);
NODISCARD int image_open(struct image_store *store, const struct digest *manifest,
                         struct image *out, struct errmsg *f);
/* Whether this host can run it, by its config. Not for an image that an index has for this platform:
 * some tools write another one into the config.  ERR_UNSUPPORTED */
NODISCARD int image_check_platform(struct image_store *store, const struct digest *manifest,
                                   struct errmsg *f);
/*   ERR_CORRUPT: a layer is not unpacked (half of the state directory was lost) */
NODISCARD int image_find_layers(struct image_store *store, struct image *image, struct errmsg *f);
/* Finds the folder that has all files of an image with one layer.  ERR_INVALID, ERR_CORRUPT */
NODISCARD int image_only_layer(struct image_store *store, struct image *image, struct path *out,
                               struct errmsg *f);

/* Unpacks those layers of a complete image that are not yet, several at a time, and verifies
 * them against the config. */
struct image_progress {
    void (*on_progress)(void *arg, const struct pull_progress *progress); /* any thread; or NULL */
    void *arg;
    const atomic_bool *cancel; /* or NULL */
    struct intake *intake;     /* has unpacked layers while they arrived (intake.h); or NULL */
};
NODISCARD int image_unpack(struct image_store *store, const struct digest *manifest,
                           const struct image_progress *progress, struct image *out,
                           struct errmsg *f);

/* What a name stands for. */
struct image_meaning {
    struct digest manifest, config;
    struct digest index; /* "" = none */
    wall_ns named_at;
    enum image_origin origin;
    uint64_t namer;
};

/* Points `name` (full, or NULL for a nameless image) at an image. An image that loses its last
 * name by that stays, nameless. */
NODISCARD int image_set_name(struct image_store *store, const char *name,
                             const struct image_meaning *meaning, struct errmsg *f);
enum image_unname { UNNAME_KEEP_IMAGE, UNNAME_DROP_IMAGE };
NODISCARD int image_remove_name(struct image_store *store, const char *name, enum image_unname what,
                                struct errmsg *f);

/* A copy of all references, the caller's to fields_deinit(&image_references_type). */
NODISCARD int image_references_copy(struct image_store *store, struct image_references *out);

/* A manifest or index of the store. *out is the caller's to fields_deinit(), and empty on failure. */
NODISCARD int image_read_manifest(struct image_store *store, const struct digest *digest,
                                  struct manifest *out, struct errmsg *f);

/* The manifest for this host of `digest`, which is a manifest or an index in the store. */
NODISCARD int image_choose_manifest(struct image_store *store, const struct digest *digest,
                                    struct digest *out_manifest, bool *out_is_index,
                                    struct errmsg *f);

/* Removes blobs and layers that neither a name nor a digest of `also_kept` (manifests) refers to.
 * `out` counts the layers. */
NODISCARD int image_collect(struct image_store *store, const struct digest *also_kept,
                            size_t also_count, struct blob_prune *out, struct errmsg *f);

#endif /* RUNTIME_IMAGE_IMAGE_H */
