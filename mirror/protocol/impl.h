/* mirror/protocol/impl.h - Declares what the parts of a replica share: its state and the
 * messages. replica.c defines the terms. */
#ifndef MIRROR_PROTOCOL_IMPL_H
#define MIRROR_PROTOCOL_IMPL_H

#include <string.h>

#include "base/previous/mirror_protocols.h"
#include "mirror/points/clock.h"
#include "mirror/points/transfer.h"
#include "mirror/protocol/queue.h"

#define SILENCE_NS (2 * NS_PER_S) /* a peer that is silent for this long is disconnected */
/* The interval between sweeps. Each write sets bits in BITMAP_MARKS and BITMAP_DIRTY for the ranges
 * that it touches, and a sweep clears the bits of idle ranges. A bit is normally cleared by the
 * second sweep after the last write to its range. BITMAP_MARKS is swept only if the mirror has
 * caught up. */
#define SWEEP_NS (30 * NS_PER_S)
/* The pause after each extent when computing checksums or comparing copies, unless the work is
 * urgent. */
#define EXTENT_PAUSE_NS   (40 * NS_PER_MS)
#define IN_USE_NS         (100 * NS_PER_MS)
#define BLOCK_HASH_LEN    16
#define EXTENT_BLOCKS_MAX 64
#define BLANK_RUN_MAX     256 /* the most extents whose checksums one MESSAGE_BLANK looks at */
#define COMPARE_WINDOW    4   /* the maximum number of extents that are compared at once */

/* The messages between the holder and the mirror. The enum values are part of the wire format.
 * `at`, `value` and `data` are the members of struct message.
 *
 * Some messages carry a generation: a counter on each node's disk that rises as the data changes.
 * If the counter ever falls, the disk was rolled back. The "shared generation" is the counter's
 * latest value from a time when the two nodes were connected. See generation.c. */
enum message_kind {
    /* A heartbeat. `at`: the sender's shared generation (a change counter; see generation.c).
     * `value`: a counter that rises while the sender's disk makes progress towards a flush, and so
     * shows that the disk is not hung. */
    MESSAGE_PING = 1,
    /* Refuses a connection. `at`: the latest epoch (a holder's term) that the sender knows.
     * `value`: the highest generation (change counter) that the sender has heard from its peer. */
    MESSAGE_REFUSED = 2,
    /* Carries a piece of the mirror's bitmap of extents that need comparing. `data`: the piece.
     * `at`: its byte offset in the bitmap. */
    MESSAGE_MARKS = 3,
    /* The mirror has sent its last MESSAGE_MARKS. The two numbers are change counters that reveal a
     * rolled-back disk (see generation.c). `at`: the mirror's shared generation. `value`: the
     * newest generation that the mirror has received from the holder. `data`: the name of the last
     * connection's end (parting.c), or nothing. */
    MESSAGE_READY = 4,
    MESSAGE_WRITE = 5, /* write `data` to the disk image at offset `at` */
    /* Asks the mirror to flush. `at`: the flush's sequence number. `value`: 1 if the holder has
     * sent all the data that the mirror lacked. */
    MESSAGE_FLUSH = 6,
    MESSAGE_FLUSHED = 7, /* flush number `at` is on the mirror's disk */
    /* Compare extent `at` with the block hashes in `data`. `value`: 1 if the holder's checksums there were
     * computed after a crash, and so would not show damage. */
    MESSAGE_COMPARE = 8,
    /* Answers COMPARE for extent `at`. `value`: a bit for each block that differs. `data`: an
     * 8-byte mask of the differing blocks that are undamaged on the mirror. */
    MESSAGE_DIFFER = 9,
    /* Since protocol version 2: */

    /* Tells the mirror that its disk was rolled back to an older state. `at`: the highest
     * generation (change counter) that the holder has received from the mirror. */
    MESSAGE_BEHIND = 10,
    /* The mirror is shutting down, and has recorded that it must not be promoted. */
    MESSAGE_LEAVE = 11,
    MESSAGE_FETCH = 12, /* asks the mirror for the block at offset `at` */
    /* Answers FETCH. `at`: the offset. `value`: a bit for each damaged sector. `data`: the
     * block. */
    MESSAGE_BLOCK = 13,
    /* Compares a range of zeros. The holder says that `value` extents, starting at extent `at`, are
     * all zeros. The mirror checks those extents in order, and stops at the first that is not all
     * zeros. It replies with a MESSAGE_BLANK whose `value` says how many extents passed. */
    MESSAGE_BLANK = 14,
    /* Since protocol version 3: */

    /* Announces a rewind point, a saved state of the volume. `at`: the time from which the volume
     * had that state. `value`: the time of the next write, or 0 if there has been none. `data`: the
     * rewind point's epoch and flags. */
    MESSAGE_POINT = 15,
    /* Since protocol version 4:
     *
     * Either node can fetch a missing rewind point from the other with ASK, RECORD, ANSWER and MORE
     * (see past.c). In these four messages, `at` is the ID of the request. */
    MESSAGE_ASK = 16, /* requests a point; `data` is a point_request, and `value` has flags */
    /* Carries sectors of the requested point. `value`: first sector * 256 + sector count. `data`:
     * their content, which is packed if it is shorter, or empty if they are zeros. */
    MESSAGE_RECORD = 17,
    /* Ends or pauses the transfer of a rewind point. `value`: the outcome (enum point_answer).
     * `data`: a description of the rewind point if it was sent in full, and otherwise empty. */
    MESSAGE_ANSWER = 18,
    MESSAGE_MORE = 19, /* asks the peer to continue a paused transfer */
    /* Asks the mirror to verify the files that store its rewind points. In the mirror's answer,
     * `value` counts the damaged files. */
    MESSAGE_CHECK = 20,
    /* Corrects the time of a rewind point after a clock jump. `at`: the point's uncorrected start
     * time. `data`: the epoch (holder's term) in which the point was saved. `value`: the amount by
     * which to shift the time. */
    MESSAGE_REDATE = 21,
    /* Since protocol version 5, in which a MESSAGE_BLANK may also have more than BLANK_RUN_MAX extents: */

    MESSAGE_ZEROS = 22, /* a write of `value` zeros at offset `at`, whose space may be freed */
    /* The sender's point of time `at` and epoch `value` was taken for a deploy. */
    MESSAGE_DEPLOYED = 23,
    MESSAGE_KINDS
};

struct message {
    uint8_t kind;
    uint64_t at, value;
    struct slice data;
};

/* The state of the connection to the other copy. In STAGE_LEFT, the mirror has sent MESSAGE_LEAVE
 * and waits for the holder to close the connection. */
enum stage { STAGE_ALONE, STAGE_GREETED, STAGE_CATCHING_UP, STAGE_CAUGHT_UP, STAGE_LEFT };

/* An extent (a fixed-size range of the volume) that the holder is comparing with the mirror. The
 * sets of blocks below are bit masks, with one bit for each block of the extent. */
struct compared_extent {
    uint64_t extent;
    enum { EXTENT_NEEDS_HASHES, EXTENT_AWAITS_ANSWER, EXTENT_DIFFERS, EXTENT_IS_DONE } state;
    struct buffer *load;
    uint64_t differing; /* blocks that have yet to be sent */
    /* Blocks that differ between the copies, but show no damage on the mirror. For these blocks,
     * the checksums cannot tell which copy has the correct data. */
    uint64_t undecided;
    uint64_t unrepaired; /* blocks whose repair has failed */
    uint64_t sent;       /* blocks that a full comparison has sent */
    /* The sequence number of the flush that follows the blocks in `sent`. It is 0 until all
     * differing blocks have been sent. Only a comparison of the whole volume uses it. */
    uint64_t sent_flush;
};

/* The holder's progress through the extents of `to_compare`. */
struct comparison {
    struct compared_extent window[COMPARE_WINDOW];
    size_t count;
    /* The next extent to consider for `window`, which holds the extents being compared. */
    uint64_t next;
    /* The extent at which the comparison stops. Extents that the volume gains meanwhile start as
     * zeros, and need no comparison. */
    uint64_t end;
    uint64_t remaining; /* the number of extents still to compare */
    uint64_t used_left; /* about how many of those are used */
    uint64_t blank_run; /* the number of extents in the unanswered MESSAGE_BLANK; 0: none */
    struct buffer *checksums_load, *unwritten_load;
    /* The mirror could not confirm that extent `next` is all zeros, so that extent must be compared
     * by hashes. */
    bool is_peer_written;
    bool is_full;
    bool is_freeing; /* this is the first of two passes */
    mono_ns continue_at;
};

/* The state of the transfer of missing rewind points between holder and mirror (see past.c). */
struct past_exchange {
    uint64_t asked; /* the ID of this copy's last request */
    /* The peer has paused the transfer that this copy requested, and waits for MESSAGE_MORE. */
    bool is_paused;
    uint64_t fetched;             /* bytes of records */
    struct point_request request; /* the open one, or that which the following point answers */
    bool next_follows;            /* its messages are still unread */

    uint64_t answered; /* the ID of the peer's last request */
    /* How many more bytes this copy may send before it must pause the transfer. */
    size_t credit;
    size_t plain_len; /* of a portion without doublings */
    bool is_sending, awaits_more;
    bool packs, sends_next; /* as the request allows */
    bool ask_ends_round;    /* no MESSAGE_MORE will */
    struct point_request served;
    unsigned point_count; /* that have been begun for it */
    bool is_relayed;      /* the holder asks for its spare */
    uint64_t relayed_as;  /* for a spare: the ID under which its request is with the mirror, or 0 */
    bool is_displaced;    /* the mirror has taken the only sender from the spare */
    mono_ns granted_at;
    unsigned doublings;  /* of a portion */
    mono_ns plain_round; /* how long the last portion without any took */
    struct point sent;

    enum { CHECK_NONE, CHECK_RUNNING, CHECK_ANSWERED } check;
    uint32_t damaged_at_mirror;
};

/* The state of one connection to the other copy. It is reset on disconnect. */
struct session {
    enum stage stage;
    unsigned protocol;
    uint8_t salt[REPLICA_SALT_LEN];
    bool was_heard; /* a message has arrived since the last replica_step() */
    mono_ns heard_at, ping_at;
    uint64_t write_count; /* of MESSAGE_WRITE: sent by the holder, or applied by the mirror */
    uint64_t heard;       /* the generation in the peer's last ping */
    uint64_t announced;   /* that in this copy's last ping */

    /* Used only by the holder. Flushes are identified by increasing numbers. */
    uint64_t answered;    /* the last flush that the mirror has on disk */
    uint64_t first_whole; /* the first flush after the mirror was sent all its missing data */
    /* A periodic sweep clears the bits of old writes from BITMAP_MARKS. This flush covers all
     * writes made before the last sweep. The next sweep waits until both disks have finished it. */
    uint64_t sweep_flush;
    mono_ns sweep_at;
    uint64_t common;        /* the last flush that both replicas have on disk */
    uint64_t peer_progress; /* the progress counter of the mirror's disk, from its last ping */
    /* The progress counter (see MESSAGE_PING) of whichever disk has finished fewer flushes, as of
     * the last replica_step(). */
    uint64_t slower_progress;
    /* A stall of the slower disk is measured from this time. It is reset whenever that disk makes
     * progress, or both disks have finished the same flush. */
    mono_ns moved_at;
    struct comparison comparison;
    enum { FETCH_NONE, FETCH_SENT, FETCH_ANSWERED } fetch;
    uint64_t fetched_damage; /* the sectors that the mirror has reported as damaged */
    /* Whether the mirror's copy of the requested block was known to be current when MESSAGE_FETCH
     * was sent. If false, the repair accepts only sectors that match the holder's checksums. */
    bool is_fetched_equal;
    uint64_t overwritten; /* the sectors of the fetched block that were written since the fetch */
    size_t retried_losses;
    /* On connecting, the mirror names the rewind point that equals its data, if any. This is that
     * point's sequence number in the holder's own list of points. */
    uint64_t point_of_mirror;
    struct past_exchange past;

    /* Used only by the mirror. `requested` is the newest MESSAGE_FLUSH for which no disk sync has
     * started yet. `syncing` is the one for which the disk is being synced. */
    struct message requested, syncing;
    /* Whether the mirror has received a message from the holder since sending MESSAGE_READY. Until
     * then, the mirror does not report the connection, because the holder may yet answer that the
     * mirror's disk was rolled back (MESSAGE_BEHIND). */
    bool has_heard_holder;
    unsigned unproven_kept; /* blocks */
};

/* What a holder knows of its spare (spare.c). The members mean what those of struct replica do for the mirror. */
struct spare {
    struct session session;
    uint64_t offered_in;
    bool has_left;
    mono_ns dial_at;
    bool is_forgotten; /* by the managers, without a new version */
};

/* How the last connection ended, if the mirror had caught up (parting.c). */
#define PARTING_LEN (REPLICA_SALT_LEN + 8)

struct parting {
    bool is_known, has_written_since;
    uint8_t name[PARTING_LEN];
};

/* checksums.c */
struct checksums {
    uint8_t *stale;    /* extents whose checksums must be recomputed, as after a crash */
    uint8_t *unproven; /* those that were stale at the start, until a mirror has caught up */
    /* A bitmap of the extents whose data or checksums were written since the last periodic cleanup
     * of BITMAP_DIRTY (see SWEEP_NS). */
    uint8_t *written;
    uint8_t *entries;    /* room for the checksums of one extent */
    struct buffer *load; /* the extent whose checksums are being computed */
    uint64_t stale_count, next_stale;
    uint64_t summed_extents, summed_at_sweep;
    uint32_t of_zeros;
    enum { SWEEP_IDLE, SWEEP_WANTS_SYNC, SWEEP_SYNCING, SWEEP_SYNCED } sweep;
    mono_ns sweep_at, sum_at;
};

/* The counters that detect a disk that was rolled back to an older state (generation.c). */
struct generations {
    /* The highest shared generation (see generation.c) that the peer has announced. */
    uint64_t heard;
    uint64_t least; /* this copy's next generation must be higher than this value */
    /* The generation shown to the managers while this copy is serving or connected. It is updated
     * only at intervals, so it may be lower than the actual generation. */
    uint64_t reported;
    /* Whether the data on disk has changed since the generation (change counter) was raised. */
    bool has_changed;
    bool is_trusted; /* this process knows that its disk was not rolled back */
    /* Whether a restarted holder has finished asking its peer if the local disk was rolled back. A
     * timeout counts as an answer. The flag is cleared when the managers change `cfg.state.set`. */
    bool has_inquired;
    bool has_refused_holder;
    /* A restarted holder asks the managers for permission to serve again. This is the version that
     * their record of the volume (`cfg.state.set`) had at the time of the request. The managers
     * grant the permission in the next version. */
    uint64_t wished_restart_in;
    mono_ns inquiry_ends_at, save_at, report_at;
    struct operation save; /* the asynchronous request that writes `saving` to disk */
    struct replica_state saving;
    /* Whether a newer state was saved while the request `save` was still running. */
    bool is_save_outdated;
};

/* The repair of a damaged block with data from the mirror (see repair.c). Blocks are identified by
 * their offset in the disk image. */
struct repair {
    bool is_running;
    bool has_reader; /* an application's read needs this repair, not just a comparison */
    uint64_t block, failed_block;
    uint64_t failed_sectors; /* a bit for each sector of `failed_block` that is still damaged */
    /* The last time at which the running repair had a connection to the mirror. It starts as 0, and
     * the repair's first repair_step() sets it even without a connection. If a read depends on the
     * repair, the mirror gets at least SILENCE_NS from this time to reconnect. */
    mono_ns connected_at;
    /* When the mirror was last connected, even if no repair was running. It is reset to 0 when this
     * node starts to serve as the holder. The next repair_step() then sets it to the current time,
     * whether or not the mirror is connected. */
    mono_ns mirror_seen_at;
    mono_ns failed_until;
    uint64_t repaired;   /* bytes */
    uint64_t count;      /* how many repairs have ended */
    struct buffer *load; /* the local content of `block` */
};

/* Substitutes are in-memory copies of repaired sectors. Reads use them until the sector has been
 * read back correctly from the disk (substitutes.c). */
#define SUBSTITUTE_BLOCKS 8 /* the capacity for substitute sectors, in blocks */

struct substitutes {
    struct substitute {
        uint64_t offset;
        /* The sequence number of the flush that makes the repaired sector durable. */
        uint64_t flush;
        bool is_refused; /* the sector did not read back correctly from the disk */
    } items[SUBSTITUTE_BLOCKS * 64];
    size_t count;
    uint8_t *data;       /* the contents of the sectors, in the order of `items` */
    struct buffer *load; /* the sector that is being read back */
};

/* points.c */
struct points {
    /* The current point, if only the other copies have it. `since` is 0 otherwise. */
    struct point unstored;
    struct points_command command;
    uint64_t volume_size;
    struct point_clock clock;
    /* Used only by the holder. */
    wall_ns due_at, written_at;
    bool is_beginning, follows_wall_clock;
    /* The sequence number of the first rewind point since the last jump of the wall clock. */
    uint64_t first_after_step;
    int64_t steps_back;
    struct mark_request {
        wall_ns at; /* when to save the rewind point; 0 if none is requested */
        /* The latest time to take the rewind point, even if the wall clock has not reached `at`. It
         * is 0 for a new request, until the next replica_step(). */
        mono_ns deadline;
        enum point_purpose purpose;
        bool may_be_served; /* the request may have been fulfilled before a restart */
    } of_managers, of_node;
    struct served_mark {
        wall_ns at, time;
        /* The sequence number of the rewind point that was taken for the request. The request is
         * reported as done only once that rewind point is on disk. */
        uint64_t point;
    } served;
    /* How many files of rewind points were found damaged in the last full comparison. */
    uint32_t damaged;
    bool has_taken_undo_point, lacks_undo_point, has_command, has_policy;
    struct buffer *marker_load;
    /* Identifies, by its time, the rewind point to restore if the current rewind is interrupted. A
     * rewind stores this time in a marker in the first sector of the disk image (see
     * points/marker.h). It is 0 if there is no marker. */
    wall_ns marker_undo_point;
    enum { MARKER_STAYS, MARKER_OVERWRITTEN, MARKER_SYNCING } marker;
    uint8_t *block; /* a scratch buffer of one block */
};

/* Recent runs of sequential writes (streams.c). */
struct streams {
    struct write_stream {
        uint64_t end;
        /* `len` counts the bytes written in this run since the last rewind point. `unsynced_len`
         * counts those written since the last sync began. */
        uint64_t len, unsynced_len;
        uint64_t filled_end;
        mono_ns written_at;
    } items[16];
    struct buffer *fill;
};

/* bits.c */
struct saved_bitmap {
    uint8_t *durable, *saving;
    size_t changed_from, changed_to; /* the range of bytes to save; `changed_to` is 0 if none */
    struct operation save;
    /* Whether the bitmap was saved synchronously while the request `save` was still running. */
    bool is_save_outdated;
};

/* thin.c */
struct thin {
    uint8_t *allocated;
    struct operation allocation;
    bool is_ahead; /* `allocation` asks for more than its write needs */
    bool lacks_room;
    mono_ns lacking_since, retry_at, short_until;
};

/* A write or a received message that waits in the backlog until it can be applied (backlog.c). */
struct entry {
    struct message message;
    struct buffer *data; /* the message's data; may be NULL */
    struct buffer *load;
    uint64_t stream_len;  /* the length of the sequential run that this write continues */
    size_t unwritten_len; /* of a MESSAGE_BLANK in a full comparison: see load_unwritten() */
    bool has_checksums;
    bool is_hole;
    /* All disk requests that the entry needs have been issued. */
    bool has_asked;
};

enum readiness {
    READY,
    AWAITS_DISK, /* the entry waits for disk requests, all of which have been issued */
    /* It is too early to tell what I/O the entry needs, so it must be prepared again later. */
    NOT_YET_KNOWN,
    LACKS_MEMORY,
};

struct backlog {
    struct entry *entries; /* a ring */
    size_t first, count;
    /* MESSAGE_COMPARE requests whose data is still being read from disk. They wait here instead of
     * in `entries`, so that they do not block later messages. */
    struct entry passed[COMPARE_WINDOW];
    size_t passed_count;
};

/* The pending flushes. Each entry pairs a flush with the last write that it covers; both are
 * sequence numbers (see holder.c). */
struct open_flushes {
    struct open_flush {
        uint64_t flush, write;
    } items[32];
    size_t count;
};

struct replica {
    struct replica_config cfg; /* `cfg.state` is kept equal to the state on disk */
    struct queue queue;
    struct backlog backlog;
    struct saved_bitmap bitmaps[BITMAP_COUNT];
    struct streams streams;
    struct thin thin;
    struct session session;
    struct spare spare;
    struct parting parting;
    struct checksums checksums;
    struct generations generations;
    struct points points;
    /* The record of lost data, and the results of comparing the whole volume. Both may be newer
     * than their saved versions in `cfg.state`. */
    struct mirror_losses losses;
    struct mirror_scrub scrub;
    mono_ns now, wake_at;
    /* When the volume was last used. On the holder, this is the time of the application's last
     * request. On the mirror, it is the time of the last flush. */
    mono_ns used_at;
    int disk_error;
    bool is_serving, is_syncing, is_departing, is_closing;
    uint8_t *block; /* a scratch buffer of one block */

    /* The holder's state. */

    /* Bitmaps with one bit per extent. `recent` has the extents written since the last periodic
     * cleanup of BITMAP_MARKS. `to_compare` has the extents to compare with the peer. */
    uint8_t *recent, *to_compare;
    /* Flushes have sequence numbers. A flush is first `requested`, then `syncing` and `synced` on
     * the local disk, and finally `flushed` when it has succeeded. Each field holds the newest
     * flush to reach that stage; see holder.c. */
    uint64_t requested, syncing, synced, flushed;
    /* Writes have sequence numbers. A write is `accepted` into the backlog, `applied` to the disk
     * image, `covered` by a requested flush, and finally `acknowledged`. Each field holds the
     * newest write to reach that stage. `to_flush` is the newest write that must be flushed. */
    uint64_t accepted, applied, to_flush, covered, acknowledged;
    struct open_flushes open_flushes;
    uint64_t first_flush; /* the sequence number of this epoch's first flush */
    /* The sequence number of the latest forced flush. The holder forces a flush after every
     * `cfg.sync_every` bytes of writes. */
    uint64_t pace_flush;
    size_t paced_len;     /* bytes written since `pace_flush` */
    bool has_written;     /* a write was applied since the last flush was requested */
    bool has_mirror_left; /* the mirror has sent MESSAGE_LEAVE, and has not caught up since */
    /* The version of the managers' record of the two copies (`cfg.state.set`) when the holder last
     * reported the mirror as in sync. Until a newer record arrives, the holder must assume that the
     * managers have accepted the report, and might promote the mirror. */
    uint64_t offered_in;
    mono_ns whole_at; /* when the last message arrived from a mirror that had caught up */
    mono_ns dial_at;
    struct repair repair;
    uint8_t *fetched; /* the data that the mirror has sent to repair a damaged block */
    struct substitutes substitutes;
    uint64_t comparison_due, comparison_done, mended, undecided, unmended;
    bool is_comparison_urgent;
};

static inline size_t block_len(const struct replica *r)
{
    return r->cfg.sector_len * r->cfg.block_sectors;
}

static inline uint64_t extent_len(const struct replica *r)
{
    return block_len(r) * r->cfg.extent_blocks;
}

static inline uint64_t extent_count(const struct replica *r)
{
    return r->cfg.state.set.size / extent_len(r);
}

static inline size_t bitmap_used(const struct replica *r)
{
    return (extent_count(r) + 7) / 8;
}

static inline bool has_bit(const uint8_t *bits, uint64_t i)
{
    return (bits[i / 8] >> (i % 8) & 1) != 0;
}

static inline void set_bit(uint8_t *bits, uint64_t i)
{
    bits[i / 8] |= (uint8_t)(1u << (i % 8));
}

static inline void clear_bit(uint8_t *bits, uint64_t i)
{
    bits[i / 8] &= (uint8_t) ~(1u << (i % 8));
}

static inline bool is_thin(const struct replica *r)
{
    return r->cfg.used != NULL;
}

/* All extents of an image that is not thin count as used. */
static inline bool thin_is_used(const struct replica *r, uint64_t extent)
{
    return !is_thin(r) || has_bit(r->cfg.used, extent);
}

static inline bool is_all_zeros(const uint8_t *bytes, size_t len)
{
    return bytes[0] == 0 && memcmp(bytes, bytes + 1, len - 1) == 0;
}

/* Returns whether the application has just used the volume. Background work then yields to it. */
static inline bool is_in_use(const struct replica *r)
{
    return r->now - r->used_at < IN_USE_NS;
}

static inline bool session_is_open(const struct session *s)
{
    return s->stage >= STAGE_CATCHING_UP;
}

static inline bool is_connected(const struct replica *r)
{
    return session_is_open(&r->session);
}

static inline struct session *session_of(struct replica *r, enum replica_link link)
{
    return link == LINK_SPARE ? &r->spare.session : &r->session;
}

static inline enum replica_link link_of(const struct replica *r, const struct session *s)
{
    return s == &r->session ? LINK_PEER : LINK_SPARE;
}

/* Returns whether the other copy has confirmed a flush that followed all the data that it lacked. */
static inline bool session_is_whole(const struct session *s)
{
    return s->stage == STAGE_CAUGHT_UP && s->answered >= s->first_whole;
}

/* replica.c. Those that return bool return false once the disk has failed. */
void session_send(struct replica *r, struct session *s, struct message m);
bool session_can_send(const struct replica *r, const struct session *s);
void replica_send(struct replica *r, struct message m); /* to the peer */
bool replica_check(struct replica *r, int err);
bool replica_save_state(struct replica *r, const struct replica_state *state);
bool replica_prepare_bits(struct replica *r, uint64_t offset, size_t len);
bool replica_mark_all(struct replica *r);
bool replica_mark_dirty(struct replica *r);
void replica_begin_sync(struct replica *r);
void replica_synced(struct replica *r, int err);
bool replica_covers(const struct replica *r, uint64_t offset, size_t len);
void replica_stop_serving(struct replica *r);
void replica_wake_at(struct replica *r, mono_ns at);

/* bits.c */
void bits_copy(uint8_t *to, const uint8_t *bits, size_t len);
bool bits_prepare(struct replica *r, enum replica_bitmap which, uint8_t *recent, uint64_t offset,
                  size_t len);
void bits_save_soon(struct replica *r, enum replica_bitmap which);
NODISCARD int bits_save_now(struct replica *r, enum replica_bitmap which);
bool bits_are_durable(const struct replica *r, enum replica_bitmap which, uint64_t offset,
                      size_t len);
void bits_step(struct replica *r);
void bits_saved(struct replica *r, enum replica_bitmap which, int err);

/* backlog.c */
bool backlog_has_room(const struct replica *r);
bool backlog_append(struct replica *r, const struct message *m);
void backlog_clear(struct replica *r);
void backlog_step(struct replica *r);
enum readiness entry_load(struct replica *r, struct entry *e, uint64_t offset, size_t len);
enum readiness entry_load_checksums(struct replica *r, struct entry *e, uint64_t offset,
                                    size_t len);

/* thin.c */
void thin_init(struct replica *r);
void thin_note_use(struct replica *r, uint64_t offset, size_t len);
bool thin_is_unused(const struct replica *r, uint64_t offset, size_t len);
uint64_t thin_longest_run(const struct replica *r, uint64_t extent, uint64_t count);
bool thin_is_allocated(const struct replica *r, uint64_t offset, size_t len);
void thin_note_hole(struct replica *r, uint64_t offset, size_t len);
bool thin_prepare(struct replica *r, const struct entry *e);
void thin_allocated(struct replica *r, int err);
void thin_forget_lack(struct replica *r);
bool thin_keeps_mirror_away(const struct replica *r);

/* streams.c */
uint64_t streams_follow(struct replica *r, uint64_t offset, size_t len);
void streams_forget_lengths(struct replica *r);
void streams_sync_has_begun(struct replica *r);
void streams_step(struct replica *r);

/* checksums.c
 *
 * checksums_read() copies `len` bytes from `load` to `out`. The range must lie within one block.
 * The result is a bit mask of the damaged sectors. */
void checksums_init(struct replica *r);
void checksums_step(struct replica *r);
bool checksums_write(struct replica *r, struct entry *e);
uint64_t checksums_read(struct replica *r, const struct buffer *load, uint64_t offset, uint8_t *out,
                        size_t len);
bool checksums_is_intact(struct replica *r, const struct buffer *load);
bool checksums_confirm(struct replica *r, uint64_t offset, const uint8_t *sector);
void checksums_put_tombstone(const struct replica *r, uint64_t offset, uint8_t *sector);
bool checksums_are_cached(const struct replica *r, uint64_t offset, size_t len);
bool checksums_are_blank(struct replica *r, uint64_t offset, size_t len);
uint64_t checksums_blank_run(struct replica *r, uint64_t extent, uint64_t most);
void losses_add(struct replica *r, uint64_t offset);

/* generation.c */
void generation_init(struct replica *r);
void generation_step(struct replica *r);
void generation_change_set(struct replica *r, struct replica_state *next, bool has_new_peer);
bool generation_may_serve(const struct replica *r, const struct mirror_set *s);
bool generation_must_inquire(const struct replica *r);
bool generation_check_own(struct replica *r, uint64_t heard_by_peer);
bool generation_check_mirror(struct replica *r, uint64_t shared);
bool generation_accepts_holder(struct replica *r, unsigned protocol);
bool generation_save(struct replica *r, struct replica_state next);
void generation_outdate_save(struct replica *r);
void generation_saved(struct replica *r, int err);

/* points.c */
void points_command(struct replica *r, const struct mirror_command *command);
void points_begin(struct replica *r);
void points_step(struct replica *r);
void points_sync_begins(struct replica *r);
void points_sync_has_ended(struct replica *r);
bool points_await_marker(const struct replica *r);
wall_ns points_take_due(struct replica *r);
bool points_note_write(struct replica *r, wall_ns now);
void points_follow_marker(struct replica *r, struct slice data);
void points_take_now(struct replica *r);
void points_send_current(struct replica *r, struct session *s);
bool points_answer_mirror(struct replica *r, struct session *s, const struct message *m);
void points_connected(struct replica *r, struct session *s);
bool points_message_is_valid(const struct message *m);
bool points_receive(struct replica *r, const struct message *m);
struct points_status points_status(const struct replica *r);

/* saving.c */
enum readiness points_prepare(struct replica *r, struct entry *e);
bool points_save(struct replica *r, const struct entry *e);

static inline bool past_is_exchanged(const struct replica *r, const struct session *s)
{
    return r->cfg.points != NULL && !previous_mirror_keeps_past_to_itself(s->protocol);
}

/* past.c, past_asking.c and past_relay.c */
bool past_can_receive(const struct replica *r);
bool past_is_message(const struct replica *r, const struct message *m);
bool past_receive(struct replica *r, struct session *s, const struct message *m);
void past_send_deploys(struct replica *r, struct session *s);
void past_step(struct replica *r);
void past_begin_check(struct replica *r);
bool past_end_check(struct replica *r);
bool past_is_lacking(const struct replica *r);
enum points_shortage past_shortage(const struct replica *r);
void past_relay_cancel(struct replica *r);

/* holder.c, spare.c, parting.c, mirror.c, compare.c, repair.c. The *_receive() functions return false if the connection
 * must be closed, as after a protocol violation. */
bool holder_receive(struct replica *r, struct session *s, const struct message *m);
void holder_begin(struct replica *r);
void holder_step(struct replica *r);
enum mirror_wish holder_wish(const struct replica *r);
uint64_t holder_request_flush(struct replica *r);
void holder_flush_writes(struct replica *r);
bool holder_can_send_write(const struct replica *r);
bool holder_can_send_to(const struct replica *r, const struct session *s);
bool holder_apply_write(struct replica *r, struct entry *e, wall_ns now);
void holder_send_write(struct replica *r, struct session *s, uint64_t offset, struct slice data);
void holder_send_hole(struct replica *r, struct session *s, uint64_t offset, struct slice zeros);
bool holder_has_whole_mirror(const struct replica *r);
bool holder_may_count_mirror(const struct replica *r);

bool spare_may_count(const struct replica *r);
bool spare_wants_to_dial(const struct replica *r);
uint64_t spare_limit_flushes(struct replica *r);
bool spare_follow_set(struct replica *r, const struct mirror_set *next);
struct spare_status spare_status(const struct replica *r);

void parting_note(struct replica *r);
struct slice parting_name(const struct replica *r);
bool parting_is_shared(const struct replica *r, struct slice name);

bool mirror_receive(struct replica *r, const struct message *m);
enum readiness mirror_prepare(struct replica *r, struct entry *e);
bool mirror_apply(struct replica *r, struct entry *e);
void mirror_step(struct replica *r);

uint64_t compare_hash_extent(struct replica *r, const struct session *s, const struct buffer *load,
                             uint8_t *out_hashes);
void compare_begin(struct replica *r, struct session *s, uint64_t extent);
void compare_abandon(struct replica *r, struct session *s);
void compare_end_early(struct replica *r, struct session *s);
void compare_note_unrepaired(struct replica *r, uint64_t block);
bool compare_receive(struct replica *r, struct session *s, const struct message *m);
void compare_step(struct replica *r, struct session *s);
uint64_t compare_bytes_left(const struct replica *r, const struct session *s);
bool compare_is_equal(const struct replica *r, uint64_t offset);

void repair_begin(struct replica *r, uint64_t block);
void repair_reset(struct replica *r);
bool repair_receive(struct replica *r, const struct message *m);
void repair_note_write(struct replica *r, uint64_t offset, size_t len);
void repair_step(struct replica *r);

bool substitutes_have_room_for_block(const struct replica *r);
void substitutes_add(struct replica *r, uint64_t offset, struct slice sector);
void substitutes_remove(struct replica *r, uint64_t offset, size_t len);
void substitutes_remove_refused(struct replica *r);
const uint8_t *substitutes_find(const struct replica *r, uint64_t offset, size_t len);
size_t substitutes_refused(const struct replica *r);
bool substitutes_are_checked(const struct replica *r);
void substitutes_check(struct replica *r);

#endif /* MIRROR_PROTOCOL_IMPL_H */
