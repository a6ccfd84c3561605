/* node/worker/volumes/history.h - Decides from the snapshots in a repository which one a restore takes, and
 * which ones the retention may remove: docs/formats/volume-backups.md. Does no I/O. */
#ifndef NODE_WORKER_VOLUMES_HISTORY_H
#define NODE_WORKER_VOLUMES_HISTORY_H

#include "base/fields/fields.h"

/* The beginnings of tags */
#define TAG_CLUSTER "cluster-"
#define TAG_JOB     "job-"
#define TAG_SIZE    "size-"

#define HISTORY_MAX 200000

/* The names in JSON are restic's. */
#define SNAPSHOT_RECORD_FIELDS(X, S)                       \
    X(S, 1, STR, LEN(1, 64), id, "id", REQUIRED)           \
    X(S, 2, TIME, ANY, time, "time", OPTIONAL)             \
    X(S, 3, LIST_STR, COUNT(4096), tags, "tags", OPTIONAL) \
    X(S, 4, BOOL, ANY, is_expired, NULL, OPTIONAL) /* its volume's retention does not want it */
FIELDS_STRUCT(snapshot_record, SNAPSHOT_RECORD_FIELDS);

#define BACKUP_HISTORY_FIELDS(X, S) \
    X(S, 1, LIST, OF(snapshot_record, HISTORY_MAX), list, NULL, OPTIONAL) /* oldest first */
FIELDS_STRUCT(backup_history, BACKUP_HISTORY_FIELDS);

/* Borrows the rest of the first tag that begins so; "": none. */
const char *snapshot_tag(const struct snapshot_record *s, const char *prefix);
bool snapshot_is_of(const struct snapshot_record *s, const struct id *cluster);

/* Where the volume shrank to less than a quarter, the snapshot before does not expire. Nor does the one
 * after, by which later runs see the same. */
void history_spare_shrinks(struct backup_history *h, const struct id *cluster);

/* The snapshot whose id begins with `id`; with "" the cluster's newest, or else any newest. NULL: none. */
const struct snapshot_record *history_choose(const struct backup_history *h, const char *id,
                                             const struct id *cluster);

#endif /* NODE_WORKER_VOLUMES_HISTORY_H */
