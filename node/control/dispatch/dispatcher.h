/* node/control/dispatch/dispatcher.h - Keeps the assignment of every connected node up to date.
 *
 * It derives the rows of each connected node from the store (rows.h), remembers what it
 * sent and sends only differences. A node that reconnects to the same leader at the version that it
 * was last sent gets the difference; any other gets everything (base 0). After changes of tasks and
 * nodes only their rows are derived again; after other changes, which are rare, all rows.
 *
 * Pure, like control.h. Runs on the leader only. */
#ifndef NODE_CONTROL_DISPATCH_DISPATCHER_H
#define NODE_CONTROL_DISPATCH_DISPATCHER_H

#include "node/control/control.h"

struct dispatcher;

struct dispatcher_message {
    struct id node;
    struct dispatch frame; /* owned by the output */
};

struct dispatcher_output {
    struct dispatcher_message *items;
    size_t count;
};

NODISCARD int dispatcher_new(struct dispatcher **out); /* -ENOMEM */
void dispatcher_free(struct dispatcher *d);

/* The node that it runs on, which it lists as a manager even after a demotion. Before the first turn. */
void dispatcher_set_node(struct dispatcher *d, const struct id *node);

/* A node's agent sent HELLO; it is connected until dispatcher_gone.
 *   ERR_FULL (16384 nodes are known), -ENOMEM */
NODISCARD int dispatcher_hello(struct dispatcher *d, const struct id *node, const struct hello *h);
void dispatcher_gone(struct dispatcher *d, const struct id *node);
void dispatcher_clear(struct dispatcher *d); /* no longer leader */
bool dispatcher_is_connected(const struct dispatcher *d, const struct id *node);
/* The connected nodes in id order, from the first after `after`; NULL starts, NULL ends. */
const struct id *dispatcher_next(const struct dispatcher *d, const struct id *after);

void dispatcher_changed(struct dispatcher *d, const struct store_changes *changes);
void dispatcher_reset(struct dispatcher *d);
/* Unreachable nodes get no traffic, even before the store has them as DOWN. */
void dispatcher_reachable(struct dispatcher *d, const struct id *node, enum control_hearing what);

/* The node reported that its routing is at that version of its assignment. True: with this it has
 * caught up. */
bool dispatcher_confirmed(struct dispatcher *d, const struct id *node, uint64_t version);
/* Every ready node routes by the store as of this entry, or later. Nodes that never confirm do not
 * count. A ready node that is not connected may be arbitrarily far behind: 0. */
uint64_t dispatcher_routed(const struct dispatcher *d, const struct store *s);
uint64_t dispatcher_routed_by(const struct dispatcher *d, const struct id *node); /* by that one */

/* Whether a turn has work to do. */
bool dispatcher_is_due(const struct dispatcher *d);

/* The frames to send now. A turn is short, because Raft's heartbeats wait for it: of the nodes that need
 * all their rows, some may be left for the next one. The caller frees with dispatcher_output_deinit.  -ENOMEM: try again */
NODISCARD int dispatcher_turn(struct dispatcher *d, const struct store *s,
                              struct dispatcher_output *out);
void dispatcher_output_deinit(struct dispatcher_output *out);

#endif /* NODE_CONTROL_DISPATCH_DISPATCHER_H */
