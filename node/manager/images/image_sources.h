/* node/manager/images/image_sources.h - Finds where a node could fetch an image. Pure.
 *
 * A node that needs an image first asks all other nodes, and then the image's registry
 * (node/worker/peer/images/images.h). Unlike a registry, a node can supply the layers only for its own
 * architecture. */
#ifndef NODE_MANAGER_IMAGES_IMAGE_SOURCES_H
#define NODE_MANAGER_IMAGES_IMAGE_SOURCES_H

#include "base/errmsg.h"
#include "node/shared/store/store.h"

/* Whether a registry is known to have `image`, a reference from a service's spec. */
bool image_was_pulled(const struct store *s, const char *image);

/* The same, but a registry inside the cluster does not count, because it can be lost with a node. That covers a loopback address, a
 * node's name or address, a floating address, and a service of this cluster. */
bool image_is_in_registry(const struct store *s, const char *image);
/* The same, and no service pulls it with a login, which may expire at any time. */
bool image_can_be_pulled(const struct store *s, const char *image);

/* Whether the node has an image whose image_key() is `key`. A node may not have listed its images,
 * because it is still starting or runs an old Shoal. It is then assumed to have the images of its
 * running tasks. */
bool node_has_image(const struct store *s, const struct node *n, uint64_t key);

/* Whether other nodes can fetch images from this node's daemon. */
bool node_serves_images(const struct node *n);

/* Whether node `to` could use the image `key` after fetching it from node `from`. It could if the
 * two nodes have the same architecture, or if `from` reports that the image is independent of the
 * architecture. This does not check that `from` has the image. */
bool image_suits_node(const struct node *from, const struct node *to, uint64_t key);

struct image_question {
    const char *image;         /* the image reference, as written in a service's spec */
    const struct node *lost;   /* the node that is assumed to be lost, or NULL */
    const struct node *target; /* the node that would run the task */
    /* Whether two nodes still have a link, direct or relayed, after the loss. If NULL, all nodes
     * count as linked. */
    bool (*can_reach)(void *ctx, const struct node *from, const struct node *to);
    void *ctx;
};

enum image_standing { IMAGE_AVAILABLE, IMAGE_MISSING, IMAGE_NOT_KNOWN };

struct image_outlook {
    enum image_standing standing;
    bool is_being_copied; /* the image is missing, but a node that is up is fetching it */
    /* The reason for `standing`. Includes a remedy, except for IMAGE_AVAILABLE. */
    struct errmsg why;
};

struct image_outlook image_outlook(const struct store *s, const struct image_question *q);

#endif /* NODE_MANAGER_IMAGES_IMAGE_SOURCES_H */
