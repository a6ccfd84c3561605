/* node/worker/storage/backup/history.h - Decides from the snapshots in a repository which one a restore takes, and
 * which ones the retention may remove: docs/formats/stack-backups.md. Does no I/O. */
#ifndef NODE_WORKER_STORAGE_BACKUP_HISTORY_H
#define NODE_WORKER_STORAGE_BACKUP_HISTORY_H

#include <string.h>

#include "base/fields/fields.h"

/* The beginnings of tags */
#define TAG_CLUSTER "cluster-"
/* Marks a snapshot that was taken only because another volume was due for a backup. For example, a
 * task mounts volume A (due hourly) and volume B (due daily). A task's volumes are backed up
 * together, so B gets extra hourly snapshots. These have this tag instead of TAG_CLUSTER. They do
 * not count towards limits such as --keep-last, so they cannot push out B's daily snapshots. */
#define TAG_COMPANION "companion-"
/* Used instead of TAG_CLUSTER on a snapshot that belongs to a backup of a whole stack. */
#define TAG_PART   "part-"
#define TAG_LOCAL  "local-" /* followed by the cluster's ID: the volume had no claim */
#define TAG_NODE   "node-"  /* beside TAG_LOCAL: the ID of the node that had that volume */
#define TAG_STACK  "stack-"
#define TAG_BACKUP "backup-" /* followed by the ID of a stack's backup */
#define TAG_SET    "set-"
#define TAG_MEMBER "member-"
#define TAG_JOB    "job-"
#define TAG_SIZE   "size-"
#define TAG_FORM   "form-" /* followed by an enum saved_form, unless it is a directory */
/* These three are on a snapshot whose files have the inodes and ctimes that they had in the volume.
 * A file whose ctime lies between the two times may lack a write that this ctime stands for. */
#define TAG_LINEAGE  "lineage-"
#define TAG_SYNCED   "synced-"
#define TAG_CAPTURED "captured-"
/* On a snapshot that was added to a repository with damage that could not be repaired. Its value is
 * the beginning of the ID of a changed file, or "index". */
#define TAG_DAMAGED "damaged-"

#define HISTORY_MAX 200000

/* The names in JSON are restic's. */
#define SNAPSHOT_RECORD_FIELDS(X, S)                       \
    X(S, 1, STR, LEN(1, 64), id, "id", REQUIRED)           \
    X(S, 2, TIME, ANY, time, "time", OPTIONAL)             \
    X(S, 3, LIST_STR, COUNT(4096), tags, "tags", OPTIONAL) \
    X(S, 4, BOOL, ANY, is_expired, NULL, OPTIONAL) /* its volume's retention does not want it */
FIELDS_STRUCT(snapshot_record, SNAPSHOT_RECORD_FIELDS);

#define BACKUP_HISTORY_FIELDS(X, S)                                                          \
    X(S, 1, LIST, OF(snapshot_record, HISTORY_MAX), list, NULL, OPTIONAL) /* oldest first */ \
    X(S, 2, STR, ANY, volume, NULL, OPTIONAL)                                                \
    X(S, 3, BOOL, ANY, is_companion, NULL, OPTIONAL) /* in the present job */                \
    X(S, 4, STR, ANY, error, NULL, OPTIONAL)         /* why the list is not known */         \
    X(S, 5, TIME, ANY, listed_at, NULL, OPTIONAL)                                            \
    /* A snapshot that the list lacks, because it cannot be read. */                         \
    X(S, 6, STR, ANY, unreadable, NULL, OPTIONAL)
FIELDS_STRUCT(backup_history, BACKUP_HISTORY_FIELDS);

/* Of all volumes in one backup or restore. */
#define SET_HISTORY_FIELDS(X, S) X(S, 1, LIST, OF(backup_history, 4096), members, NULL, OPTIONAL)
FIELDS_STRUCT(set_history, SET_HISTORY_FIELDS);

/* Borrows the rest of the first tag that begins so; "": none. */
static inline const char *snapshot_tag(const struct snapshot_record *s, const char *prefix)
{
    for (size_t i = 0; i < s->tags.count; i++)
        if (strncmp(s->tags.items[i], prefix, strlen(prefix)) == 0)
            return s->tags.items[i] + strlen(prefix);
    return "";
}

bool snapshot_is_of(const struct snapshot_record *s, const struct id *cluster);

/* Whether that node of the cluster has saved it, from a volume without a claim. */
bool snapshot_is_local(const struct snapshot_record *s, const struct id *cluster,
                       const struct id *node);

/* Borrows the snapshot from which a backup may take unchanged files: the cluster's newest, if it has
 * this lineage. NULL: none. */
const struct snapshot_record *history_parent(const struct backup_history *h,
                                             const struct id *cluster, const char *lineage);

/* One of `count` parts of a repository's data, as restic divides it. Number 0: none. */
struct data_part {
    unsigned number, count;
};

/* Chooses the data that the next backup reads back: all of a small repository, and otherwise a 32nd
 * on each day. A part with known damage is read until that is gone. */
struct data_part history_part_to_check(const struct backup_history *h);

enum keep_period { KEEP_LAST, KEEP_DAILY, KEEP_WEEKLY, KEEP_MONTHLY };

/* Returns the number for one of restic's --keep options. restic counts from the latest date down,
 * so snapshots with future dates would use up `keep`. The result is `keep` plus the periods that
 * the cluster's snapshots with future dates occupy. */
uint32_t history_keep_count(const struct backup_history *h, const struct id *cluster, uint32_t keep,
                            enum keep_period period);

/* Where the volume shrank to less than a quarter, the snapshot before does not expire. Nor does the one
 * after, by which later runs see the same. */
void history_spare_shrinks(struct backup_history *h, const struct id *cluster);

/* A snapshot of a set expires only if every volume of that set is known to want it no more. */
void history_spare_sets(struct backup_history *h, const struct set_history *all);

/* Whether any snapshot is a part of a stack's backup. */
bool history_has_parts(const struct backup_history *h);

/* Removes from `h` the parts of the stack backups that `catalog` does not list. Such a backup has
 * failed or is unfinished, so the stack's other volumes may lack that moment.
 *   ERR_NOT_FOUND: nothing else is left; `why` names the newest part */
NODISCARD int history_drop_unlisted(struct backup_history *h, const struct backup_history *catalog,
                                    struct errmsg *why);

/* Chooses a snapshot of the volume that is no companion: that whose id begins with `id`; with "" the
 * cluster's newest whose set is whole, or else any such; one with a future date only for lack of others.
 * *out borrows the part that `volume` has in its set; NULL: it has none.
 *   ERR_NOT_FOUND; ERR_UNAVAILABLE: a repository that it needs is not known */
NODISCARD int history_choose(const struct set_history *all, const char *id,
                             const struct id *cluster, const char *volume,
                             const struct snapshot_record **out, struct errmsg *why);

#endif /* NODE_WORKER_STORAGE_BACKUP_HISTORY_H */
