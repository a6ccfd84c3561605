/* node/worker/mirror/protocol/replica.h - Keeps one of the two copies of a mirrored volume: as the holder,
 * which takes the writes, or as the mirror, which receives them. Pure.
 *
 * The driver reports events, and calls replica_step() after each batch of them. No call of `replica_io`
 * may call back. The rules and their reasons: docs/decisions/mirrors.md. */
#ifndef NODE_WORKER_MIRROR_PROTOCOL_REPLICA_H
#define NODE_WORKER_MIRROR_PROTOCOL_REPLICA_H

#include "node/shared/object/volume_mirror.h"
#include "node/worker/mirror/points/log.h"
#include "node/worker/mirror/protocol/disk_request.h"

#define REPLICA_PROTOCOL     4  /* the highest version; 0.13.1 speaks version 1 */
#define REPLICA_HEAD_LEN     17 /* of a message */
#define REPLICA_DATA_LEN_MAX (60 * KIB)
#define REPLICA_SALT_LEN     16
#define REPLICA_HELLO_LEN    (8 + REPLICA_SALT_LEN)
#define REPLICA_CHECKSUM_LEN 4
#define REPLICA_TICK_NS      (250 * NS_PER_MS) /* the longest time between two steps */

/* What a copy keeps on disk beside its image, its checksums and its bitmaps. A program that knows only the
 * first two tags drops the others before it changes the image, and with them all trust in the checksums. */
#define REPLICA_STATE_FIELDS(X, S)                                                              \
    X(S, 1, STRUCT, mirror_set, set, NULL, OPTIONAL)                                            \
    X(S, 2, BOOL, ANY, is_partial, NULL, OPTIONAL)                                              \
    X(S, 3, U64, ANY, generation, NULL, OPTIONAL) /* these five: generation.c */                \
    X(S, 4, U64, ANY, shared_generation, NULL, OPTIONAL)                                        \
    X(S, 5, U64, ANY, peer_generation, NULL, OPTIONAL)                                          \
    X(S, 6, BOOL, ANY, is_behind, NULL, OPTIONAL)                                               \
    X(S, 7, BOOL, ANY, went_back, NULL, OPTIONAL)                                               \
    X(S, 8, U64, ANY, summed_extents, NULL, OPTIONAL)    /* the first so many have checksums */ \
    X(S, 9, STRUCT, mirror_scrub, scrub, NULL, OPTIONAL) /* the full comparison that runs */    \
    X(S, 10, STRUCT, mirror_losses, losses, NULL, OPTIONAL)
FIELDS_STRUCT(replica_state, REPLICA_STATE_FIELDS);

#define REPLICA_ALL_SUMMED UINT64_MAX

/* Those that return int return 0 or a negative errno. All borrow. */
struct replica_io {
    void (*submit)(void *ctx, struct disk_request *request); /* until replica_end_request() */
    /* The checksums are an array with an entry for each sector. They are read and written through a cache. */
    bool (*has_cached_checksums)(void *ctx, uint64_t offset, size_t len); /* a range of the image */
    int (*read_checksums)(void *ctx, uint64_t offset, uint8_t *out, size_t len);
    int (*write_checksums)(void *ctx, uint64_t offset, struct slice checksums);
    /* The next four functions wait for the disk, so they are used only for a change of role or
     * connection, and after damage. They run after all saves that were submitted. A crash leaves
     * the state, and each byte, either old or new. */
    int (*save_checksums)(void *ctx); /* all that were written */
    int (*save_state)(void *ctx, const struct replica_state *state);
    int (*save_bits)(void *ctx, enum replica_bitmap which, size_t offset, struct slice bits);
    void (*keep)(void *ctx, uint64_t offset, struct slice data); /* may be right, and is replaced */

    void (*send)(void *ctx, const uint8_t head[REPLICA_HEAD_LEN], struct slice data);
    bool (*can_send)(void *ctx); /* there is room for one more write of the largest size */
    void (*disconnect)(void *ctx);
    void (*detach)(void *ctx);       /* the flushes that wait have failed, and the mount is over */
    wall_ns (*wall_time)(void *ctx); /* needed only with points */
    /* Lets the driver reclaim unused memory, any part of which may then read as zeros. May be
     * NULL. */
    void (*release)(void *ctx, struct slice memory);
};

struct replica_config {
    const struct replica_io *io;
    void *ctx;
    uint8_t key[MIRROR_KEY_LEN];
    size_t sector_len;    /* the unit of reads, writes and checksums; a multiple of 4 */
    size_t block_sectors; /* the unit of comparison; at most 64, and REPLICA_DATA_LEN_MAX bytes */
    size_t extent_blocks; /* the unit of the bitmaps; at most 64 */
    size_t sync_every;    /* bytes; at most twice as many are written and not on disk */
    /* The maximum length of one read or write, and of the data of a message. */
    size_t write_len_max;
    size_t queue_depth; /* how many writes or messages can wait for the disk */
    /* The size in bytes of each of three pools: for waiting writes, for the content that they
     * replace, and for reads. It must be at least an extent, and at least 4 * `write_len_max`. */
    size_t queue_len;
    bool joins_syncs;      /* a sync for a single write is replaced by making that write durable */
    bool has_no_checksums; /* the disk has no room for checksums, so `io` discards them */
    /* Borrowed; may be NULL. A block must not cross a multiple of POINT_RECORD_SECTORS sectors. */
    struct point_log *points;
    struct replica_state state;
    /* As saved. Borrowed until the end; their length limits the size of the volume. */
    uint8_t *bitmaps[BITMAP_COUNT];
    size_t bitmap_len;
};

struct replica;

NODISCARD int replica_new(const struct replica_config *cfg, struct replica **out); /* -ENOMEM */
/* Accepts NULL. The disk must have finished with all requests. */
void replica_free(struct replica *r);

/* Applies a command from the managers. An in-sync list is ignored if it is not newer, or does not
 * have this copy's key. */
void replica_command(struct replica *r, const struct mirror_command *command);
void replica_end_request(struct replica *r, struct disk_request *request, int err);
mono_ns replica_step(struct replica *r, mono_ns now); /* returns the time of the next step */
bool replica_needs_step(const struct replica *r);     /* a read since that step has made work */
struct mirror_status replica_status(const struct replica *r);

/* Asks the holder to take a marked point at the time `at`, by this machine's wall clock. Replaces
 * the request of an earlier call. */
void replica_mark_point(struct replica *r, wall_ns at);

/* For programs that read the image by themselves. A sector's checksum is its hash xor that of zeros. */
uint32_t replica_hash(struct slice sector);
bool replica_is_tombstone(uint64_t offset, struct slice sector);

/* The machine shuts down. A mirror tells its holder to continue alone, and its process should run on while
 * the status says `is_connected`. A holder no longer insists on two copies. */
void replica_depart(struct replica *r);

/* Before the process exits: the next steps put the checksums on disk, so that the next process can trust them.
 * Ask whether that is done after each step. */
void replica_close(struct replica *r);
bool replica_is_closed(const struct replica *r);

/* --- The volume, while the status says `is_serving`. Ranges are whole sectors. Errors are -EIO. */

/* Writes are numbered from 1, and take effect in that order, in later steps. */
bool replica_can_write(const struct replica *r);
/* Copies the data. Returns the write's number, or 0 for an error. */
NODISCARD uint64_t replica_write(struct replica *r, uint64_t offset, struct slice data);
void replica_flush(struct replica *r);              /* flushes all writes so far */
uint64_t replica_accepted(const struct replica *r); /* the last write, unless it has failed */
uint64_t replica_applied(const struct replica *r);  /* the last write that a read sees */
uint64_t replica_flushed(const struct replica *r);  /* the last write that is safe */

/* A read in progress. The caller sets `offset` and `len`, and zeroes the other members. */
struct replica_read {
    uint64_t offset;
    size_t len;
    struct buffer *load;
    uint64_t repairs;
};

/* -EAGAIN: the disk or the mirror has yet to supply the data. Repeat the call after each step, until it gives another
 * result or the read is cancelled. `*out` is valid until the next call to the replica. */
NODISCARD int replica_read(struct replica *r, struct replica_read *read, struct slice *out);
void replica_cancel_read(struct replica *r, struct replica_read *read);

/* --- The connection: ordered, and to the copy that has the key of replica_peer(). Whoever dials, the holder greets.
 * `protocol` is the highest version that both copies speak. */

const struct mirror_copy *replica_peer(const struct replica *r);
bool replica_is_holder(const struct replica *r);
bool replica_wants_to_dial(const struct replica *r); /* as the holder */
bool replica_misses_holder(const struct replica *r);

/* Begins a connection as the holder. `salt` is random. */
void replica_greet(struct replica *r, unsigned protocol, const uint8_t salt[REPLICA_SALT_LEN],
                   uint8_t out_hello[REPLICA_HELLO_LEN]);

/* Decides on a connection that came in. True: it has replaced the present one, and the next step begins
 * to use it. Else send it the message in `out_refusal`, and close it. */
bool replica_accept(struct replica *r, unsigned protocol, const uint8_t hello[REPLICA_HELLO_LEN],
                    uint8_t out_refusal[REPLICA_HEAD_LEN]);

bool replica_can_receive(const struct replica *r);
void replica_receive(struct replica *r, struct slice message); /* a bad one ends the connection */
void replica_disconnect(struct replica *r);

#endif /* NODE_WORKER_MIRROR_PROTOCOL_REPLICA_H */
