/* mirror/protocol/queue.h - Declares a replica's buffers (buffers.c), and the queue in
 * which they wait for the disk (queue.c).
 *
 * A "load" is a buffer into which a range of the disk image is read. After the read, the buffer
 * stays up to date until it is released, because later writes to the range are copied into it too.
 * If the disk cannot read a sector, the buffer has a tombstone in its place: a pattern that stands
 * for a lost sector (see checksums.c). */
#ifndef MIRROR_PROTOCOL_QUEUE_H
#define MIRROR_PROTOCOL_QUEUE_H

#include "mirror/protocol/replica.h"

/* Buffers come from four separate pools. If there were only one, writes could, for example, take
 * all the memory and block reads for ever.
 *
 * The "backlog" is the queue of writes and messages that have yet to be applied; see backlog.c. */
enum pool_name {
    /* Holds the data of queued writes and messages until that data is on the disk. */
    POOL_WRITES,
    /* Holds data that must be read from the disk image before a queued write or message can be
     * applied. */
    POOL_BACKLOG,
    POOL_READS,      /* the application's reads */
    POOL_BACKGROUND, /* comparisons, repairs, and other background work */
    POOL_COUNT
};

/* A disk request, with the replica's bookkeeping for it. */
struct operation {
    struct disk_request request;
    struct list link; /* in the queue's `running` */
    mono_ns began_at;
    bool is_running;
};

struct buffer {
    struct operation operation;
    struct list link; /* in the queue's `unfinished` or `loaded` */
    enum pool_name pool;
    uint8_t *data;
    size_t sectors; /* the size of `data`, in sectors */

    enum {
        BUFFER_IDLE,
        BUFFER_FETCHES_CHECKSUMS,
        BUFFER_READS,
        BUFFER_WRITES,
        BUFFER_LOADED
    } state;
    uint64_t offset; /* in the disk image */
    size_t len;
    size_t blockers; /* how many earlier, conflicting buffers must finish first */
    /* Before a write starts, the data that it overwrites must be durable in the undo log, which
     * keeps old data for rewinds. This field identifies the sync of that log to wait for, or is 0
     * if there is none; see point_log_hold(). */
    uint64_t hold;
    bool is_before_sync;     /* the pending sync covers this write */
    bool is_hole;            /* the write frees its space (thin.c) */
    bool has_failed;         /* a part of the read has failed */
    bool measures_unwritten; /* as in struct disk_request */
    bool is_released;        /* free the buffer as soon as the disk has finished with it */
};

struct pool {
    size_t sectors;
    uint8_t *is_used; /* a byte for each sector */
    /* An array of `sectors` elements. buffers[i] describes the buffer that starts at sector i of
     * `data`, if there is one. */
    struct buffer *buffers;
    uint8_t *data;
};

struct queue {
    struct pool pools[POOL_COUNT];
    struct slice memory; /* the memory of all pools together */
    size_t buffer_count;
    bool has_used_memory;
    mono_ns release_at;

    struct list unfinished; /* reads and writes, in the order in which they were asked for */
    struct list loaded;
    struct list running; /* operations, oldest first */
    struct operation sync, points_syncs[2];
    bool is_sync_waiting;
    /* True if all completed writes are durable, or will be once the running sync ends. */
    bool is_image_synced;
    size_t writes_before_sync;

    size_t unwritten; /* bytes of the unfinished writes */
    /* The limit on `unwritten`. Once it is reached, new writes must wait to enter this queue. */
    size_t window;
    mono_ns narrowed_at;

    /* Counts the completed disk requests that helped a flush to advance; see brings_flush_nearer().
     * Counting pauses while any request is hung, which means that it has run for REQUEST_NS or
     * longer. */
    uint64_t progress;
    bool has_ended_any;
    mono_ns ended_at; /* when an operation was last seen to end */
};

/* --- buffers.c */

size_t buffers_memory_len(const struct replica_config *cfg);
void buffers_init(struct replica *r, uint8_t *memory); /* `memory` must be zeroed */
void buffers_step(struct replica *r);

bool pool_has_room(const struct replica *r, enum pool_name pool, size_t len);
struct buffer *buffer_new(struct replica *r, enum pool_name pool, size_t len); /* NULL: no room */
/* Returns the buffer to its pool. The buffer's members and data stay readable until the next
 * buffer_new() or buffers_step(). */
void buffer_free(struct replica *r, struct buffer *b);
/* Merges `next` into `b` if the memory of `next` starts where the memory of `b` ends. Returns
 * whether the buffers were merged. */
bool buffer_absorb(struct replica *r, struct buffer *b, const struct buffer *next);

/* --- queue.c */

void queue_begin(struct replica *r);
void queue_step(struct replica *r);
void queue_submit(struct replica *r, struct operation *o);
bool queue_takes_writes(const struct replica *r);
bool queue_has_hole(const struct replica *r, uint64_t offset, size_t len); /* that is unfinished */
bool queue_hangs(const struct replica *r, mono_ns patience);

/* Reads a range of the disk image asynchronously into `*load`, and returns whether the data has
 * arrived. Start with `*load` set to NULL, and call again until the result is true. If the pool is
 * full, a later call starts the read. */
bool load_range(struct replica *r, enum pool_name pool, struct buffer **load, uint64_t offset,
                size_t len);
/* Returns whether the range's checksums can be read without blocking. If not, starts to load them
 * into the cache; `*load` tracks that request until a call returns true. */
bool load_checksums(struct replica *r, enum pool_name pool, struct buffer **load, uint64_t offset,
                    size_t len);
/* The same for `*len` bytes, but it always asks the disk. When it returns true, `*len` is how many
 * of those bytes, from `offset` on, the disk has never stored. */
bool load_unwritten(struct replica *r, enum pool_name pool, struct buffer **load, uint64_t offset,
                    size_t *len);
void load_release(struct replica *r,
                  struct buffer **load); /* `*load` may be NULL, and becomes NULL */

/* Queues a write of `b` at `offset`, and takes ownership of `b`. `len` must be the size of the
 * whole buffer. The write runs after all earlier reads and writes of that range. */
void queue_write(struct replica *r, struct buffer *b, uint64_t offset, size_t len);
/* Makes all earlier writes durable, and then calls replica_synced(). Only one sync may be
 * pending. */
void queue_sync(struct replica *r, bool with_checksums);

#endif /* MIRROR_PROTOCOL_QUEUE_H */
