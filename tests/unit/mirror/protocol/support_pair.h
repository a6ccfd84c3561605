/* tests/unit/mirror/protocol/support_pair.h - A holder and its mirror, whose disks and connection are memory.
 *
 * The simulator checks that no data is lost. With this pair, tests check what happens when, and at what cost. */
#ifndef TESTS_UNIT_MIRROR_PROTOCOL_SUPPORT_PAIR_H
#define TESTS_UNIT_MIRROR_PROTOCOL_SUPPORT_PAIR_H

#include "mirror/protocol/impl.h"
#include "tests/support/unit.h"

#define DAY_OF_POINTS (24 * 3600 * (int64_t)NS_PER_S)

#define SECTOR_LEN  ((size_t)32)
#define BLOCK_LEN   (2 * SECTOR_LEN)
#define EXTENT_LEN  (2 * BLOCK_LEN)
#define EXTENTS     32
#define IMAGE_LEN   (EXTENTS * EXTENT_LEN)
#define QUEUE_DEPTH 32
#define GAP_LEN     8
#define TICK_MS     10
#define FIRST_TIME  (1000 * POINTS_INTERVAL_NS) /* on the wall clock */

struct side {
    struct replica *replica;
    struct point_log *log;
    uint8_t image[IMAGE_LEN], checksums[IMAGE_LEN / SECTOR_LEN * REPLICA_CHECKSUM_LEN];
    uint8_t bitmaps[BITMAP_COUNT][EXTENTS / 8], saved_bitmaps[BITMAP_COUNT][EXTENTS / 8];
    struct replica_state state;
    struct pair_file {
        bool exists;
        size_t len;
        uint8_t bytes[2 * IMAGE_LEN];
    } files[8 * GAP_LEN];
    struct {
        uint8_t bytes[REPLICA_HEAD_LEN + IMAGE_LEN];
        size_t len;
    } inbox[64];
    size_t inbox_count;
    bool is_connected;
    struct list requests; /* that are under way */

    unsigned stuck_verbs; /* a bit for each kind of request that does not end */
    bool hangs;           /* no sync ends */
    bool has_cold_checksums;
    size_t unwritten_extents; /* a bit for each that the file system has never stored */
    bool drops_writes;        /* of the image, without an error */
    int read_error;           /* of the image, which has the right bytes all the same */
    size_t bad_sector;        /* cannot be read; 0: none */
    int write_error;          /* of the image */
    int checksums_error;      /* when they are read */
    int checksums_write_error, checksums_save_error, state_error, bits_error, sync_error;
    int files_error, files_sync_error; /* of the points */
    bool has_no_log, has_no_checksums; /* for the next process */
    bool is_thin;                      /* the same */
    uint8_t used[EXTENTS / 8];
    int allocation_error;
    struct disk_request last_allocation;
    struct message last_sent[MESSAGE_KINDS];     /* their data must not be read */
    struct message last_to_spare[MESSAGE_KINDS]; /* these count as sent too, and go nowhere */
    size_t detaches;
    uint8_t last_kept_byte;
    struct costs {
        size_t read_extents; /* a bit for each */
        size_t allocations, punched;
        size_t reads, writes, written, syncs, files_syncs, saves, kept, sent[MESSAGE_KINDS];
        size_t sent_to_spare[MESSAGE_KINDS];
    } costs;
    size_t releases; /* of memory */
};

extern struct pair {
    struct side holder, mirror;
    struct mirror_command command;
    unsigned protocol;
    size_t padding_len, gap_len; /* these three for the processes that start from now on */
    bool joins_syncs;
    bool is_congested; /* nothing more should be sent */
    bool is_cut;       /* nothing arrives, and no connection is made */
    mono_ns now;
    int64_t set_back; /* the wall clock, by so much */
} pair;

/* Both copies are new, and in sync after less than a second. */
void pair_begin(int64_t points_keep);
int pair_end(void **state);

struct point_store pair_store(struct side *s);
/* Starts a new process on the side's disk. */
void pair_restart(struct side *s);
/* Ends the connection, so that the next one speaks `pair.protocol`. */
void pair_disconnect(void);
void pair_command(void); /* gives both `pair.command` */
void pair_run(uint64_t ms);
/* The same, but until the last second only with the steps that an idle replica asks for. */
void pair_idle(uint64_t ms);
void pair_run_until(uint64_t ms); /* since FIRST_TIME */

/* Steps the replica, and ends its requests other than syncs, until it has no more. No time passes. */
void pair_settle(struct side *s);
size_t pair_count_requests(const struct side *s, enum disk_verb verb); /* that are under way */
void pair_end_first(struct side *s, enum disk_verb verb);              /* even if it is stuck */

/* Fills the sectors with the byte, asks for a flush, and returns the write's number. */
uint64_t pair_begin_write(size_t sector, size_t count, uint8_t byte);
/* The same, and settles the holder. */
uint64_t pair_write(size_t sector, size_t count, uint8_t byte);
/* -EAGAIN: it needs more than the holder's disk, and is cancelled. */
int pair_read(size_t sector, size_t count, uint8_t *out);
void pair_deliver(struct side *to, struct message m);

/* Returns the time until the step that the replica asks for. */
mono_ns pair_step_at(struct side *s, mono_ns now);
void pair_cut(void); /* and both copies notice at once */
void pair_forget_costs(void);
void pair_compare(bool is_urgent);
void pair_assert_no_buffers(const struct side *s);

#define HOLDER_REPLICA (pair.holder.replica)
#define MIRROR_REPLICA (pair.mirror.replica)
#define HOLDER_STATUS  replica_status(pair.holder.replica)
#define MIRROR_STATUS  replica_status(pair.mirror.replica)

#endif /* TESTS_UNIT_MIRROR_PROTOCOL_SUPPORT_PAIR_H */
