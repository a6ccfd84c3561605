/* node/manager/dispatcher/dispatcher.h - Keeps the assignment of every connected node up to date: the
 * rows that tell it which tasks to run, and what they need.
 *
 * It derives rows from the store (rows.h), keeps those that many nodes get once (shared.h), remembers
 * what each node has (feed.h) and sends only differences. A node continues from the version that it
 * holds, also from another leader's: docs/formats/dispatch.md.
 *
 * Pure, like control.h. Every manager passes it the store's changes. The leader runs passes; the others
 * call dispatcher_follow(). */
#ifndef NODE_MANAGER_DISPATCHER_DISPATCHER_H
#define NODE_MANAGER_DISPATCHER_DISPATCHER_H

#include "base/rope.h"
#include "node/manager/control.h"

#define DISPATCHER_QUEUE_LEN_MAX (2 * MIB) /* a node with so much queued is sent no more */

struct dispatcher;

struct dispatcher_message {
    struct id node;
    uint64_t version;  /* that the node has after it; 0: more frames follow */
    bool confirm;      /* it asks the node to */
    struct rope frame; /* an encoded ASSIGN; owned by the output */
};

struct dispatcher_output {
    struct dispatcher_message *items;
    size_t count, cap;
    bool has_joins;        /* they tell of a new worker */
    struct errmsg refusal; /* a row that is left out because it cannot be encoded; "": none */
};

/* Bytes of frames that have not left for the node yet. */
typedef size_t (*dispatcher_queued)(void *ctx, const struct id *node);

NODISCARD int dispatcher_new(struct dispatcher **out); /* -ENOMEM */
void dispatcher_free(struct dispatcher *d);

/* Without it, frames count as gone once a pass has returned them. */
void dispatcher_set_queues(struct dispatcher *d, dispatcher_queued queued, void *ctx);

/* The leader is listed as a manager even after a demotion. */
void dispatcher_set_leader(struct dispatcher *d, const struct id *node);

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
uint64_t dispatcher_routed(struct dispatcher *d, const struct store *s);
uint64_t dispatcher_routed_by(const struct dispatcher *d, const struct id *node); /* by that one */
/* Nothing is left to send, and every ready node routes by the last change. Later entries may have changed
 * nothing: those of Raft's membership, and refused plans. */
bool dispatcher_is_settled(struct dispatcher *d, const struct store *s);

/* Returns a sum that lets tests detect assignments in transit. Each node's assignment has a rising
 * version number. This function adds up the last version sent to each connected node. Tests compare
 * the result with the sum of the versions received. */
uint64_t dispatcher_versions_sent(const struct dispatcher *d);

/* Whether a pass has work to do now, and whether it will have when queues have become shorter. */
bool dispatcher_is_due(const struct dispatcher *d);
bool dispatcher_awaits_queues(const struct dispatcher *d);
/* False: it would tell only of workers that are joining. */
bool dispatcher_is_pressing(const struct dispatcher *d);

/* The part of a pass that sends nothing, as short as a pass. 1: there is more to do.  -ENOMEM */
NODISCARD int dispatcher_follow(struct dispatcher *d, const struct store *s);

/* The frames to send now. A pass is short, because Raft's heartbeats wait for it, and what waits in all
 * queues is limited: the rest is left for later passes. The caller frees with dispatcher_output_deinit.
 *   -ENOMEM: try again */
NODISCARD int dispatcher_pass(struct dispatcher *d, const struct store *s,
                              struct dispatcher_output *out);
/* Between two passes (pace.h): as dispatcher_follow(), but nodes that have neither an assignment nor
 * tasks get their frames. So a join does not wait until all other nodes have heard of the last one. */
NODISCARD int dispatcher_welcome(struct dispatcher *d, const struct store *s,
                                 struct dispatcher_output *out);
void dispatcher_output_deinit(struct dispatcher_output *out);

#endif /* NODE_MANAGER_DISPATCHER_DISPATCHER_H */
