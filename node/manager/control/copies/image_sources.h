/* node/manager/control/copies/image_sources.h - Tells from where a node could get an image. Pure.
 *
 * A node asks all other nodes, and then the image's registry (node/worker/peer/images.h). Another node has
 * only the layers for its own architecture. */
#ifndef NODE_MANAGER_CONTROL_COPIES_IMAGE_SOURCES_H
#define NODE_MANAGER_CONTROL_COPIES_IMAGE_SOURCES_H

#include "base/errmsg.h"
#include "node/shared/store/store.h"

/* Whether a registry has answered for the image, which is named as in a spec. One on a loopback address or
 * on a node does not count, because it is lost with a machine. */
bool image_is_in_registry(const struct store *s, const char *image);

/* Whether the node has listed the image with that key, or else is too old for that and runs it. */
bool node_has_image(const struct store *s, const struct node *n, uint64_t key);

/* Whether its daemon answers other nodes. */
bool node_serves_images(const struct node *n);

/* Whether `to` can store the copy that `from` has of the image with that key. */
bool image_suits_node(const struct node *from, const struct node *to, uint64_t key);

struct image_question {
    const char *image;         /* as a spec names it */
    const struct node *lost;   /* NULL: none */
    const struct node *target; /* the node that would run the task */
    /* Whether two nodes still have a link, direct or relayed, after the loss. NULL: all have. */
    bool (*can_reach)(void *ctx, const struct node *from, const struct node *to);
    void *ctx;
};

enum image_standing { IMAGE_AVAILABLE, IMAGE_MISSING, IMAGE_NOT_KNOWN };

struct image_outlook {
    enum image_standing standing;
    bool is_being_copied; /* it is missing, but a node that is up is fetching it */
    struct errmsg why;    /* the cause and, unless it is available, what would settle it */
};

struct image_outlook image_outlook(const struct store *s, const struct image_question *q);

#endif /* NODE_MANAGER_CONTROL_COPIES_IMAGE_SOURCES_H */
