/* node/manager/control/copies/last_copies.h - Finds the volumes and images that services need, and
 * whose last copy is on a given node. This is checked when a node is drained, is removed, or leaves
 * the cluster. Pure. */
#ifndef NODE_MANAGER_CONTROL_COPIES_LAST_COPIES_H
#define NODE_MANAGER_CONTROL_COPIES_LAST_COPIES_H

#include "base/errmsg.h"
#include "node/shared/store/store.h"

enum last_copy_kind {
    LAST_COPY_OF_VOLUME,
    LAST_COPY_OF_IMAGE,
    LAST_COPY_OF_TAG, /* the tag is only on a drained node, but its image has another copy */
};

struct last_copy {
    enum last_copy_kind kind;
    /* The name of a volume, the mount path of an anonymous volume, or a container image as the
     * service's spec names it. */
    const char *name;
    const char *service; /* a service that needs the volume or image */
    bool is_being_copied;
    struct errmsg text; /* names the copy, and says what happens next or what a user can do */
};

/* The callback of last_copies_find(). `copy` is valid only during the call. */
typedef void (*last_copy_found)(void *ctx, const struct last_copy *copy);

/* Calls the callback for each last copy on the node, volumes first. -ENOMEM */
NODISCARD int last_copies_find(const struct store *s, const struct node *n, last_copy_found on_copy,
                               void *ctx);

/* Fails if node `n` has the last copy of a needed volume or image. Copies on the nodes in
 * `leaving`, which may be NULL, do not count. `action` is the verb for the error message, such as
 * "leave". ERR_IN_USE, -ENOMEM */
NODISCARD int last_copies_check(const struct store *s, const struct node *n,
                                const struct id_list *leaving, const char *action,
                                struct errmsg *why);

#endif /* NODE_MANAGER_CONTROL_COPIES_LAST_COPIES_H */
