/* mirror/points/log.h - Keeps the points (past states) of one copy of a volume as an
 * undo log. Before a sector of the volume's disk image is overwritten, its old content must be
 * durable in this log. Pure.
 *
 * point_file.h defines the terms, and docs/decisions/points.md explains the design. The caller
 * (protocol/replica.h) decides when to take a point. The caller also runs background syncs at the
 * log's request.
 *
 * A function returns an error only if this node must stop using its copy of the volume. If a point
 * merely cannot be kept, the log drops it and reports success. */
#ifndef MIRROR_POINTS_LOG_H
#define MIRROR_POINTS_LOG_H

#include "mirror/points/point_file.h"

struct point_log_config {
    struct point_store store;
    /* The time between two points while the volume is being written. The retention rules measure
     * ages in multiples of it. */
    int64_t interval;
    size_t points_max;     /* at least 4 */
    size_t step_len;       /* a background job reads about this many bytes in one step */
    size_t draft_sync_len; /* a background job syncs its output after this many bytes */
    /* How many file numbers to skip when this copy has missed points. The missed points get those
     * numbers when they are fetched from the other copy. 0 disables fetching. */
    uint64_t gap_len;
    /* The maximum padding after a file's last record, in bytes; less than 63 sectors. */
    size_t padding_len;
    /* The number of entries in the cache that remembers which sectors are already saved. Must be a
     * power of two. */
    size_t cache_len;
};

struct point_policy {
    int64_t keep;    /* how long points are kept, in nanoseconds; 0 disables points */
    uint64_t budget; /* the bytes that the points may use */
    /* The earliest time that a running operation, such as a rewind, needs to read; or 0. While it
     * is set, no points are merged. Points that end at or after this time are also not dropped for
     * their age or size. */
    wall_ns pin;
    /* Set while a rewind has partly rewritten the disk image. Normally, if the log cannot write its
     * files, it drops all points and lets the volume continue. A rewind needs the points to finish
     * or to roll back, so with this flag the log keeps them and returns the error. */
    bool is_rewinding;
    bool packs; /* records in new files omit their runs of zeros; see zero_runs.h */
    uint64_t volume_size;
};

/* Statistics about all points. The figures may be out of date by up to 1/60 of `interval`, normally
 * one second. */
struct point_summary {
    uint64_t used; /* bytes */
    int64_t
        reach; /* how far back the points will go at the measured rate of writes; 0: not known yet */
    /* The budget, in bytes, that is needed to keep points for the whole retention time (`keep`). */
    uint64_t needed;
};

struct point_log;

/* Opens the log of rewind points, and recovers it after a crash. Pass false for `is_trusted` if a
 * program may have changed the volume's disk image without updating the log. All points are then
 * dropped. */
NODISCARD int point_log_open(const struct point_log_config *cfg, bool is_trusted,
                             struct point_log **out);
void point_log_free(struct point_log *l); /* accepts NULL */

/* Sets the retention limits. Until the first call, no point is dropped for its age or size. */
void point_log_set_policy(struct point_log *l, const struct point_policy *policy);
/* Tells the log whether disk space is low. Each call with `is_low` set asks the log to shrink by an
 * eighth. point_log_step() does the shrinking. */
void point_log_set_disk_low(struct point_log *l, bool is_low);
/* Tells the log how many more bytes can be written before disk space is low. Only the fetching of
 * points is limited by this figure. Until the first call, there is no limit. */
void point_log_set_disk_room(struct point_log *l, uint64_t bytes);

/* Does some background work: merges, drops and checks points. Returns 1 if more work is ready, 0 if
 * not, or a negative error. */
NODISCARD int point_log_step(struct point_log *l, mono_ns now);
struct point_summary point_log_summary(const struct point_log *l);

/* Starts checking all point files for damage; later calls of point_log_step() do the work. A
 * damaged file is dropped together with the points that depend on it. Those points are then fetched
 * again from the other copy. */
void point_log_begin_check(struct point_log *l);
bool point_log_is_checking(const struct point_log *l);
/* Returns the number of damaged files found since the last call. */
uint32_t point_log_take_damage_count(struct point_log *l);

/* --- Points. The pointers are valid until the next call that changes the log. */

const struct point_list *point_log_points(const struct point_log *l);
/* Returns the newest rewind point if the volume has not been written since, or else NULL. Also
 * returns NULL if a crash happened before the writes preceding that point were confirmed to be on
 * disk. Some of those writes may be lost. */
const struct point *point_log_current(const struct point_log *l);
int64_t point_log_interval(const struct point_log *l);

/* Creates a rewind point that represents the current contents of the volume's disk image. `since`
 * becomes its timestamp. Returns false if there is no room for the point. */
bool point_log_take(struct point_log *l, wall_ns since, uint64_t epoch, mono_ns now);
/* These two functions update the rewind point returned by point_log_current(), if there is one.
 *   - point_log_mark() records that it was explicitly requested, for example by a deploy.
 *   - point_log_end_current() records that the volume stayed in that state up to `until`. */
NODISCARD int point_log_mark(struct point_log *l, enum point_purpose purpose);
NODISCARD int point_log_end_current(struct point_log *l, wall_ns until);
/* Corrects a rewind point that was created while the clock was wrong. Adds `step` nanoseconds to
 * the timestamps in the point file `number`. */
NODISCARD int point_log_redate(struct point_log *l, uint64_t number, int64_t step);

/* Prepares for a rewind with --no-undo. The point at `time` is called the target.
 *
 * Each point's file links to a newer one. A point is read by following that chain, and using the
 * first record found for each sector. This function keeps the target, and the older points whose
 * chain leads through the target's file. It discards all other points.
 *
 * If the target's file or a later one already has a sector, a further record would never be read.
 * So until the next point is taken, such sectors are overwritten without being saved; see forgo.c.
 * point_log_step() first has to find those sectors. The caller must delay writes until
 * point_log_is_learning() returns false. */
NODISCARD int point_log_forgo_after(struct point_log *l, wall_ns time);
bool point_log_is_learning(const struct point_log *l);

/* --- The disk image. Before a write, end the current point and save the sectors that need it. A range of
 * sectors stays within an aligned group of POINT_RECORD_SECTORS, and a mask has a bit for each. */

uint64_t point_log_unsaved(const struct point_log *l, uint64_t sector, size_t count);
/* Records the old content of the sectors in `mask`. A `content` of NULL stands for zeros. */
NODISCARD int point_log_save(struct point_log *l, uint64_t sector, uint64_t mask,
                             const uint8_t *content);

/* Counts the bytes that a write puts into previously all-zero sectors, and adds them to the newest
 * point's `added` field. The write may have any length. Call point_log_save() for its sectors
 * first. */
void point_log_note_write(struct point_log *l, uint64_t sector, struct slice data);

/* Tells the caller whether a write to the volume must wait for the log to be synced. Call it
 * between point_log_save() and the write, because the overwritten data must first be durable in the
 * log. Returns 0 if the write may proceed now. Otherwise returns a ticket; wait until
 * point_log_has_synced() returns true for that ticket. */
uint64_t point_log_hold(struct point_log *l);
bool point_log_has_synced(const struct point_log *l, uint64_t hold);

/* --- Syncs */

/* Returns true if the caller should now sync the point files described in `*out`, and then call
 * point_log_synced(). At most two such syncs run at once. */
bool point_log_next_sync(struct point_log *l, struct point_sync *out);
NODISCARD int point_log_synced(struct point_log *l, struct point_sync which, int err);

/* When point_log_wants_image_sync() returns true, the caller syncs the volume's disk image. It
 * reports the start and end of that sync with the other two functions. The sync must cover all
 * writes issued before it began. Only one such sync may run at a time. */
bool point_log_wants_image_sync(const struct point_log *l);
void point_log_image_sync_begins(struct point_log *l);
NODISCARD int point_log_image_synced(struct point_log *l);

#endif /* MIRROR_POINTS_LOG_H */
