/* node/worker/mirror/points/log.h - Keeps the points of one copy as an undo log, and holds each write
 * to the image back until the content that it replaces is on disk. Pure.
 *
 * All writes and syncs of the image pass through the log. point_file.h defines the terms, and
 * docs/decisions/points.md gives the reasons. The replica decides when a point is taken.
 *
 * Calls that return an error do so only if the copy must stop. A point that cannot be kept is dropped. */
#ifndef NODE_WORKER_MIRROR_POINTS_LOG_H
#define NODE_WORKER_MIRROR_POINTS_LOG_H

#include "node/worker/mirror/points/point_file.h"

/* The image, and the one sync that may run in the background. No call may call back. */
struct point_log_io {
    int (*write)(void *ctx, uint64_t offset, struct slice data);
    /* Each of these two ends with point_log_synced(). */
    void (*begin_image_sync)(void *ctx, bool with_checksums);
    void (*begin_files_sync)(void *ctx, struct point_sync which);
};

struct point_log_config {
    struct point_store store;
    const struct point_log_io *io;
    void *ctx;
    int64_t interval;  /* between two points of a volume that changes; the unit of thinning */
    size_t points_max; /* at least 4 */
    size_t held_len;   /* bytes of held writes; twice as much memory is allocated */
    size_t cache_len;  /* entries of each set of saved sectors; a power of two */
};

struct point_policy {
    int64_t keep;    /* how far back the points are to reach; 0: there are none */
    uint64_t budget; /* bytes */
    wall_ns pin;     /* the points from this time on are neither dropped nor thinned; 0: none */
    /* The image is between two states, and only the points lead to either. So the copy stops rather
     * than dropping them. */
    bool is_rewinding;
};

struct point_log;

/* Allocates all its memory, and repairs what a crash has left. Without `is_trusted`, a program that
 * keeps no points may have changed the image, so all points are dropped. */
NODISCARD int point_log_open(const struct point_log_config *cfg, bool is_trusted,
                             struct point_log **out);
void point_log_free(struct point_log *l); /* accepts NULL */

/* Nothing is dropped before the first policy. */
void point_log_set_policy(struct point_log *l, const struct point_policy *policy);
/* The disk runs low: the next steps drop the oldest points, at least an eighth of their space. */
void point_log_shrink(struct point_log *l);

/* Drops and thins points, and begins syncs. Returns 1 if it has more work, 0, or an error. */
NODISCARD int point_log_step(struct point_log *l, wall_ns now);

/* --- Points. The pointers are valid until the next call that changes the log. */

const struct point_list *point_log_points(const struct point_log *l);
const struct point *point_log_current(const struct point_log *l); /* NULL: none is current */
int64_t point_log_interval(const struct point_log *l);

/* The present state becomes the current point. False: there is no room for it. */
bool point_log_take(struct point_log *l, wall_ns since, uint64_t epoch);
/* Both change the current point, if there is one. */
NODISCARD int point_log_mark(struct point_log *l);
NODISCARD int point_log_end_current(struct point_log *l, wall_ns until);

/* --- The image. Before a write, end the current point and save the sectors that need it. A range of
 * sectors stays within an aligned group of POINT_RECORD_SECTORS, and a mask has a bit for each. */

uint64_t point_log_unsaved(const struct point_log *l, uint64_t sector, size_t count);
NODISCARD int point_log_save(struct point_log *l, uint64_t sector, uint64_t mask,
                             const uint8_t *content);
NODISCARD int point_log_write(struct point_log *l, uint64_t offset, struct slice data);

/* Applies the held writes to bytes that were read from the image. Returns whether one held write has
 * supplied them all. */
bool point_log_overlay(const struct point_log *l, uint64_t offset, uint8_t *bytes, size_t len);

/* Makes all earlier writes durable; one at a time. */
void point_log_begin_sync(struct point_log *l, bool with_checksums);
/* Takes the result of a background sync. Returns 1 if the requested sync has ended, 0, or an error. */
NODISCARD int point_log_synced(struct point_log *l, int err);

#endif /* NODE_WORKER_MIRROR_POINTS_LOG_H */
