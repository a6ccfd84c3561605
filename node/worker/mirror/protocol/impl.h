/* node/worker/mirror/protocol/impl.h - Declares what the parts of a replica share: its state and the
 * messages. replica.c defines the terms. */
#ifndef NODE_WORKER_MIRROR_PROTOCOL_IMPL_H
#define NODE_WORKER_MIRROR_PROTOCOL_IMPL_H

#include <string.h>

#include "node/worker/mirror/points/clock.h"
#include "node/worker/mirror/protocol/queue.h"

#define SILENCE_NS        (2 * NS_PER_S)   /* ends a connection */
#define SWEEP_NS          (30 * NS_PER_S)  /* an idle extent keeps its bits for one or two sweeps */
#define EXTENT_PAUSE_NS   (40 * NS_PER_MS) /* between the extents of work in the background */
#define IN_USE_NS         (100 * NS_PER_MS)
#define BLOCK_HASH_LEN    16
#define EXTENT_BLOCKS_MAX 64
#define BLANK_RUN_MAX     256 /* extents */
#define COMPARE_WINDOW    4   /* the maximum number of extents that are compared at once */

/* As on the wire. The comments say what `at`, `value` and `data` are. */
enum message_kind {
    MESSAGE_PING = 1, /* the sender's shared generation, and the progress of its disk */
    MESSAGE_REFUSED =
        2,             /* the sender's epoch, the generation that it has heard from the receiver */
    MESSAGE_MARKS = 3, /* offset, -, the mirror's marks */
    MESSAGE_READY = 4, /* all marks are sent: the mirror's shared generation, and the one heard */
    MESSAGE_WRITE = 5, /* offset, -, bytes */
    MESSAGE_FLUSH = 6, /* number, 1 if the mirror has been sent all that it lacked */
    MESSAGE_FLUSHED = 7, /* number */
    MESSAGE_COMPARE = 8, /* extent, -, the hashes of its blocks */
    MESSAGE_DIFFER =
        9, /* extent, a bit for each block that differs, 8 bytes with one for each undecided */
    /* Only in version 2 */
    MESSAGE_BEHIND = 10, /* the mirror has gone back in time: the generation heard from it before */
    MESSAGE_LEAVE = 11,  /* the mirror has recorded that it must not be promoted */
    MESSAGE_FETCH = 12,  /* offset of a block */
    MESSAGE_BLOCK = 13,  /* offset, a bit for each damaged sector, bytes */
    MESSAGE_BLANK =
        14, /* extent, how many extents from there are blank; the answer has fewer or as many */
    /* Only in version 3 */
    MESSAGE_POINT = 15, /* since, until or 0, the point's epoch and flags */
    /* Only in version 4. Either copy may send ASK, RECORD, ANSWER and MORE: see past.c. */
    MESSAGE_ASK = 16, /* the request's number, -, a point_request */
    /* The request's number, first sector * 256 + count, the sectors unless they are zeros. */
    MESSAGE_RECORD = 17,
    MESSAGE_ANSWER = 18, /* the request's number, a point_answer, the point that was sent */
    MESSAGE_MORE = 19,   /* that number */
    MESSAGE_CHECK = 20,  /* -, in the mirror's answer the number of damaged files */
    MESSAGE_REDATE = 21, /* a point's `since`, the clock's correction, the point's epoch */
    MESSAGE_KINDS
};

struct message {
    uint8_t kind;
    uint64_t at, value;
    struct slice data;
};

/* A mirror that has left waits for the holder to close the connection. */
enum stage { STAGE_ALONE, STAGE_GREETED, STAGE_CATCHING_UP, STAGE_CAUGHT_UP, STAGE_LEFT };

/* An extent whose comparison has begun. The masks have a bit for each block. */
struct compared_extent {
    uint64_t extent;
    enum { EXTENT_NEEDS_HASHES, EXTENT_AWAITS_ANSWER, EXTENT_DIFFERS, EXTENT_IS_DONE } state;
    struct buffer *load;
    uint64_t differing;  /* blocks that have yet to be sent */
    uint64_t undecided;  /* differing blocks that are not damaged at the mirror */
    uint64_t unrepaired; /* blocks whose repair has failed */
    uint64_t sent;       /* blocks that a full comparison has sent */
    uint64_t sent_flush; /* the flush that covers `sent`; 0: some blocks have yet to be sent */
};

/* The holder's progress through the extents of `to_compare`. */
struct comparison {
    struct compared_extent window[COMPARE_WINDOW];
    size_t count;
    uint64_t next;      /* the first extent after the window */
    uint64_t end;       /* the extent at which to stop; later growth adds only blank space */
    uint64_t remaining; /* extents */
    uint64_t blank_run; /* the number of extents in the unanswered MESSAGE_BLANK; 0: none */
    struct buffer *checksums_load;
    bool is_peer_written; /* the mirror has said that `next` is not blank */
    bool is_full;
    mono_ns continue_at;
};

/* past.c */
struct past_exchange {
    uint64_t asked; /* the number of this copy's last request */
    bool is_paused; /* its answer */

    uint64_t answered; /* the number of the peer's last request */
    size_t credit;     /* bytes that may yet be sent for the peer's request */
    bool is_sending;
    struct point sent;

    enum { CHECK_NONE, CHECK_RUNNING, CHECK_ANSWERED } check;
    uint32_t damaged_at_mirror;
};

/* What ends with the connection. */
struct session {
    enum stage stage;
    unsigned protocol;
    uint8_t salt[REPLICA_SALT_LEN];
    bool was_heard; /* since the last step */
    mono_ns heard_at, ping_at;

    /* The holder's. Flushes are numbered. */
    uint64_t answered;    /* the last flush that the mirror has on disk */
    uint64_t first_whole; /* the first that followed all that it lacked */
    uint64_t sweep_flush; /* covers the writes that are not in `recent` */
    mono_ns sweep_at;
    uint64_t common;          /* the last flush that both replicas have on disk */
    uint64_t peer_progress;   /* the progress of the mirror's disk, from its last ping */
    uint64_t slower_progress; /* the progress of the disk that is behind, at the last step */
    mono_ns moved_at; /* when `slower_progress` or `common` last changed, or no disk was behind */
    struct comparison comparison;
    enum { FETCH_NONE, FETCH_SENT, FETCH_ANSWERED } fetch;
    uint64_t fetched_damage; /* the sectors that the mirror has reported as damaged */
    /* The mirror was known to have the same data when the block was fetched. */
    bool is_fetched_equal;
    uint64_t overwritten; /* the sectors of the fetched block that were written since the fetch */
    size_t retried_losses;
    uint64_t point_of_mirror; /* the number here of the point that is current there */
    struct past_exchange past;

    /* The mirror's: the newest FLUSH, and the one for which it syncs. */
    struct message requested, syncing;
    /* A message has arrived from the holder since READY. The first one tells the mirror whether it
     * has gone back in time. */
    bool has_heard_holder;
};

/* checksums.c */
struct checksums {
    uint8_t *stale;      /* extents that were dirty at startup, and still need new checksums */
    uint8_t *written;    /* extents whose data or checksums were written since the last sweep */
    uint8_t *entries;    /* room for the checksums of one extent */
    struct buffer *load; /* the extent whose checksums are being computed */
    uint64_t stale_count, next_stale;
    uint64_t summed_extents, summed_at_sweep;
    uint32_t of_zeros;
    enum { SWEEP_IDLE, SWEEP_WANTS_SYNC, SWEEP_SYNCING, SWEEP_SYNCED } sweep;
    mono_ns sweep_at, sum_at;
};

/* generation.c */
struct generations {
    uint64_t heard;    /* the newest shared generation of the peer */
    uint64_t least;    /* the next own generation must be higher */
    uint64_t reported; /* in the status */
    bool has_changed;  /* the image on disk, since the generation was last raised */
    bool is_trusted;   /* this process knows that its image has not gone back in time */
    bool has_inquired; /* the inquiry for the present in-sync list is over */
    bool has_refused_holder;
    uint64_t wished_restart_in; /* a version */
    mono_ns inquiry_ends_at, save_at, report_at;
    struct operation save; /* in the background */
    struct replica_state saving;
    bool is_save_outdated; /* a later save has replaced `save` */
};

/* repair.c. Blocks are named by their offset. */
struct repair {
    bool is_running;
    bool has_reader; /* a read has begun it, and not a comparison */
    uint64_t block, failed_block;
    uint64_t failed_sectors; /* a bit for each of `failed_block` */
    mono_ns connected_at;    /* 0: no step has seen this repair */
    mono_ns mirror_seen_at;  /* or when this epoch began; 0: no step has run in it */
    mono_ns failed_until;
    uint64_t repaired;   /* bytes */
    uint64_t count;      /* how many repairs have ended */
    struct buffer *load; /* of `block` */
};

/* substitutes.c */
#define SUBSTITUTE_BLOCKS 8 /* the capacity for substitute sectors, in blocks */

struct substitutes {
    struct substitute {
        uint64_t offset;
        uint64_t flush;  /* the flush that covers the repair's write */
        bool is_refused; /* the sector did not read back correctly from the disk */
    } items[SUBSTITUTE_BLOCKS * 64];
    size_t count;
    uint8_t *data;       /* a sector for each item */
    struct buffer *load; /* the sector that is being read back */
};

/* points.c */
struct points {
    struct points_command command;
    uint64_t volume_size;
    struct point_clock clock;
    /* The holder's */
    wall_ns due_at, written_at;
    bool is_beginning, follows_wall_clock;
    uint64_t first_after_step; /* the number of the first point after the clock's last step */
    int64_t steps_back;
    struct mark_request {
        wall_ns at;       /* the requested time; 0: no request */
        mono_ns deadline; /* 0: not set yet; the next step sets it */
        enum point_purpose purpose;
        bool may_be_served; /* an earlier process may have taken this point already */
    } of_managers, of_node;
    struct served_mark {
        wall_ns at, time;
        uint64_t point; /* the point's number, until the point is on disk */
    } served;
    uint32_t damaged; /* damaged files of points that the last comparison has found */
    bool has_taken_undo_point, has_command, has_policy;
    struct buffer *marker_load;
    wall_ns marker_origin; /* points/marker.h; 0: the image is whole */
    enum { MARKER_STAYS, MARKER_OVERWRITTEN, MARKER_SYNCING } marker;
    uint8_t *block; /* room for one */
};

/* streams.c */
struct streams {
    struct write_stream {
        uint64_t end;
        uint64_t len,
            unsynced_len; /* `len` counts from the last point, this from the last sync's start */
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
    bool is_save_outdated; /* a later save has replaced `save` */
};

/* backlog.c */
struct entry {
    struct message message;
    struct buffer *data; /* the message's data; may be NULL */
    struct buffer *load;
    uint64_t stream_len; /* the length of the sequential run that this write continues */
    bool has_checksums;
    bool has_asked; /* all that the entry needs has been requested from the disk */
};

enum readiness {
    READY,
    AWAITS_DISK,   /* all that is missing has been requested */
    NOT_YET_KNOWN, /* more may be needed than has been asked for */
    LACKS_MEMORY,
};

struct backlog {
    struct entry *entries; /* a ring */
    size_t first, count;
    /* Comparisons set aside so that later entries can proceed. */
    struct entry passed[COMPARE_WINDOW];
    size_t passed_count;
};

/* holder.c: the flushes that have yet to succeed, each with the last write that it covers */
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
    struct session session;
    struct checksums checksums;
    struct generations generations;
    struct points points;
    struct mirror_losses losses; /* these two are saved now and then */
    struct mirror_scrub scrub;
    mono_ns now, wake_at;
    /* The time of the application's last request; on the mirror, of the last flush. */
    mono_ns used_at;
    int disk_error;
    bool is_serving, is_syncing, is_departing, is_closing;
    uint8_t *block; /* room for one */

    /* The holder's */
    uint8_t *recent, *to_compare;                                /* bitmaps */
    uint64_t requested, syncing, synced, flushed;                /* flushes */
    uint64_t accepted, applied, to_flush, covered, acknowledged; /* writes */
    struct open_flushes open_flushes;
    uint64_t first_flush; /* of this epoch */
    uint64_t pace_flush;  /* the last that was asked for because of `sync_every` */
    size_t paced_len;     /* written since then */
    bool has_written;     /* since the last flush */
    bool has_mirror_left; /* and has not been called whole since */
    uint64_t offered_in;  /* the version in which it has wished to add the mirror */
    mono_ns whole_at;     /* when a mirror that had everything was last heard */
    mono_ns dial_at;
    struct repair repair;
    uint8_t *fetched; /* the mirror's block for the running repair */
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

static inline bool is_all_zeros(const uint8_t *bytes, size_t len)
{
    return bytes[0] == 0 && memcmp(bytes, bytes + 1, len - 1) == 0;
}

/* While this is true, work in the background yields to the application. */
static inline bool is_in_use(const struct replica *r)
{
    return r->now - r->used_at < IN_USE_NS;
}

static inline bool is_connected(const struct replica *r)
{
    return r->session.stage >= STAGE_CATCHING_UP;
}

/* replica.c. Those that return bool return false once the disk has failed. */
void replica_send(struct replica *r, struct message m);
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
void bits_copy(uint8_t *zeros, const uint8_t *bits, size_t len);
bool bits_prepare(struct replica *r, enum replica_bitmap which, uint8_t *recent, uint64_t offset,
                  size_t len);
void bits_save_soon(struct replica *r, enum replica_bitmap which);
NODISCARD int bits_save_now(struct replica *r, enum replica_bitmap which);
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

/* streams.c */
uint64_t streams_follow(struct replica *r, uint64_t offset, size_t len);
void streams_forget_lengths(struct replica *r);
void streams_sync_has_begun(struct replica *r);
void streams_step(struct replica *r);

/* checksums.c. Reads come from a load, stay within one block, and return a bit for each damaged sector. */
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
void points_send_current(struct replica *r);
bool points_answer_mirror(struct replica *r, const struct message *m);
void points_connected(struct replica *r);
bool points_message_is_valid(const struct message *m);
bool points_receive(struct replica *r, const struct message *m);
struct points_status points_status(const struct replica *r);

/* saving.c */
enum readiness points_prepare(struct replica *r, struct entry *e);
bool points_save(struct replica *r, const struct entry *e);

/* past.c */
bool past_is_exchanged(const struct replica *r);
bool past_is_message(const struct replica *r, const struct message *m);
bool past_receive(struct replica *r, const struct message *m);
void past_step(struct replica *r);
void past_begin_check(struct replica *r);
bool past_end_check(struct replica *r);
bool past_is_lacking(const struct replica *r);

/* holder.c, mirror.c, compare.c, repair.c. Receiving returns false if no honest peer sends that. */
bool holder_receive(struct replica *r, const struct message *m);
void holder_begin(struct replica *r);
void holder_step(struct replica *r);
enum mirror_wish holder_wish(const struct replica *r);
uint64_t holder_request_flush(struct replica *r);
void holder_flush_writes(struct replica *r);
bool holder_can_send_write(const struct replica *r);
bool holder_apply_write(struct replica *r, struct entry *e, wall_ns now);
void holder_send_write(struct replica *r, uint64_t offset, struct slice data);
bool holder_has_whole_mirror(const struct replica *r);
bool holder_may_count_mirror(const struct replica *r);

bool mirror_receive(struct replica *r, const struct message *m);
enum readiness mirror_prepare(struct replica *r, struct entry *e);
bool mirror_apply(struct replica *r, struct entry *e);
void mirror_step(struct replica *r);

uint64_t compare_hash_extent(struct replica *r, const struct buffer *load, uint8_t *out_hashes);
void compare_begin(struct replica *r, uint64_t extent);
void compare_abandon(struct replica *r);
void compare_note_unrepaired(struct replica *r, uint64_t block);
bool compare_receive(struct replica *r, const struct message *m);
void compare_step(struct replica *r);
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

#endif /* NODE_WORKER_MIRROR_PROTOCOL_IMPL_H */
