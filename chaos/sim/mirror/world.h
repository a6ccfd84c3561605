/* chaos/sim/mirror/world.h - Simulates a mirrored volume: real replicas on three hosts, disks that lose any
 * part of what was not synced and end their requests in any order, connections that stall and break, and managers that suspect at random.
 *
 * Sectors rot or become unreadable, disks go back to a snapshot, mirrors shut down, clocks are set, and the volume grows.
 * A spare is filled, given up, forgotten, or exchanged with the mirror. Disks run low, and a copy gives up points as for a rewind without an undo.
 *
 * Images may be thin: a full disk then refuses them space, and the file system discards ranges.
 *
 * Each write puts a new number into its sectors, and a discard zeros. The rules:
 *   - No write reaches a part of a thin image that has no space on the disk.
 *   - At all times, the disk of each member of the in-sync list is a state that a crash could leave: each sector
 *     is as at the last acknowledged flush, or from a later write. A copy that has gone back, or has recorded
 *     that it is behind, need not be, but it is never mounted.
 *   - A former holder acknowledges only what its successor began with, and its later writes appear nowhere.
 *   - A read returns the last write. It fails only for a damaged sector, and only if the mirror could not help.
 *   - Each point that a copy offers, also after a crash, reads back as the volume was at the point's times.
 *   - With enough room, both copies end up with the points that retention.c promises.
 *   - After the faults the copies become equal and lose their marks. drills.c then checks each kind of repair. */
#ifndef CHAOS_SIM_MIRROR_WORLD_H
#define CHAOS_SIM_MIRROR_WORLD_H

#include "chaos/sim/program.h"
#include "chaos/sim/trace.h"
#include "mirror/protocol/replica.h"

#define HOSTS            3
#define EXTENTS          12
#define SECTORS          (4 * EXTENTS) /* two in a block */
#define SECTOR_LEN       sizeof(uint32_t)
#define MARKS_LEN        ((EXTENTS + 7) / 8)
#define WIRE_LEN         256
#define HISTORY_LEN      16
#define STEPS_MAX        20000
#define POINTS_MAX       24
#define POINT_FILE_LEN   8192
#define WRITE_SECTORS    3 /* at most */
#define QUEUE_DEPTH      6
#define SEEN_MAX         2048
#define CLOCK_ERROR_UNIT (100000 * (int64_t)NS_PER_S) /* far longer than a run */
#define REQUESTS_MAX     128

/* From `writes` on, they are chances in 10000 steps. */
struct mirror_options {
    uint64_t steps, needs_both;
    uint64_t interval_ms, budget; /* of points; without an interval there are none */
    uint64_t has_room;            /* for the points, so that they are promised */
    uint64_t long_steps;          /* a wrong clock may last for so long that it is followed */
    uint64_t disk_pace,
        cold;      /* percent: of its turns that the disk works, of checksums that are not cached */
    uint64_t thin; /* a bit for each host whose image is */
    uint64_t writes, power, kill, disk_error, stall, reset, promote, replace, leap;
    uint64_t damage, snapshot, depart, grow, full, mark, clock, low, forgo, spare, cramp;
};

struct image {
    uint32_t sectors[SECTORS];
};

/* What a sync writes: the image, and perhaps its checksums. */
struct files {
    struct image image, checksums;
};

/* A point's file. Beside its header it is written in order, so the disk has a beginning of what the cache has. */
struct point_inode {
    uint64_t name, durable_name; /* its number plus one; 0: none */
    size_t len, durable_len;
    uint64_t name_sync, content_sync; /* the numbers of the syncs that made them durable */
    uint8_t durable_header[POINT_HEADER_LEN];
    uint8_t bytes[POINT_FILE_LEN];
};

/* All that survives a loss of power. */
struct disk {
    struct point_inode points[2 * POINTS_MAX];
    struct files files;
    struct replica_state state;
    uint8_t bitmaps[BITMAP_COUNT][MARKS_LEN];
    bool has_space[SECTORS]; /* in a thin image */
    /* Damage lasts until the sector is written, unless it is permanent. `files` has the right content all the same. */
    enum damage { DAMAGE_NONE, DAMAGE_ROT, DAMAGE_UNREADABLE, DAMAGE_PERMANENT } damage[SECTORS];
};

struct flush {
    uint64_t number;
    struct image view;
    uint32_t next_write;
};

/* A write of the file system that the replica has accepted. */
struct open_write {
    uint64_t number;
    size_t at, count;
    uint32_t content;
    bool flushes, is_discard;
};

/* A request first has its effect, and ends at some later time. */
struct open_request {
    struct disk_request *request;
    bool has_had_effect;
    int result;
};

struct wire {
    struct {
        uint8_t bytes[72];
        size_t len;
    } messages[WIRE_LEN];
    size_t first, count;
};

enum stall { STALL_NETWORK, STALL_DISK, STALL_COMMANDS, STALL_REPORTS, STALL_COUNT };

/* A state that a mounted volume has had. */
struct past_state {
    struct image image;
    wall_ns from, until;
};

struct host {
    struct mirror_world *world;
    struct replica *replica; /* NULL: it does not run */
    bool is_stalled[STALL_COUNT];

    struct mirror_copy copy;
    struct disk disk;
    struct files cache, syncing;
    uint8_t bitmaps[BITMAP_COUNT][MARKS_LEN], used[MARKS_LEN];
    struct open_request requests[REQUESTS_MAX]; /* oldest first */
    size_t request_count;
    bool is_departing;
    struct point_log *log;
    bool is_disk_full, is_disk_low, is_cramped; /* the last refuses only a thin image */
    /* What the running syncs of the records and in the background cover, by the index of the inode */
    struct synced_inode {
        uint64_t sync, name;
        size_t len;
        bool has_content, has_name;
        uint8_t header[POINT_HEADER_LEN];
    } syncing_points[2][2 * POINTS_MAX];
    mono_ns started_at, clock_wrong_until;
    int64_t clock_error;
    wall_ns began_at;         /* its epoch */
    struct past_state *state; /* the last of this mount */
    uint64_t kept_count;      /* calls of `keep` */

    struct disk snapshot;
    bool has_snapshot, has_gone_back;
    mono_ns calm_since; /* both copies have been connected and unhindered since then */
    bool may_restore;

    unsigned good_calls; /* the disk fails when it reaches 1; 0: never */

    struct link {
        struct host *peer;
        uint64_t connection; /* 0: none; both ends have the same number */
        struct wire inbox;
        uint8_t hello[REPLICA_HELLO_LEN];
        bool is_greeting;
    } links[LINK_COUNT];

    /* The file system */
    uint64_t epoch; /* 0: it is not mounted */
    struct image view, of_successor;
    bool has_successor;
    struct open_write writes[QUEUE_DEPTH]; /* that are not applied yet */
    struct flush flushes[4];
    size_t write_count, flush_count, last_end;
    struct replica_read reads[3]; /* the length of an unused one is 0 */
};

struct mirror_world {
    struct mirror_options options;
    struct prng random;
    struct sim_trace trace;
    mono_ns now;
    const char *violation;
    struct host hosts[HOSTS];
    uint64_t connections, acknowledged, promotions, restores, damages, departures, exchanges;

    struct mirror_command command; /* as committed */
    uint64_t generations[HOSTS];   /* as the managers have recorded them */
    struct mirror_command commands[HISTORY_LEN];
    struct mirror_status reports[HISTORY_LEN];

    struct flush last_flush;
    bool keeps_stalls;
    bool ignores_spares; /* the managers do, as those of an older release */
    bool is_drilling;    /* sectors may be lost on purpose */
    uint32_t next_write;
    bool is_forked[2 * STEPS_MAX]; /* by write */
    uint32_t last_discard[SECTORS];
    uint64_t discards, refusals;
    struct past_state states[2 * STEPS_MAX];
    size_t state_count;
    uint64_t points_syncs, points_read, thinnings, promises_kept;
    struct seen_point {
        wall_ns since; /* the true time */
        unsigned hosts,
            marking_hosts; /* a bit for each that has offered it, and as marked for a deploy */
        bool is_forgone;
    } seen[SEEN_MAX];
    size_t seen_count;
    bool has_lacked_room;
    unsigned low_disks; /* so far */
};

/* world.c; only the options are set */
void mirror_world_run(struct mirror_world *w, uint64_t seed, FILE *text);
void world_demand(struct mirror_world *w, bool holds, const char *violation);
void world_note(struct host *h, const char *what);
bool world_happens(struct host *h, uint64_t chance, const char *what); /* `what` may be NULL */
void world_replace_mirror(struct host *h);                             /* by an empty copy on `h` */
void world_replace_spare(struct host *h);                              /* the same */
void world_run_steps(struct mirror_world *w, uint64_t count);
bool world_is_current(const struct mirror_world *w, const struct image *image);
void world_step_replica(struct host *h);
void world_write(struct host *h, size_t at, size_t count, bool flushes);

/* disk_faults.c */
void add_disk_faults(struct mirror_world *w, struct host *h);
bool host_is_in_pair(const struct host *h); /* it is the holder or the mirror */
void watch_calm(struct mirror_world *w);
bool has_damage(const struct host *h, size_t at, size_t count);
void restore_snapshot(struct host *h);

/* point_disk.c */
extern const struct point_io point_disk_io;
void point_disk_begin_sync(struct host *h, struct point_sync which);
int point_disk_end_sync(struct host *h, struct point_sync which);
void point_disk_lose_power(struct host *h);

/* points.c */
wall_ns world_wall_time(const struct mirror_world *w);
wall_ns points_true_time(wall_ns name);
size_t points_offered(struct host *h, struct point items[2 * POINTS_MAX]);
void points_note_state(struct host *h); /* after a mount or a write */
void points_check(struct host *h);
void points_check_settled(struct host *holder, struct host *mirror);

/* retention.c */
void retention_note(struct host *h, const struct point *p);
bool retention_allows_loss(struct host *h);
void retention_note_forgoing(struct host *h, const struct point *target);
bool retention_allows_replacement(struct mirror_world *w);
bool retention_allows_exchange(struct host *spare);
void retention_check(struct host *h);

/* drills.c */
void run_drills(struct mirror_world *w);

/* disk.c */
void disk_fill_io(struct replica_io *io);
int host_use_disk(struct host *h);
void host_advance_disk(struct host *h);
void host_finish_requests(struct host *h);
void host_abandon_requests(struct host *h);
void host_write_back(struct host *h);

/* host.c */
bool host_is_thin(const struct host *h);
struct image host_image(const struct host *h); /* with the writes that wait in its queue */
bool host_has_summed(const struct host *h, size_t sector); /* since its process has started */
void host_start_replica(struct host *h);
void host_stop_replica(struct host *h, bool loses_power);
void host_use_network(struct host *h);
struct host *host_with(struct mirror_world *w, const struct mirror_copy *c); /* NULL: none */

#endif /* CHAOS_SIM_MIRROR_WORLD_H */
