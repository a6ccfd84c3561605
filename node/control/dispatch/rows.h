/* node/control/dispatch/rows.h - The assignment of one node, row by row. Pure.
 *
 * Rows as in dispatch.h: the cluster's keys, the other nodes, the networks of its tasks and the
 * ingress networks, each with all endpoints and services, and its tasks, each after the secrets and
 * configs that it refers to. */
#ifndef NODE_CONTROL_DISPATCH_ROWS_H
#define NODE_CONTROL_DISPATCH_ROWS_H

#include "base/collections/omap.h"
#include "node/object/dispatch.h"
#include "node/store/store.h"

#define DISPATCHER_KEY_MAX 96 /* of a row's key, with its end */

/* Sets of ids are omaps whose values are not used. This is the id of an entry. */
struct id id_at(const struct omap_node *entry);

/* All is borrowed. */
struct derivation {
    const struct store *store;
    const struct omap *unreachable; /* by gossip: their endpoints are ready only for themselves */
    const struct id *node;
    const struct id *leader;     /* for dispatcher_member_rows() */
    const struct omap *networks; /* from dispatcher_networks() */
    void *ctx;
    /* Borrows `row`, whose key is set, for the call. A row may come more than once. NULL: a row
     * could not be derived for lack of memory. */
    void (*on_row)(void *ctx, const struct assigned *row);
    /* All rows whose key begins with `prefix` have come: any other such row is gone. */
    void (*on_complete)(void *ctx, const char *prefix);
};

/* Ids of objects that were created, changed or removed. */
struct derivation_changes {
    const struct omap *nodes; /* also those that became reachable or unreachable */
    const struct omap
        *attached; /* tasks, and nodes with containers, that are or were on a network */
    const struct omap *own_tasks; /* of this node */
};

/* Adds the ids of the networks that `node` is on.  -ENOMEM */
NODISCARD int dispatcher_networks(const struct store *s, const struct id *node,
                                  struct omap *networks);

/* The endpoints of all tasks, by network, so that a node's rows do not cost a pass over all tasks. It
 * borrows from the store until a task on a network changes.  -ENOMEM */
struct endpoint_index {
    struct indexed_endpoint *items; /* never NULL once it is built */
    size_t count;
};
NODISCARD int endpoint_index_build(const struct store *s, struct endpoint_index *out);
void endpoint_index_deinit(struct endpoint_index *index);

/* Whether a change of a service changes rows. NULL: it did not or does not exist. */
bool dispatcher_service_differs(const struct service *before, const struct service *after);

/* Derives the rows about `n` that are the same for all nodes: the peer and its gateways. Uses neither
 * `node` nor `networks` nor on_complete. */
void dispatcher_member_rows(const struct derivation *d, const struct node *n);

/* Derives every other row. */
void dispatcher_rows(const struct derivation *d, const struct endpoint_index *endpoints);

/* Derives the rows that these changes concern. Nothing else may have changed, including the node's
 * networks. */
void dispatcher_changed_rows(const struct derivation *d, const struct derivation_changes *changes);

#endif /* NODE_CONTROL_DISPATCH_ROWS_H */
