/* raft/wal.h - Keeps the Raft log on disk, as a state machine without I/O.
 *
 * A segmented write-ahead log. It turns the write operations of the core (hard state, entries,
 * truncation, reset, compaction) into encrypted records, records into disk jobs, and the files of a
 * crashed or damaged disk back into the state that the last acknowledged write described. It opens
 * no file itself: the host takes jobs with wal_take_job() and reports their results with
 * wal_job_done(); only recovery reads, through a disk_reader.
 *
 * The host:
 *     wal_open(&cfg, &reader, &w, &recovery)  recover; the result is the core's raft_start
 *     on start and after every call below, for each queue that is idle:
 *         if (wal_take_job(w, queue, &job))   run it, then wal_job_done(w, queue, status)
 *     wal_is_settled(w)                       start the core only when true: what recovery read may
 *                                             have been in a cache, and is on stable storage then
 *     wal_append(w, out.writes, ..)           at any time; all writes that arrive while a flush
 *                                             runs become the next flush: group commit
 *     wal_durable(w)                          the last write on stable storage: feed PERSISTED
 *     wal_witness(w)                          when the log has been idle for a while, and on stop
 * Send a message that waits for write n only when wal_durable() >= n.
 *
 * Two queues, each with at most one job in flight: WAL_QUEUE_LOG appends and flushes,
 * WAL_QUEUE_SPARE makes the next segments (files of zeros, written ahead, so that a flush changes
 * no metadata), recycles old ones and keeps the manifest. A commit waits only for the first. A new
 * log has room once the spare queue has made its first segment.
 *
 * Full disk: wal_room() counts only segments that exist. When they are used up, wal_append()
 * refuses entries with ERR_FULL and changes nothing. A reserve still takes hard state, truncations
 * and compactions, so that the node can vote and free space. wal_retry_space() tries again to make
 * a spare.
 *
 * Damage. Records are encrypted (XChaCha20-Poly1305) with their position and their predecessor as
 * associated data, so torn, misplaced, stale and damaged blocks are all found. What cannot be
 * decrypted is one of two things:
 *   - a torn tail: the flush that the crash interrupted. It was never reported as durable. It is
 *     cut, and torn_bytes has its length for the node's log file;
 *   - damage: a later record or the manifest proves that it was durable, or every sector of it was
 *     written and it still cannot be decrypted. recovery.entries ends before it, and
 *     recovery.acknowledged is the last entry that this node may have acknowledged. The core votes
 *     as if it still had that entry, and the leader sends the missing ones ([PAR] 3.4). A pending
 *     repair survives restarts.
 * If only the payload of a record is lost, its header still has the indexes, term and vote. If the
 * whole tail is lost, acknowledged.index is UINT64_MAX: the log is then incomplete until it holds
 * an entry of a later term.
 *
 * Failures. After a failed write or flush the contents of the disk are unknown: every later call
 * returns that error, and the host must stop the node.
 *
 * Format: docs/formats/wal.md. Sources: [PAR] Alagappan et al., "Protocol-Aware Recovery for
 * Consensus-Based Storage", FAST 2018. Not thread-safe. */
#ifndef RAFT_WAL_H
#define RAFT_WAL_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "raft/disk.h"
#include "raft/raft.h"

#define WAL_KEY_BYTES          32
#define WAL_CLUSTER_BYTES      16
#define WAL_NONCE_PREFIX_BYTES 16
#define WAL_SEGMENT_BYTES_MIN  (UINT32_C(16) << 10)
#define WAL_SEGMENT_BYTES_MAX  (UINT32_C(1) << 30)
#define WAL_ENTRY_OVERHEAD     32u        /* bytes of an entry on disk in addition to its data */
#define WAL_VOTE_UNKNOWN       UINT64_MAX /* recovered: voted in this term, the candidate is lost */

struct wal;

struct wal_config {
    uint8_t cluster[WAL_CLUSTER_BYTES]; /* authenticated with every record */
    raft_node_id node;                  /* likewise; not 0 */
    uint8_t key[WAL_KEY_BYTES];         /* the node's data key; the log derives its own from it */

    /* Fresh random bytes for every wal_open(): a prefix used twice repeats nonces. */
    uint8_t nonce_prefix[WAL_NONCE_PREFIX_BYTES];

    uint32_t segment_bytes; /* of one file; a multiple of 4096 within the limits above */
    uint32_t spare_count;   /* segments made ahead; 1 to 8 */

    /* Data of one entry. Together with RAFT_CONF_LEN_MAX and 1024 it must fit into a segment. */
    uint32_t entry_bytes_max;

    size_t staged_bytes_max; /* bytes waiting for a flush; above it entries are ERR_FULL */
};

/* Segments of 16 MiB, 3 spares, entries of RAFT_ENTRY_LEN_MAX, 32 MiB staged; identity and key are
 * left zero. */
void wal_config_defaults(struct wal_config *cfg);

/* What the disk held. Owned by the caller: wal_recovery_deinit(). */
struct wal_recovery {
    /* The directory was never written to. A node that was a member before must not start with it:
     * its log and its votes are lost. */
    bool is_new;
    struct raft_hard_state hard_state;
    struct raft_base base;
    struct raft_entry *entries; /* contiguous from base.last.index + 1 */
    size_t entry_count;
    struct raft_entry_id acknowledged; /* {0, 0}: nothing is missing. Else see "Damage" above */
    uint64_t torn_bytes;               /* cut from the tail: written, never acknowledged */
    uint32_t damaged_places;           /* also those without entries of the current log */
    char detail[160];                  /* the first of them and its cause; "" = none */
    void *memory;                      /* what entries and conf point into */
};

void wal_recovery_deinit(struct wal_recovery *r); /* accepts all zero */

/* Recovers the log. `reader` is borrowed for the call. Copies `cfg`.
 *   ERR_INVALID         cfg breaks a rule stated at its field
 *   ERR_WRONG_CLUSTER   the manifest names another cluster or node
 *   ERR_UNAUTHENTICATED nothing can be decrypted: another key, or everything is corrupt
 *   -EIO ..             listing failed; an unreadable sector is damage and not an error
 *   -ENOMEM */
NODISCARD int wal_open(const struct wal_config *cfg, const struct disk_reader *reader,
                       struct wal **out, struct wal_recovery *out_recovery);

void wal_free(struct wal *w); /* accepts NULL; every job must have been reported */

/* Stages the writes of one step of the core for the next flush; copies what it needs. On error
 * nothing has changed.
 *   ERR_FULL        no room: wal_room()
 *   ERR_TOO_LARGE   an entry is above entry_bytes_max
 *   -ENOMEM
 *   other           the log has failed: wal_error() */
NODISCARD int wal_append(struct wal *w, const struct raft_write_op *ops, size_t count);

/* Bytes of entries, each counted as its data and WAL_ENTRY_OVERHEAD, that wal_append() accepts now.
 * Check it before feeding a proposal or an append message to the core, whose writes cannot be
 * refused. Never more than staged_bytes_max leaves. Entries that the core adds itself (a new
 * leader's first entry, configurations) may use half of the reserve. */
size_t wal_room(const struct wal *w);

enum wal_queue { WAL_QUEUE_LOG, WAL_QUEUE_SPARE, WAL_QUEUE_COUNT };

/* The next job of an idle queue; false when there is none or the queue is busy. The job is valid
 * until it is reported. */
bool wal_take_job(struct wal *w, enum wal_queue queue, struct disk_job *out);

/* Reports the queue's job: 0, or the error of the operation that failed. */
void wal_job_done(struct wal *w, enum wal_queue queue, int status);

bool wal_is_settled(const struct wal *w); /* true once the log queue's first job is done */

raft_write wal_durable(const struct wal *w); /* 0 = nothing appended since wal_open() is durable */

/* 0, or the error after which nothing is known of the disk: stop the node. */
int wal_error(const struct wal *w);

/* Writes into the manifest how far the log is durable. With it recovery can distinguish a loss of
 * the last records from a torn tail even if no later record proves it. Not needed during steady
 * writes. Does nothing if the manifest is up to date. Also frees the memory of a burst. */
void wal_witness(struct wal *w);

/* Call it when the disk may have space again: tries once more to make spares. */
void wal_retry_space(struct wal *w);

struct wal_stats {
    uint64_t flushes, records, entries;
    uint64_t bytes;    /* handed to the log queue, headers and padding included */
    uint64_t segments; /* files that hold records */
    uint64_t spares;   /* files of zeros, ready */
    bool is_starved;   /* the last attempt to make a spare found no space */
};

void wal_stats(const struct wal *w, struct wal_stats *out);

#endif /* RAFT_WAL_H */
