/* mirror/points/impl.h - Declares what the parts of the undo log share. */
#ifndef MIRROR_POINTS_IMPL_H
#define MIRROR_POINTS_IMPL_H

#include "base/check.h"
#include "mirror/points/transfer.h"

#define RETRIES_PER_INTERVAL 60

/* Appends records to a point's file, and caches which sectors the file already has. A sector that
 * is evicted from the cache may be recorded twice; readers ignore the second record. */
struct record_writer {
    uint64_t file;
    uint64_t padded_len; /* the file's length with its padding, if it has any */
    struct saved_group {
        uint64_t group, sectors;
        /* One bit per sector. It is set if the sector was all zeros when saved, and has stayed
         * so. */
        uint64_t blanks;
    } * saved; /* the cache; may be NULL */
};

/* Tracks the syncs that put saved sectors and point headers on disk. They are numbered
 * consecutively, and run one after another. The syncs of a background job are not among them; see
 * struct job. */
struct files_syncs {
    uint64_t begun, ended, awaited;
    uint64_t first_file; /* the lowest file number in the running sync; 0: no sync is running */
    /* When a sync starts, it records here which point is the newest, and how long its file is. */
    uint64_t newest, newest_len;
    uint64_t newest_synced; /* the value of `newest` for the last completed sync */
    /* When a sync starts, it records here the file number of the newest confirmed point. A point is
     * confirmed once all writes before it are on disk. */
    uint64_t confirmed;
    uint64_t confirmed_on_disk; /* the value of `confirmed` for the last completed sync */
};

/* A background job. Only one runs at a time. */
struct job {
    enum job_kind { JOB_NONE, JOB_MERGE, JOB_SURVEY, JOB_CHECK, JOB_FETCH, JOB_FORGO } kind;
    enum job_stage {
        STAGE_LEARNING, /* finding out which sectors the output file, `draft`, already has */
        STAGE_COPYING,
        STAGE_SYNCING_RECORDS,
        STAGE_SYNCING_HEADER,
    } stage,
        syncing_stage;
    /* A sync is in progress. The job that started it may have been cancelled since. */
    bool is_syncing;
    /* The file number of the rewind point that the job is merging or reading. For JOB_FETCH, it
     * identifies the local point that will directly follow the fetched point. */
    uint64_t subject;
    struct point draft; /* the file to which the job appends records */
    /* The job syncs the files numbered from `syncs_from` to `draft.number`. */
    uint64_t syncs_from;
    struct point_reader reader;
};

/* A bitmap of the sectors for which the job has seen a record. */
struct seen_sectors {
    uint8_t *bits;
    uint64_t count;
    /* If not 0, the bitmap lists exactly the sectors recorded in the file with this number. The
     * next merge into that file can then reuse the bitmap. */
    uint64_t of_file;
};

struct forgoing {
    /* A rewind with --no-undo starts a job (JOB_FORGO) to find the sectors that are already saved.
     * While that job waits to start, this is the file number of the point being restored. The job
     * reads that file first. 0 if no such job is waiting. */
    uint64_t to_learn;
    struct seen_sectors covered;
};

struct survey {
    bool is_valid;
    /* How many bytes had been added to the point files when the survey began (`recorded` in struct
     * point_log). The survey becomes outdated once much more has been added. */
    uint64_t recorded;
    int64_t span; /* the age of the oldest point when the survey began */
    uint64_t len; /* the length that the files read so far would have if merged */
};

/* Two samples from which retention.c estimates how fast the point files grow. A sample records how
 * far back the rewind points reached (`span`), and how many bytes their files would take if fully
 * merged (`len`). The span of `later` is at least twice that of `earlier`.
 *
 * `oldest` is the file number of the point at which both spans begin. The samples are valid only
 * while that point is the first in the list. */
struct growth {
    uint64_t oldest;
    struct growth_sample {
        uint64_t len;
        int64_t span; /* the age of the oldest point when it was measured; 0: no sample yet */
    } earlier, later;
};

struct fetching {
    /* Identifies the gap in the history that is being filled from the other node. This is the file
     * number of the first local rewind point after the gap, or 0 if there is nothing to fetch. */
    uint64_t lacking;
    /* A rewind point is fetched as differences from a "base", which is a newer point that both
     * nodes have. This is the lowest file number to propose as the base. If the other node rejects
     * a base, the number is raised to try a later one. */
    uint64_t least_shared;
    /* The name of a fetched point that turned out to be on this node already, or all zeros. The
     * next request asks for an older point than the one named here. */
    struct point_name passed;
    /* A fetch needs a rewind point that both nodes have. This counts how often the other node has
     * rejected the proposed point when there was no later one to try. Each such refusal doubles the
     * delay before the next request. The count stops at REFUSALS_MAX. */
    unsigned refusals;
    bool shares_none;
    mono_ns retry_at;
};

/* Pauses the fetching of points while disk space is short, and for a while afterwards. */
struct shortage {
    bool is_disk_low;
    mono_ns until;
    mono_ns fetched_at;  /* the time of the latest fetch since the last shortage; 0: none */
    uint64_t fetch_room; /* the free space when the latest fetch began */
    unsigned relapses;   /* how many times in a row space has run short soon after a fetch */
};

struct sending {
    struct point_reader reader;
    uint64_t last; /* the number of the last file that `reader` needs */
    /* Set if a file that `reader` still needs has been removed. */
    bool is_outdated;
};

struct point_log {
    struct point_log_config cfg;
    struct point_policy policy;
    bool has_policy;
    /* The size in bytes to which the log must shrink because disk space is low, or 0. It returns to
     * 0 once retention.c finds nothing more to drop or merge. */
    uint64_t shrinks_to;
    int error;

    struct point_list all;
    uint64_t last_number;
    /* The file number of the oldest unconfirmed point taken by this process, or 0. A point is
     * confirmed once all writes before it are on disk. */
    uint64_t first_unconfirmed;
    struct record_writer writer;
    uint8_t *record; /* a buffer for one encoded record */

    uint64_t first_unsynced; /* the oldest file that has changed since a sync began; 0: none */
    bool has_unsynced_names, has_unsynced_removals;
    struct files_syncs syncs;
    /* `newest_in_image_sync` is the number of the point that was newest when the latest sync of the
     * volume's disk image began. When that sync ends, the number is copied to `newest_on_image`.
     * All writes made before that point are then on disk. */
    uint64_t newest_in_image_sync, newest_on_image;

    mono_ns now; /* the time passed to the last point_log_step() or point_log_take() */
    /* The time at which this process last took a rewind point. The initial value is the time of the
     * first point_log_step(). */
    mono_ns newest_at;
    bool has_now, has_taken, was_absent;
    bool leaves_gap; /* before the next point */
    /* The bytes that this process has added to the point files by saving sectors or fetching
     * points. Records copied by a merge do not count. */
    uint64_t recorded;

    bool needs_review;
    /* `review_at` is the earliest time at which retention.c next decides which rewind points to
     * keep. It starts no merge before `merge_at`. */
    mono_ns review_at, merge_at;
    mono_ns read_at; /* after a read has lacked resources, no job begins before this time */
    struct point_summary summary;
    struct job job;
    struct seen_sectors seen;
    struct forgoing forgoing;
    struct survey survey;
    struct growth growth;
    struct fetching fetching;
    struct shortage shortage;
    /* The figure of the last point_log_set_disk_room(), minus the bytes fetched since then. */
    uint64_t disk_room;
    struct sending sending;
    /* Files with a lower number than this still have to be checked for damage. 0 if no check is
     * running. */
    uint64_t check_below;
    uint32_t damage_count;
};

static inline struct point *newest_point(const struct point_log *l)
{
    DCHECK(l->all.items != NULL); /* tells the analyzer that NULL means an empty list */
    return l->all.count == 0 ? NULL : &l->all.items[l->all.count - 1];
}

static inline struct point_name name_of(const struct point *p)
{
    return (struct point_name){ p->since, p->epoch };
}

/* Returns whether `p` is an undo point. A rewind first takes such a point, for use by --undo.
 * Everything that the rewind overwrites is saved in it, so it can be large.
 *
 * Undo points are exempt from the log's space budget. Otherwise one rewind could evict older points
 * that the user needs for a second attempt. */
static inline bool is_undo_point(const struct point *p)
{
    return p->is_marked && p->purpose == POINT_FOR_REWIND;
}

/* log.c */
void log_note_error(struct point_log *l, int err);
struct point *log_find_number(const struct point_log *l, uint64_t number);
uint64_t log_used(const struct point_log *l);
void log_note_change(struct point_log *l);
void log_set_unmeasured(struct point_log *l, struct point *p);
void log_set_unmeasured_before(struct point_log *l, const struct point *p);
void log_set_time(struct point_log *l, mono_ns now);
void log_insert_before(struct point_log *l, struct point *at, const struct point *p);
void log_drop_at(struct point_log *l, size_t index);
void log_sync_removals(struct point_log *l);
void log_drop_oldest(struct point_log *l);
void log_drop_damaged(struct point_log *l, uint64_t number);
bool log_may_drop_oldest(const struct point_log *l);
void log_drop_all(struct point_log *l);
void log_give_up(struct point_log *l, int err);
void log_mark(struct point_log *l, struct point *p, enum point_purpose purpose);
void log_rewrite_header(struct point_log *l, const struct point *p);
void writer_reset(const struct point_log *l, struct record_writer *w, uint64_t file);
uint64_t writer_unsaved(const struct point_log *l, const struct record_writer *w, uint64_t sector,
                        size_t count);
void writer_pad(struct point_log *l, struct record_writer *w, const struct point *p);
NODISCARD int writer_append(struct point_log *l, struct record_writer *w, struct point *p,
                            const struct point_record *r);

/* invariants.c */
void log_check_invariants(const struct point_log *l);

/* recover.c */
NODISCARD int log_recover(struct point_log *l, bool is_trusted);

/* job.c */
bool job_may_begin(const struct point_log *l);
void job_begin(struct point_log *l, enum job_kind kind, uint64_t subject);
void job_cancel(struct point_log *l);
void job_step(struct point_log *l);
NODISCARD int job_append(struct point_log *l, const struct point_record *r);
bool job_wants_sync(const struct point_log *l);
struct point_sync job_begin_sync(struct point_log *l);
void job_synced(struct point_log *l, int err);
void job_give_up(struct point_log *l);
bool job_read_file(struct point_log *l, uint64_t number);
bool seen_reset(struct point_log *l); /* false: there is no memory */
uint64_t seen_add(struct point_log *l, const struct point_record *r);
void seen_free(struct point_log *l);

/* merge.c */
void merge_begin(struct point_log *l, const struct point *victim);
void merge_take_record(struct point_log *l, const struct point_record *r);
void merge_end_file(struct point_log *l);
void merge_commit_header(struct point_log *l);
void merge_finish(struct point_log *l);

/* forgo.c */
bool forgo_may_return(const struct point_log *l, const struct point *p);
bool forgo_drop_oldest(struct point_log *l);
void forgo_step(struct point_log *l);
void forgo_end_file(struct point_log *l);
uint64_t forgo_covered(const struct point_log *l, uint64_t sector, size_t count);
void forgo_end(struct point_log *l);

/* survey.c */
void survey_begin(struct point_log *l);
void survey_take_record(struct point_log *l, const struct point_record *r);
void survey_end_file(struct point_log *l);
void check_next_file(struct point_log *l);

/* lacks.c */
void log_set_lacks_past(struct point_log *l, struct point *p, bool lacks_past);
void lacks_review(struct point_log *l);
struct point *lacks_next(struct point_log *l);
void lacks_settle(struct point_log *l, struct point *p);
void lacks_compare_anew(struct point_log *l);
void lacks_note_shortage(struct point_log *l);

/* transfer.c */
bool log_may_be_earlier(const struct point_log *l, struct point_name a, struct point_name b);
void fetch_commit_header(struct point_log *l);
void fetch_finish(struct point_log *l);

#endif /* MIRROR_POINTS_IMPL_H */
