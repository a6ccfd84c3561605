/* node/manager/dispatcher/shared.h - Keeps the rows that are in the assignments of many nodes, so
 * that they are derived and encoded only once. Pure.
 *
 * A topic is the peers, or one network with its endpoints and services. Its rows are kept in the
 * order of their last change, removed ones as `gone`. So what a node has of a topic is a position in
 * it. Rows about the node itself are left out for it: it gets its own view of them (rows.h).
 *
 * Many nodes read the same rows. Within a pass they share chunks of them, down to the queues of their
 * links, so a row is not copied for each node.
 *
 * Every manager keeps these rows, and notes the log entry of each change. A new leader finds a
 * node's position by the version that the node holds. */
#ifndef NODE_MANAGER_DISPATCHER_SHARED_H
#define NODE_MANAGER_DISPATCHER_SHARED_H

#include "base/collections/list.h"
#include "base/collections/omap.h"
#include "node/manager/dispatcher/frames.h"
#include "node/shared/store/store.h"

#define SHARED_GONE_MIN 4096 /* removals that are remembered at least */

struct shared_rows {
    struct id leader;        /* may be none */
    struct omap unreachable; /* node ids, by gossip */

    struct omap by_key;  /* -> struct shared_row *, owned */
    struct omap topics;  /* network id, or none for the peers -> struct topic *, owned */
    struct omap sources; /* node or service id -> struct list * of its rows, owned */
    struct list gone;    /* the oldest first */
    size_t gone_count;
    uint64_t serial;  /* of the last change */
    uint64_t horizon; /* removals up to this serial are forgotten */

    struct omap due_sources, due_tasks; /* ids whose rows may have changed */
    struct omap due_ports; /* due services whose tasks' rows depend on the change too */
    bool are_services_due, is_all_due;
    bool is_updating;      /* the last update has left some */
    uint64_t current_at;   /* the entry at which none was left last; 0: never */
    bool has_late_readers; /* set by the owner: twice as many removals are remembered */
    uint64_t scan;
    struct errmsg refusal; /* of the last row that could not be encoded */
};

struct shared_position {
    uint64_t serial; /* the reader has all changes up to this one ... */
    uint64_t floor;  /* ... and none of the rows that were removed up to this one */
    bool is_leaving; /* it is told that every row is gone */
};

void shared_init(struct shared_rows *s);
void shared_deinit(struct shared_rows *s);

/* --- What has changed */

void shared_changed(struct shared_rows *s, const struct store_change *c);
void shared_reset(struct shared_rows *s); /* anything */
void shared_set_leader(struct shared_rows *s, const struct id *node);
void shared_set_reachable(struct shared_rows *s, const struct id *node, bool is_reachable);
void shared_set_all_reachable(struct shared_rows *s);

bool shared_is_current(const struct shared_rows *s);

/* Derives rows until it is current, or `*budget`, which counts them, is used up.  -ENOMEM: try again */
NODISCARD int shared_update(struct shared_rows *s, const struct store *store, size_t *budget);

/* --- Reading, while it is current */

/* Of a reader that has no row of the topic. */
struct shared_position shared_start(const struct shared_rows *s);

/* Of a reader that has the rows as of that entry. It is a guess, which shared_sum() must confirm: the
 * reader's leader may have heard other things by gossip, or had another log. */
struct shared_position shared_position_at(const struct shared_rows *s, const struct id *topic,
                                          uint64_t version);

void shared_set_leaving(struct shared_position *at, bool is_leaving);

/* The reader lacks a removal that is forgotten: only a complete assignment helps. */
bool shared_is_lost(const struct shared_rows *s, const struct shared_position *at);

/* Adds what the frames' node lacks, and advances `at`. False: they were full before the end.
 * `excerpts`, at first an empty map, keeps chunks for the next readers. The caller frees it with
 * shared_free_excerpts() before the next update. */
bool shared_read(const struct shared_rows *s, const struct id *topic, struct shared_position *at,
                 struct omap *excerpts, struct frames *out);
void shared_free_excerpts(struct omap *excerpts);

/* Of assigned_hash() of the rows that `node` has of a topic when it has read to the end. */
uint64_t shared_sum(const struct shared_rows *s, const struct id *topic, const struct id *node);

#endif /* NODE_MANAGER_DISPATCHER_SHARED_H */
