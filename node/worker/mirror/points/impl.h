/* node/worker/mirror/points/impl.h - Declares what the parts of the undo log share. */
#ifndef NODE_WORKER_MIRROR_POINTS_IMPL_H
#define NODE_WORKER_MIRROR_POINTS_IMPL_H

#include "node/worker/mirror/points/log.h"

/* A file that gets records, with the sectors that it has. The set may forget a sector. The file then
 * gets a second record of it, which readers ignore. */
struct record_writer {
    uint64_t file;
    uint64_t padded_len; /* of the file, if that is more than its records take */
    struct saved_group {
        uint64_t group, sectors;
    } * saved;
};

/* The syncs of the points' files are numbered, and one runs at a time. */
struct files_syncs {
    uint64_t begun, ended, awaited;
    uint64_t first_file;         /* of the running sync; 0: none runs */
    uint64_t newest, newest_len; /* of the newest point when the last sync began */
    uint64_t newest_synced;      /* the same point, once that sync has ended */
};

struct thinning {
    bool is_running, has_read_all, is_syncing;
    struct point draft; /* replaces the point of its number, and all before `draft.next` */
    wall_ns retry_at;
    struct point_reader reader;
    struct record_writer writer;
};

struct point_log {
    struct point_log_config cfg;
    struct point_policy policy;
    bool has_policy;
    uint64_t shrinks_to; /* bytes, while the disk runs low; else 0 */
    int error;

    struct point_list all;
    uint64_t last_number;
    uint64_t first_unconfirmed; /* of the points that this process has taken; 0: none */
    struct record_writer writer;
    uint8_t *record; /* room for one */

    uint64_t first_unsynced; /* the oldest file that has changed since a sync began; 0: none */
    bool has_unsynced_names, has_unsynced_removals;
    struct files_syncs syncs;
    uint64_t newest_in_image_sync,
        newest_on_image; /* points whose earlier writes that sync covers */

    struct thinning thinning;
};

static inline struct point *newest_point(const struct point_log *l)
{
    return l->all.count == 0 ? NULL : &l->all.items[l->all.count - 1];
}

/* log.c */
void log_note_error(struct point_log *l, int err);
struct point *log_find_number(const struct point_log *l, uint64_t number);
uint64_t log_used(const struct point_log *l);
void log_drop_at(struct point_log *l, size_t index);
bool log_may_drop_oldest(const struct point_log *l);
void log_drop_all(struct point_log *l);
void log_give_up(struct point_log *l, int err);
void log_rewrite_header(struct point_log *l, const struct point *p);
void writer_reset(const struct point_log *l, struct record_writer *w, uint64_t file);
uint64_t writer_unsaved(const struct point_log *l, const struct record_writer *w, uint64_t sector,
                        size_t count);
void writer_pad(struct point_log *l, struct record_writer *w, const struct point *p);
NODISCARD int writer_append(struct point_log *l, struct record_writer *w, struct point *p,
                            const struct point_record *r);

/* recover.c */
NODISCARD int log_recover(struct point_log *l, bool is_trusted);

/* thin.c */
bool thinning_step(struct point_log *l, wall_ns now); /* true: it has more work */
void thinning_cancel(struct point_log *l);
bool thinning_wants_sync(const struct point_log *l);
void thinning_synced(struct point_log *l, int err);

#endif /* NODE_WORKER_MIRROR_POINTS_IMPL_H */
