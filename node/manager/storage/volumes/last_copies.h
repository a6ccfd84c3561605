/* node/manager/storage/volumes/last_copies.h - Finds the volumes and images that services need, and
 * whose last copy is on a given node. This is checked when a node is drained, is removed, or leaves
 * the cluster. A node that leaves hands them over first. Pure. */
#ifndef NODE_MANAGER_STORAGE_VOLUMES_LAST_COPIES_H
#define NODE_MANAGER_STORAGE_VOLUMES_LAST_COPIES_H

#include "base/errmsg.h"
#include "node/manager/storage/requests.h"
#include "node/shared/store/store.h"

struct needed_image;

enum last_copy_kind {
    LAST_COPY_OF_VOLUME,
    LAST_COPY_OF_IMAGE,
    LAST_COPY_OF_TAG, /* only a drained or leaving node has the tag; the image has a copy */
};

struct last_copy {
    enum last_copy_kind kind;
    /* The name of a volume, or a container image as the
     * service's spec names it. */
    const char *name;
    const char *service;              /* a service that needs the volume or image */
    const struct volume *volume;      /* NULL for an image */
    const struct needed_image *image; /* NULL for a volume */
    bool is_being_copied;
    struct errmsg text; /* names the copy, and says what happens next or what a user can do */
};

/* The callback of last_copies_find(). `copy` is valid only during the call. */
typedef void (*last_copy_found)(void *ctx, const struct last_copy *copy);

/* Calls the callback for each last copy on the node, volumes first. -ENOMEM */
NODISCARD int last_copies_find(const struct store *s, const struct node *n, last_copy_found on_copy,
                               void *ctx);

/* A worker's wish to leave the cluster. Each list may be NULL. */
struct leave_wish {
    const struct node *node;
    wall_ns since;
    const struct id_list *permitted; /* nodes that may leave: their copies do not count */
    const struct id_list *asking; /* those, and the nodes that wait to leave: they get no volume */
    const struct id_list *silent; /* nodes that the leader has not heard after `since` */
};

#define LEAVE_MUST_WAIT 1

/* Begins the moves that take the last copies off the node. Only the moves are stored, so a refusal
 * leaves nothing to undo, and any leader can answer the next call. Returns 0 if the node may leave.
 *   LEAVE_MUST_WAIT  commit the plan, and call again later
 *   ERR_IN_USE       a copy cannot be handed over; drop the plan
 *   -ENOMEM */
struct plan;
NODISCARD int last_copies_hand_over(struct plan *p, const struct leave_wish *wish,
                                    struct errmsg *why);

#endif /* NODE_MANAGER_STORAGE_VOLUMES_LAST_COPIES_H */
