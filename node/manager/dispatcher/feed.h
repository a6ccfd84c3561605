/* node/manager/dispatcher/feed.h - Remembers what one node has been sent of its assignment, and
 * decides what it is sent next. This record is the node's feed. Pure.
 *
 * Of the node's own rows (rows.h) a feed remembers the hashes, of the shared ones (shared.h) a position
 * in each topic. The frames of one version have its networks first, then shared rows, then the other own
 * rows: a task starts when the names that it may ask for are there. They may take several passes. */
#ifndef NODE_MANAGER_DISPATCHER_FEED_H
#define NODE_MANAGER_DISPATCHER_FEED_H

#include "node/manager/dispatcher/needs.h"
#include "node/manager/dispatcher/shared.h"

struct feed {
    /* The dispatcher maintains these */
    struct list active; /* in the dispatcher's list `active`, or in no list */
    size_t queued;      /* bytes that wait for the node, at most */
    bool is_ready;      /* the node's state in the store */

    struct id node;
    bool connected;
    uint64_t session; /* of its last HELLO */

    struct omap sent;      /* key of an own row -> struct sent_row *, owned */
    struct omap networks;  /* ids of those that it is on */
    struct omap positions; /* topic -> struct shared_position *, owned */
    uint64_t version;      /* that it has after the last complete frames; 0: none, or unknown */
    uint64_t serial;       /* of the shared rows, then */
    uint64_t derived;      /* the last entry that changed nothing else for it */
    uint64_t scan;

    struct omap changed_tasks; /* ids of its own, since then */
    struct needs needs;        /* of its tasks, ... */
    bool is_counted;           /* ... if no change of them was missed */
    bool needs_all;            /* any own row may differ from what was sent */
    bool needs_topics;         /* it may have joined or left a network */

    /* Of the version that is being sent */
    uint64_t parts;
    bool is_resuming; /* it holds `version`, perhaps from another leader; no positions yet */
    bool needs_sum;   /* its positions were guessed */
    bool changes_routing;

    /* Versions of its routing: of the last frame that asked for it, and as the node has reported it */
    uint64_t asked, confirmed;
};

struct feed_pass {
    const struct store *store;
    const struct shared_rows *shared; /* current */
    struct dispatcher_output *out;
    struct buf frame; /* for frames.h; growing one for each frame would cost more than its rows */
    struct omap excerpts; /* for shared_read() */
    size_t rows, bytes;   /* feeds add what they have derived and written */
};

void feed_init(struct feed *f, const struct id *node);
void feed_deinit(struct feed *f);

void feed_hello(struct feed *f, const struct hello *h);
void feed_forget(struct feed *f); /* it gets a complete assignment next */

void feed_changed(struct feed *f); /* any of its own rows may have */
/* NULL: the task was not, or is no longer, on this node. */
void feed_task_changed(struct feed *f, const struct task *before, const struct task *after);
bool feed_is_due(const struct feed *f, const struct shared_rows *shared);

/* Writes frames with about `room` bytes of shared rows at most; it stays due if there are more.
 *   -ENOMEM: call feed_forget() */
NODISCARD int feed_serve(struct feed *f, struct feed_pass *pass, size_t room);

#endif /* NODE_MANAGER_DISPATCHER_FEED_H */
