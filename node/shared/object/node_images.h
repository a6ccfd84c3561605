/* node/shared/object/node_images.h - Declares two lists: the images that a node has, and the
 * images that the leader tells it to keep. See docs/formats/dispatch.md. Pure.
 *
 * An image is identified by keys, which are hashes of its digests and names. Hashes keep a
 * node's report short. They also hide names: a worker learns only the names of images that it
 * must fetch. */
#ifndef NODE_SHARED_OBJECT_NODE_IMAGES_H
#define NODE_SHARED_OBJECT_NODE_IMAGES_H

#include "base/fields/fields.h"

/* The most images that a node can report, or be told to keep. */
#define NODE_IMAGES_MAX       1024
#define NODE_IMAGE_KEYS_MAX   32
#define NODE_IMAGE_BASES_MAX  8
#define IMAGE_FAILURES_MAX    16
#define IMAGE_FAILURE_LEN_MAX 256
#define REGISTRY_KEYS_MAX     4096
#define KEPT_IMAGE_LEN_MAX    1024

/* Returns the hash that identifies an image. For "NAME@DIGEST", only the digest is hashed. For a
 * name without a digest, the full name is hashed. For an image ID, the ID is hashed. */
uint64_t image_key(const char *image);
/* Returns the hash of the image's repository and tag, ignoring any digest. Returns 0 if `image` is
 * an ID, is invalid, or has a digest but no tag. */
uint64_t image_tag_key(const char *image);
/* Returns the hash of "REGISTRY/REPOSITORY@DIGEST". If `image` has no digest, returns the hash of
 * "REGISTRY/REPOSITORY:TAG". */
uint64_t image_registry_key(const char *image);

bool image_keys_have(const struct u64_list *keys, uint64_t key);
/* Appends `key` unless the list already has it.  -ENOMEM */
NODISCARD int image_keys_add(struct u64_list *keys, uint64_t key);

/* --- What a node reports */

#define NODE_IMAGE_FIELDS(X, S)                                                                \
    X(S, 1, LIST_U64, COUNT(NODE_IMAGE_KEYS_MAX), keys, NULL, OPTIONAL)                        \
    X(S, 2, U64, ANY, size, NULL, OPTIONAL) /* on the disk */                                  \
    /* The image is not tied to a CPU architecture, so it suits every node. */                 \
    X(S, 3, BOOL, ANY, is_portable, NULL, OPTIONAL)                                            \
    /* For an image built from a Dockerfile, this lists the base (FROM) images that did not */ \
    /* come from a registry. Each entry has the form NAME:TAG@DIGEST. */                       \
    X(S, 4, LIST_STR, COUNT_LEN(NODE_IMAGE_BASES_MAX, KEPT_IMAGE_LEN_MAX), bases, NULL, OPTIONAL)
FIELDS_STRUCT(node_image, NODE_IMAGE_FIELDS);

/* A node's failure to fetch an image that the leader told it to keep. The node keeps retrying. */
#define IMAGE_FAILURE_FIELDS(X, S)         \
    X(S, 1, U64, ANY, key, NULL, OPTIONAL) \
    X(S, 2, STR, LEN(IMAGE_FAILURE_LEN_MAX), message, NULL, OPTIONAL)
FIELDS_STRUCT(image_failure, IMAGE_FAILURE_FIELDS);

#define IMAGE_LISTING_LIST(E)                                         \
    /* The node has not reported its images. */                       \
    E(IMAGES_UNLISTED, 0, "unlisted")                                 \
    /* The node has just started; its previous list remains valid. */ \
    E(IMAGES_PENDING, 1, "pending")                                   \
    E(IMAGES_PARTIAL, 2, "partial")                                   \
    E(IMAGES_COMPLETE, 3, "complete")
FIELDS_ENUM(image_listing, IMAGE_LISTING_LIST);

#define NODE_IMAGES_FIELDS(X, S)                                                          \
    X(S, 1, ENUM, image_listing, listing, NULL, OPTIONAL)                                 \
    X(S, 2, LIST, OF(node_image, NODE_IMAGES_MAX), list, NULL, OPTIONAL)                  \
    /* Lists the container images that the node has pulled, or has recently found in a */ \
    /* registry. Each entry is a hash from image_registry_key(). */                       \
    X(S, 3, LIST_U64, COUNT(REGISTRY_KEYS_MAX), in_registry, NULL, OPTIONAL)              \
    X(S, 4, LIST, OF(image_failure, IMAGE_FAILURES_MAX), failures, NULL, OPTIONAL)
FIELDS_STRUCT(node_images, NODE_IMAGES_FIELDS);

static inline bool node_images_are_listed(const struct node_images *all)
{
    return all->listing >= IMAGES_PARTIAL;
}

/* Both return a pointer into `all`, or NULL if the key is not found. */
const struct node_image *node_image_find(const struct node_images *all, uint64_t key);
const struct image_failure *image_failure_find(const struct node_images *all, uint64_t key);

/* --- What the leader decides */

#define KEPT_USE_LIST(E)                                                                  \
    E(KEPT_USE_UNKNOWN, 0, "unknown") /* a stored record does not say */                  \
    E(KEPT_USE_CURRENT, 1, "current") /* the present spec of a service needs the image */ \
    E(KEPT_USE_FORMER, 2, "former")   /* only earlier revisions do */
FIELDS_ENUM(kept_use, KEPT_USE_LIST);

#define KEPT_IMAGE_FIELDS(X, S)                                                                  \
    X(S, 1, STR, LEN(1, KEPT_IMAGE_LEN_MAX), reference, NULL, REQUIRED)                          \
    /* If true, the node also applies the tag in `reference` to this image, unless the tag is */ \
    /* already in use on the node. The leader sets this for a tag found on a drained node, so */ \
    /* that the tag is not lost if the drained node is removed from the cluster. */              \
    X(S, 2, BOOL, ANY, takes_tag, NULL, OPTIONAL)                                                \
    /* For a base (FROM) image, this is the image_key() of the image built on top of it. */      \
    X(S, 3, U64, ANY, base_of, NULL, OPTIONAL)                                                   \
    X(S, 4, ENUM, kept_use, use, NULL, OPTIONAL)
FIELDS_STRUCT(kept_image, KEPT_IMAGE_FIELDS);

/* Borrows; NULL: none. */
const struct kept_image *kept_image_find(const struct kept_image_list *all, const char *reference);

#endif /* NODE_SHARED_OBJECT_NODE_IMAGES_H */
