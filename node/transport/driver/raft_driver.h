/* node/transport/driver/raft_driver.h - Runs one Raft member on libuv: core, log on disk, timers.
 *
 *     raft_driver_open(&cfg, &d)     recovers the log, applies what is committed, starts
 *     raft_driver_receive(d, ..)     a message of a peer
 *     raft_driver_propose(d, ..)     leader only; done when it is applied here or has failed
 *     raft_driver_stop(d, ..)        hands leadership over first, then flushes
 *
 * Inputs are queued; a pump in uv_prepare steps the core, so that everything that arrives during
 * one flush is the next batch. Messages wait for the write that they depend on. Flushes run on a
 * thread. If a write fails, on_failed is called and the program must stop, because the contents of
 * the disk are unknown then.
 *
 * Callbacks run on the loop's thread and never inside a call of this header. Not thread-safe. */
#ifndef NODE_TRANSPORT_DRIVER_RAFT_DRIVER_H
#define NODE_TRANSPORT_DRIVER_RAFT_DRIVER_H

#include <uv.h>

#include "base/buf.h"
#include "base/errmsg.h"
#include "base/id.h"
#include "raft/raft.h"

#define RAFT_DRIVER_KEY_LEN       32
#define RAFT_DRIVER_PROPOSALS_MAX 65536 /* waiting for their outcome; beyond it ERR_FULL */

struct raft_driver;

/* The outcome of a proposal, read or change.
 *   0                    entry `index` is applied here (a read: all entries up to `index`)
 *   ERR_UNKNOWN_OUTCOME  leadership was lost or the driver stopped while the request was under way, and
 *                        no entry applied within a second (or four round trips) shows its outcome;
 *                        it may still be applied
 *   others               nothing happened: ERR_NOT_LEADER, ERR_UNAVAILABLE, ERR_FULL, ERR_TOO_LARGE,
 *                        ERR_CONFLICT, ERR_NOT_FOUND
 * `apply_result` is what on_apply returned for the entry. */
typedef void (*raft_driver_done)(void *owner, int err, raft_index index, int apply_result);

/* Where the bytes of a snapshot come from and go to: the state machine's. */
struct raft_driver_machine {
    void *ctx;

    /* One committed entry, ascending. Its result goes to the proposer on this node. A negative
     * return of -ENOMEM stops the node; anything else is just the entry's outcome. Entries that are
     * not data (no-ops, configurations, sessions) come with empty `data`: count them only. */
    int (*on_apply)(void *ctx, raft_index index, raft_term term, struct slice data);
    /* After the last on_apply of a batch. */
    void (*on_applied)(void *ctx, raft_index index);

    /* The whole state at the applied index, appended to `out` (bounded by its limit). */
    int (*save)(void *ctx, struct buf *out);
    /* Replaces the whole state by a received or recovered one that was applied up to `index`. */
    int (*restore)(void *ctx, raft_index index, struct slice snapshot);
};

struct raft_driver_config {
    uv_loop_t *loop;
    const char *dir;                  /* of the log and the snapshots; created if missing */
    uint8_t key[RAFT_DRIVER_KEY_LEN]; /* the node's data key; copied, wiped */
    struct id cluster;                /* messages of another cluster are refused */
    raft_node_id id;                  /* of this node; random, never reused */

    /* Starts a new cluster with this configuration. NULL: continue an old one, or wait until the
     * leader adds this node. Ignored when the log is not empty. */
    const struct raft_conf *bootstrap;

    /* The node has used this id before: an empty log is an error, as it may have voted. An `applied`
     * above 0 means the same, except with `bootstrap`: then the new log begins after it. */
    bool needs_log;
    bool force_new_cluster;                    /* disaster recovery: raft_start */
    raft_index applied;                        /* what the state machine already has, durably */
    mono_ns election_timeout_ns, heartbeat_ns; /* 0 = the core's defaults */
    uint64_t snapshot_entries;                 /* compaction; 0 = the core's default */

    struct raft_driver_machine machine;
    void *ctx; /* of the functions below */
    /* Losing a message is allowed. Borrows `bytes` for the call. */
    void (*send)(void *ctx, raft_node_id to, struct slice bytes);
    /* Asked each second; 0 = unknown. May be NULL. */
    mono_ns (*round_trip)(void *ctx, raft_node_id to);
    void (*on_role)(void *ctx, const struct raft_status *status); /* role, term or leader changed */
    void (*on_conf)(void *ctx, const struct raft_conf *conf);     /* members changed */
    void (*on_refused)(void *ctx, enum raft_refusal why); /* removed, or a foreign cluster */
    /* A member's disk was put back to an older copy: this one's, or on the leader another's. It is
     * brought up to date. May be NULL. */
    void (*on_loss)(void *ctx, const struct raft_loss *loss);
    void (*on_failed)(void *ctx, int err, const char *why); /* the disk: stop the program */
};

/* Opens the log (blocks for its recovery), restores the newest snapshot if the machine is
 * behind it, and starts. Copies `cfg`. On failure `why` has a sentence.
 *   ERR_CORRUPT, ERR_WRONG_CLUSTER (the directory is another cluster's), -ENOMEM, errno */
NODISCARD int raft_driver_open(const struct raft_driver_config *cfg, struct raft_driver **out,
                               struct errmsg *why);

/* A message of the transport; malformed ones are counted. ERR_MALFORMED: drop the peer's link. */
NODISCARD int raft_driver_receive(struct raft_driver *d, raft_node_id from, struct slice bytes);

/* Copies `data`. `done` exactly once, later. */
void raft_driver_propose(struct raft_driver *d, struct slice data, raft_driver_done done,
                         void *owner);
/* Linearizable read on any member: done once all that was acknowledged before is applied here. */
void raft_driver_read(struct raft_driver *d, raft_driver_done done, void *owner);
/* Leader only; see raft_event.change. */
void raft_driver_change(struct raft_driver *d, const struct raft_conf_op *ops, size_t count,
                        raft_driver_done done, void *owner);
void raft_driver_transfer(struct raft_driver *d, raft_node_id to); /* 0 = the best one */
/* The host will stop soon, so a member that does not lead accepts no leadership any more. */
void raft_driver_retire(struct raft_driver *d);

/* The machine's copy on disk has everything up to `index`: the log may go that far. */
void raft_driver_durable(struct raft_driver *d, raft_index index);
/* A snapshot of the machine costs about as much to send as this many entries. */
void raft_driver_set_snapshot_cost(struct raft_driver *d, uint64_t entries);

void raft_driver_status(const struct raft_driver *d, struct raft_status *out);
const struct raft_conf *raft_driver_conf(const struct raft_driver *d);
/* Leader only: whether that member answered within one election timeout. */
bool raft_driver_is_active(const struct raft_driver *d, raft_node_id member);
/* The same, and it has accepted entries from this leader: a new one takes all members for active. */
bool raft_driver_is_following(const struct raft_driver *d, raft_node_id member);

/* Graceful: hands leadership over and waits for the outcome of what is open, at most a second for
 * both, or four round trips; ends what is left, flushes, frees. */
void raft_driver_stop(struct raft_driver *d, void (*on_stopped)(void *ctx), void *ctx);

#endif /* NODE_TRANSPORT_DRIVER_RAFT_DRIVER_H */
