/* node/worker/mirror/points/log.h - Keeps the points of one copy as an undo log, and says when a write may go to the
 * image: once the content that it replaces is on disk. Pure.
 *
 * point_file.h defines the terms, and docs/decisions/points.md gives the reasons. The replica decides when a point is
 * taken, and carries out the log's syncs in the background.
 *
 * Calls that return an error do so only if the copy must stop. A point that cannot be kept is dropped. */
#ifndef NODE_WORKER_MIRROR_POINTS_LOG_H
#define NODE_WORKER_MIRROR_POINTS_LOG_H

#include "node/worker/mirror/points/point_file.h"

struct point_log_config {
    struct point_store store;
    /* The time between two points of a volume that changes; the unit of thinning. */
    int64_t interval;
    size_t points_max;     /* at least 4 */
    size_t step_len;       /* a background job reads about this many bytes in one step */
    size_t draft_sync_len; /* work in the background syncs its file after this many bytes */
    /* How many file numbers to leave free for points that this copy has missed; 0 disables
     * fetching. */
    uint64_t gap_len;
    /* The maximum padding after a file's last record, in bytes; less than 63 sectors. */
    size_t padding_len;
    size_t cache_len; /* the number of entries of the set of saved sectors; a power of two */
};

struct point_policy {
    int64_t keep;    /* how far back the points are to reach; 0: there are none */
    uint64_t budget; /* bytes */
    wall_ns pin;     /* the points from this time on are neither dropped nor thinned; 0: none */
    /* The image is between two states, and only the points lead to either. So the copy stops rather
     * than dropping them. */
    bool is_rewinding;
    bool packs; /* new files get packed records: zero_runs.h */
    uint64_t volume_size;
};

/* Figures about all points. They are at most a sixtieth of an interval old. */
struct point_summary {
    uint64_t used; /* bytes */
    int64_t
        reach; /* how far back the points will go at the measured rate of writes; 0: not known yet */
    uint64_t needed; /* the budget with which the points would reach back for all of `keep` */
};

struct point_log;

/* Opens the log, and recovers it after a crash. If `is_trusted` is false, all points are dropped,
 * because a program that keeps no points may have changed the image. */
NODISCARD int point_log_open(const struct point_log_config *cfg, bool is_trusted,
                             struct point_log **out);
void point_log_free(struct point_log *l); /* accepts NULL */

/* Nothing is dropped before the first policy. */
void point_log_set_policy(struct point_log *l, const struct point_policy *policy);
/* After each call with `is_low` set, the next steps free an eighth of the points' space. */
void point_log_set_disk_low(struct point_log *l, bool is_low);

/* Merges, drops and checks points. Returns 1 if it has more work, 0, or an error. */
NODISCARD int point_log_step(struct point_log *l, mono_ns now);
struct point_summary point_log_summary(const struct point_log *l);

/* Starts a check of all files, which the next steps carry out. A damaged file is dropped together
 * with the points that depend on it, to be fetched again from the other copy. */
void point_log_begin_check(struct point_log *l);
bool point_log_is_checking(const struct point_log *l);
/* Returns the number of damaged files found since the last call. */
uint32_t point_log_take_damage_count(struct point_log *l);

/* --- Points. The pointers are valid until the next call that changes the log. */

const struct point_list *point_log_points(const struct point_log *l);
const struct point *point_log_current(const struct point_log *l); /* NULL: none is current */
int64_t point_log_interval(const struct point_log *l);

/* The present state becomes the current point. False: there is no room for it. */
bool point_log_take(struct point_log *l, wall_ns since, uint64_t epoch, mono_ns now);
/* Both change the current point, if there is one. */
NODISCARD int point_log_mark(struct point_log *l, enum point_purpose purpose);
NODISCARD int point_log_end_current(struct point_log *l, wall_ns until);
/* Adds `step` to the times of a point that was taken while the clock was wrong. */
NODISCARD int point_log_redate(struct point_log *l, uint64_t number, int64_t step);

/* Prepares a rewind without an undo: discards all points except the one at `time` and those whose
 * chain leads to it. Until the next point, a sector that already has a record in that chain is not
 * saved again. The next steps find those sectors; writes should wait while point_log_is_learning()
 * is true. */
NODISCARD int point_log_forgo_after(struct point_log *l, wall_ns time);
bool point_log_is_learning(const struct point_log *l);

/* --- The image. Before a write, end the current point and save the sectors that need it. A range of
 * sectors stays within an aligned group of POINT_RECORD_SECTORS, and a mask has a bit for each. */

uint64_t point_log_unsaved(const struct point_log *l, uint64_t sector, size_t count);
/* A `content` of NULL stands for zeros. */
NODISCARD int point_log_save(struct point_log *l, uint64_t sector, uint64_t mask,
                             const uint8_t *content);

/* Counts the bytes that a write puts into blank space, in the newest point's `added`. The write may
 * have any length. Call this after saving its sectors. */
void point_log_note_write(struct point_log *l, uint64_t sector, struct slice data);

/* Returns the number of the sync of the points' files that must complete before a write issued now
 * may go to the image; 0: the write need not wait. */
uint64_t point_log_hold(struct point_log *l);
bool point_log_has_synced(const struct point_log *l, uint64_t hold);

/* --- Syncs */

/* Returns whether files are to be synced now. At most two such syncs are under way. */
bool point_log_next_sync(struct point_log *l, struct point_sync *out);
NODISCARD int point_log_synced(struct point_log *l, struct point_sync which, int err);

/* A sync of the image makes all writes durable that were issued before it began. Only one runs at a
 * time. */
bool point_log_wants_image_sync(const struct point_log *l);
void point_log_image_sync_begins(struct point_log *l);
NODISCARD int point_log_image_synced(struct point_log *l);

#endif /* NODE_WORKER_MIRROR_POINTS_LOG_H */
