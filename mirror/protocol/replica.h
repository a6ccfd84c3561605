/* mirror/protocol/replica.h - Keeps one of the two copies of a mirrored volume: as the holder,
 * which takes the writes, or as the mirror, which receives them. Pure.
 *
 * The driver reports events, and calls replica_step() after each batch of them. No call of `replica_io`
 * may call back. The rules and their reasons: docs/decisions/mirrors.md. */
#ifndef MIRROR_PROTOCOL_REPLICA_H
#define MIRROR_PROTOCOL_REPLICA_H

#include "mirror/points/log.h"
#include "mirror/protocol/disk_request.h"
#include "mirror/state/set.h"

/* The newest protocol version that this release supports. */
#define REPLICA_PROTOCOL     5
#define REPLICA_HEAD_LEN     17 /* the length of a message's header */
#define REPLICA_DATA_LEN_MAX (60 * KIB)
#define REPLICA_SALT_LEN     16
#define REPLICA_HELLO_LEN    (8 + REPLICA_SALT_LEN)
#define REPLICA_CHECKSUM_LEN 4
#define REPLICA_TICK_NS      (250 * NS_PER_MS) /* the longest time between two steps */

/* The state that a replica keeps on disk, besides the volume's disk image, checksums and bitmaps.
 *
 * This state also guards against stale checksums after a downgrade. An old release writes to the
 * disk image without updating the checksums. But it first rewrites this state, and drops all fields
 * except 1 and 2. After the next upgrade, the count of extents with checksums (field 8) therefore
 * reads as 0, and no checksum is trusted. */
#define REPLICA_STATE_FIELDS(X, S)                                                      \
    X(S, 1, STRUCT, mirror_set, set, NULL, OPTIONAL)                                    \
    X(S, 2, BOOL, ANY, is_partial, NULL, OPTIONAL)                                      \
    /* Fields 3 to 7 detect and record that a copy has outdated data (generation.c). */ \
    X(S, 3, U64, ANY, generation, NULL, OPTIONAL)                                       \
    X(S, 4, U64, ANY, shared_generation, NULL, OPTIONAL)                                \
    X(S, 5, U64, ANY, peer_generation, NULL, OPTIONAL)                                  \
    X(S, 6, BOOL, ANY, is_behind, NULL, OPTIONAL)                                       \
    X(S, 7, BOOL, ANY, went_back, NULL, OPTIONAL)                                       \
    /* How many extents (regions) at the disk image's start have checksums. */          \
    X(S, 8, U64, ANY, summed_extents, NULL, OPTIONAL)                                   \
    /* The progress of the running full comparison of the two copies. */                \
    X(S, 9, STRUCT, mirror_scrub, scrub, NULL, OPTIONAL)                                \
    X(S, 10, STRUCT, mirror_losses, losses, NULL, OPTIONAL)
FIELDS_STRUCT(replica_state, REPLICA_STATE_FIELDS);

#define REPLICA_ALL_SUMMED UINT64_MAX

/* A replica's connections. Only a holder has the second, and only while its mirror is being replaced. */
enum replica_link { LINK_PEER, LINK_SPARE, LINK_COUNT };

/* The I/O callbacks of a replica. They are provided by the driver (the code that runs the replica).
 * Those that return int return 0 or a negative errno. No callback takes ownership of its
 * arguments. */
struct replica_io {
    /* Starts an asynchronous disk request. The implementation may use `request` until it reports
     * the result with replica_end_request(). */
    void (*submit)(void *ctx, struct disk_request *request);
    /* Each sector has one checksum. The next three callbacks access the checksums through a
     * cache. */

    /* Returns whether the checksums for this byte range of the disk image can be read without
     * blocking. */
    bool (*has_cached_checksums)(void *ctx, uint64_t offset, size_t len);
    int (*read_checksums)(void *ctx, uint64_t offset, uint8_t *out, size_t len);
    int (*write_checksums)(void *ctx, uint64_t offset, struct slice checksums);
    /* The next four callbacks block until the disk has finished. So they are for rare events, such
     * as a change of the replica's role or connection, or the discovery of damaged data.
     *
     * `save_state` and `save_bits` first wait for any asynchronous saves that `submit` has started.
     * `save_state` is atomic. The other three callbacks are not: a crash can leave a mixture of old
     * and new bytes. */
    int (*save_checksums)(void *ctx); /* makes all written checksums durable */
    int (*save_state)(void *ctx, const struct replica_state *state);
    int (*save_bits)(void *ctx, enum replica_bitmap which, size_t offset, struct slice bits);
    /* Sets aside data that is about to be overwritten on the mirror, in case it was the only
     * correct version.
     *   - The mirror calls it for a block that differs from the holder's, if no checksum shows
     *     which version is correct.
     *   - The holder calls it for a sector that it fetched from the mirror for a repair, but cannot
     *     use because the sector may be outdated. The sector then counts as lost, and will be
     *     replaced with a "data lost" pattern on the mirror. */
    void (*keep)(void *ctx, uint64_t offset, struct slice data);

    void (*send)(void *ctx, enum replica_link link, const uint8_t head[REPLICA_HEAD_LEN],
                 struct slice data);
    /* Whether the send buffer has room for a write of the largest size. */
    bool (*can_send)(void *ctx, enum replica_link link);
    void (*disconnect)(void *ctx, enum replica_link link);
    void (*detach)(void *ctx); /* fails all pending flushes, and stops serving the mounted volume */
    wall_ns (*wall_time)(void *ctx); /* needed only with points */
    /* Tells the driver that `memory` is unused and may be reclaimed. Afterwards, any part of it may
     * read as zeros. This callback may be NULL. */
    void (*release)(void *ctx, struct slice memory);
    /* The spare has become the mirror: each connection goes on under the other's name. */
    void (*exchange_links)(void *ctx);
};

struct replica_config {
    const struct replica_io *io;
    void *ctx;
    uint8_t key[MIRROR_KEY_LEN];
    size_t sector_len;    /* the unit of reads, writes and checksums; a multiple of 4 */
    size_t block_sectors; /* the unit of comparison; at most 64, and REPLICA_DATA_LEN_MAX bytes */
    size_t extent_blocks; /* the unit of the bitmaps; at most 64 */
    /* The number of bytes written between two forced flushes. If a forced flush is due while the
     * previous one is still running, writers must wait. This limits the unsynced data to about
     * twice `sync_every`. */
    size_t sync_every;
    /* The maximum length of one read or write, and of the data of a message. */
    size_t write_len_max;
    size_t queue_depth; /* how many writes or messages can wait for the disk */
    /* The size in bytes of each of the buffer pools POOL_WRITES, POOL_BACKLOG and POOL_READS (see
     * queue.h). It must be at least the length of an extent, and at least 4 * `write_len_max`. */
    size_t queue_len;
    /* Whether to submit a single write and the sync after it as one synchronous write. */
    bool joins_syncs;
    /* True if the disk has no room for checksums. The I/O callbacks then discard them. */
    bool has_no_checksums;
    /* The undo log, which keeps past states of the volume. It is borrowed, and may be NULL. If
     * there is a log, `block_sectors` must divide POINT_RECORD_SECTORS evenly. */
    struct point_log *points;
    struct replica_state state;
    /* The bitmaps as read from disk, borrowed for the replica's lifetime. Each has one bit per
     * extent, so their length limits the size of the volume. */
    uint8_t *bitmaps[BITMAP_COUNT];
    size_t bitmap_len;
    /* NULL, unless the image is thin (thin.c). Then it is one more such bitmap, with at least the extents
     * that have a checksum other than 0. */
    uint8_t *used;
};

struct replica;

NODISCARD int replica_new(const struct replica_config *cfg, struct replica **out); /* -ENOMEM */
/* Frees the replica. None of its disk requests may still be running. `r` may be NULL. */
void replica_free(struct replica *r);

/* Applies a command from the managers. `command->set` assigns the roles of holder and mirror. That
 * assignment is ignored unless it is newer than the saved one and gives this copy a role. */
void replica_command(struct replica *r, const struct mirror_command *command);
void replica_end_request(struct replica *r, struct disk_request *request, int err);
mono_ns replica_step(struct replica *r, mono_ns now); /* returns the time of the next step */
/* Returns whether replica_step() must run again, because a replica_read() since the last step has
 * left work for it. */
bool replica_needs_step(const struct replica *r);
struct mirror_status replica_status(const struct replica *r);

/* Schedules an extra rewind point for a job such as a backup (POINT_FOR_JOB). The holder saves the
 * rewind point when this machine's wall clock reaches `at`. A later call replaces the request. */
void replica_mark_point(struct replica *r, wall_ns at);

/* These two functions let a program verify sectors that it reads directly from the disk image. A
 * sector's checksum is replica_hash(sector) ^ replica_hash(a sector of zeros). A tombstone is the
 * byte pattern that Shoal stores in a sector whose data was lost. */
uint32_t replica_hash(struct slice sector);
bool replica_is_tombstone(uint64_t offset, struct slice sector);

/* Tells the replica that its machine is shutting down.
 *   - A mirror tells the holder to continue alone, unless they use protocol version 1. The caller
 *     must keep the mirror running until replica_status() shows no connection.
 *   - A holder may now flush without a missing mirror, even if the user requires two copies of each
 *     write. Waiting for the mirror could hang the shutdown. */
void replica_depart(struct replica *r);

/* Prepares for exit: stops serving, disconnects, and starts to save the checksums, so that they can
 * be trusted after a restart. Keep calling replica_step() until replica_is_closed() returns
 * true. */
void replica_close(struct replica *r);
bool replica_is_closed(const struct replica *r);

/* --- I/O on the volume, allowed while the status has `is_serving`. Ranges must be whole sectors.
 * All errors are -EIO. */

/* Returns whether there is room to queue a write. */
bool replica_can_write(const struct replica *r);
/* Copies `data` and queues the write. Returns the write's sequence number, which counts from 1, or
 * 0 on error. Later calls of replica_step() apply the queued writes in order. */
NODISCARD uint64_t replica_write(struct replica *r, uint64_t offset, struct slice data);
/* Does the same with zeros for a first part of the range, and frees its space in thin images. Returns the length
 * of that part, or 0 on error. A part that was never written needs no write. */
NODISCARD uint64_t replica_discard(struct replica *r, uint64_t offset, uint64_t len);
void replica_flush(struct replica *r); /* flushes all writes so far */
/* A write passes three stages: it is accepted into the queue, applied (visible to reads), and
 * flushed. Each function returns the sequence number of the last write to complete that stage. */
uint64_t replica_accepted(const struct replica *r);
uint64_t replica_applied(const struct replica *r);
uint64_t replica_flushed(const struct replica *r);

/* A read in progress. The caller sets `offset` and `len`, and zeroes the other members. */
struct replica_read {
    uint64_t offset;
    size_t len;
    struct buffer *load;
    uint64_t repairs;
};

/* Reads a range of the volume into `*out`. The data stays valid until the next call of any function
 * on this replica. Returns -EAGAIN if the data has not yet arrived from the disk or the mirror. In
 * that case, try again after each replica_step(), or call replica_cancel_read(). */
NODISCARD int replica_read(struct replica *r, struct replica_read *read, struct slice *out);
void replica_cancel_read(struct replica *r, struct replica_read *read);

/* --- The connection. The driver must deliver messages in order, and check that the other end has
 * the key of replica_peer(). The holder sends the hello, whichever copy has dialled. `protocol` is
 * the highest version that both copies support. */

const struct mirror_copy *replica_peer(const struct replica *r, enum replica_link link);
bool replica_is_holder(const struct replica *r);
/* Returns whether this copy is the holder and should connect to its peer now. */
bool replica_wants_to_dial(const struct replica *r, enum replica_link link);
bool replica_misses_holder(const struct replica *r);
/* Returns whether this copy is the holder, and has no connection to a copy that the managers may promote. */
bool replica_is_cut_off(const struct replica *r);

/* Begins a connection on the holder, and puts the first message to send into `out_hello`. `salt`
 * must be random: it is the key for the hashes that are used to compare the two copies. */
void replica_greet(struct replica *r, enum replica_link link, unsigned protocol,
                   const uint8_t salt[REPLICA_SALT_LEN], uint8_t out_hello[REPLICA_HELLO_LEN]);

/* Handles the first message that the holder sends on a new connection (`hello`). Returns true if
 * the connection is accepted; it replaces any existing connection from the next replica_step() on.
 * If the result is false, the caller must send `out_refusal` on the new connection and close it. */
bool replica_accept(struct replica *r, unsigned protocol, const uint8_t hello[REPLICA_HELLO_LEN],
                    uint8_t out_refusal[REPLICA_HEAD_LEN]);

bool replica_can_receive(const struct replica *r);
/* Handles a message from the peer. An invalid message closes the connection. */
void replica_receive(struct replica *r, enum replica_link link, struct slice message);
void replica_disconnect(struct replica *r, enum replica_link link);

#endif /* MIRROR_PROTOCOL_REPLICA_H */
