/* node/manager/dispatcher/rows.h - Derives the rows of the nodes' assignments (dispatch.h) from the
 * objects in the store. Pure.
 *
 * A node's own rows are the cluster's keys, the networks of its tasks and the ingress networks, the
 * endpoints on this node, and its tasks, each after the secrets and configs that it refers to. It
 * shares with other nodes the peers, and the endpoints and services of those networks. */
#ifndef NODE_MANAGER_DISPATCHER_ROWS_H
#define NODE_MANAGER_DISPATCHER_ROWS_H

#include "base/collections/omap.h"
#include "node/shared/object/dispatch.h"
#include "node/shared/store/store.h"

#define DISPATCHER_KEY_MAX        96 /* of a row's key, with its end */
#define DISPATCHER_NETWORK_PREFIX "network/"

/* All is borrowed. */
struct derivation {
    const struct store *store;
    const struct omap *unreachable; /* by gossip: their endpoints are ready only for themselves */
    const struct id *node;          /* that gets them; none for shared rows */
    const struct id *leader;        /* for shared rows */
    const struct omap *networks;    /* for own rows: from needs_networks() */
    void *ctx;
    /* Borrows `row`, whose key is set, for the call. A row may come more than once. NULL: a row
     * could not be derived for lack of memory. */
    void (*on_row)(void *ctx, const struct assigned *row);
    /* All rows whose key begins with `prefix` have come: any other such row is gone. */
    void (*on_complete)(void *ctx, const char *prefix);
};

/* Names the rows of the networks, secrets and configs that the node gets for this task, if they exist. */
void dispatcher_each_need(const struct task *t, void (*on_key)(void *ctx, struct slice key),
                          void *ctx);

/* Whether a change of a service changes rows. NULL: it did not or does not exist. */
bool dispatcher_service_differs(const struct service *before, const struct service *after);

/* --- Shared rows. These never pass NULL, and do not call on_complete. */

/* The peer and all endpoints on it. Returns the number of its tasks. */
size_t dispatcher_shared_rows_of_node(const struct derivation *d, const struct node *n);
void dispatcher_shared_rows_of_task(const struct derivation *d, const struct task *t);
void dispatcher_shared_rows_of_service(const struct derivation *d, const struct service *s);

/* --- Own rows */

void dispatcher_rows(const struct derivation *d);
void dispatcher_network_rows(const struct derivation *d); /* only "network/" */

/* Offers the rows that a change of these tasks of the node may affect. `needs` has the keys that have gained their
 * first or lost their last task (needs.h). If it has a network, call dispatcher_network_rows() before.
 * Nothing else may have changed. */
void dispatcher_changed_rows(const struct derivation *d, const struct omap *tasks,
                             const struct omap *needs);

#endif /* NODE_MANAGER_DISPATCHER_ROWS_H */
