/* node/shared/object/volume_backup.h - These types record the backups of a volume: docs/formats/volume-backups.md.
 *
 * The managers keep the settings and one job in the volume. The job's node gets it as a command for a copy
 * (volume_copy.h), and the two secrets as rows of its assignment. */
#ifndef NODE_SHARED_OBJECT_VOLUME_BACKUP_H
#define NODE_SHARED_OBJECT_VOLUME_BACKUP_H

#include "node/shared/object/common.h"

#define BACKUP_SNAPSHOTS_MAX 256 /* the newest are listed */
#define BACKUP_ERROR_MAX     1024

/* One refresh, backup or restore of several volumes: docs/decisions/volume-sets.md. Zeros: of one volume. */
#define VOLUME_SET_FIELDS(X, S)          \
    X(S, 1, ID, ANY, id, NULL, OPTIONAL) \
    X(S, 2, U32, ANY, size, NULL, OPTIONAL)
FIELDS_STRUCT(volume_set, VOLUME_SET_FIELDS);

#define SET_IS_BROKEN "it was cancelled for another volume of the same task; try again"

#define BACKUP_SETTINGS_FIELDS(X, S)                                          \
    X(S, 1, STR, LEN(1, 1024), repository, "Repository", SENSITIVE(REQUIRED)) \
    X(S, 2, STR, LEN(1, 64), password, "PasswordSecret", REQUIRED)            \
    X(S, 3, STR, LEN(64), credentials, "CredentialsSecret", OPTIONAL)         \
    X(S, 4, STR, LEN(2048), host_key, "HostKey", OPTIONAL)                    \
    X(S, 5, STR, LEN(256), schedule, "Schedule", OPTIONAL)                    \
    X(S, 6, STR, LEN(4096), hook, "Hook", SENSITIVE(OPTIONAL))                \
    X(S, 7, U32, RANGE(0, 100000), keep_last, "KeepLast", OPTIONAL)           \
    X(S, 8, U32, RANGE(0, 100000), keep_daily, "KeepDaily", OPTIONAL)         \
    X(S, 9, U32, RANGE(0, 100000), keep_weekly, "KeepWeekly", OPTIONAL)       \
    X(S, 10, U32, RANGE(0, 100000), keep_monthly, "KeepMonthly", OPTIONAL)
FIELDS_STRUCT(backup_settings, BACKUP_SETTINGS_FIELDS);

/* The names in JSON are also restic's, but for their case. */
#define BACKUP_SNAPSHOT_FIELDS(X, S)             \
    X(S, 1, STR, LEN(1, 64), id, "ID", REQUIRED) \
    X(S, 2, TIME, ANY, time, "Time", ALWAYS)
FIELDS_STRUCT(backup_snapshot, BACKUP_SNAPSHOT_FIELDS);

#define BACKUP_COMMAND_FIELDS(X, S)                                                     \
    X(S, 1, STRUCT, backup_settings, settings, NULL, REQUIRED)                          \
    X(S, 2, ID, ANY, password_id, NULL, REQUIRED)                                       \
    X(S, 3, ID, ANY, credentials_id, NULL, OPTIONAL)                                    \
    X(S, 4, STR, LEN(64), snapshot, NULL, OPTIONAL) /* to restore; "": the newest */    \
    X(S, 5, ID, ANY, cluster_id, NULL, OPTIONAL)                                        \
    X(S, 6, BOOL, ANY, must_exist, NULL, OPTIONAL)   /* the node makes no repository */ \
    X(S, 7, BOOL, ANY, is_companion, NULL, OPTIONAL) /* asked for another volume of its set */
FIELDS_STRUCT(backup_command, BACKUP_COMMAND_FIELDS);

#define BACKUP_STEP_LIST(E)                                                    \
    E(BACKUP_SAVING, 0, "saving")                                              \
    E(BACKUP_LISTING, 1, "listing")                                            \
    E(BACKUP_FETCHING, 2, "fetching") /* this and the rest are of a restore */ \
    E(BACKUP_STOPPING, 3, "stopping")                                          \
    E(BACKUP_INSTALLING, 4, "installing")
FIELDS_ENUM(backup_step, BACKUP_STEP_LIST);

#define BACKUP_JOB_FIELDS(X, S)                                                            \
    X(S, 1, ID, ANY, id, "ID", REQUIRED)                                                   \
    X(S, 2, ID, ANY, node_id, "NodeID", REQUIRED)                                          \
    X(S, 3, ENUM, backup_step, step, "Step", ALWAYS)                                       \
    X(S, 4, STRUCT, backup_command, command, NULL, REQUIRED)                               \
    X(S, 5, U64, ANY, epoch, NULL, OPTIONAL)                                               \
    X(S, 6, DURATION, RANGE(0, INT64_MAX), max_pause, NULL, OPTIONAL)                      \
    X(S, 7, TIME, ANY, taken_at, NULL, OPTIONAL) /* of what was saved or fetched */        \
    X(S, 8, STRUCT, volume_set, set, NULL, OPTIONAL)                                       \
    X(S, 9, BOOL, ANY, is_done, NULL, OPTIONAL) /* with this step; it waits for its set */ \
    X(S, 10, STR, LEN(BACKUP_ERROR_MAX), error, NULL, OPTIONAL)                            \
    X(S, 15, STR, LEN(BACKUP_ERROR_MAX), obstacle, NULL, OPTIONAL) /* to installing */
FIELDS_STRUCT(backup_job, BACKUP_JOB_FIELDS);

#define VOLUME_BACKUP_FIELDS(X, S)                                                                 \
    X(S, 1, OPT, backup_settings, settings, "Settings", OPTIONAL)                                  \
    X(S, 2, OPT, backup_job, job, "Job", OPTIONAL)                                                 \
    X(S, 3, ID, ANY, last_job, "LastJob", OPTIONAL)                                                \
    X(S, 4, STR, LEN(BACKUP_ERROR_MAX), last_job_error, "LastJobError", OPTIONAL)                  \
    X(S, 5, TIME, ANY, good_at, "GoodAt", OPTIONAL) /* of the last good backup's data */           \
    X(S, 6, STR, LEN(BACKUP_ERROR_MAX), error, "Error", OPTIONAL) /* of the last backup */         \
    X(S, 7, TIME, ANY, next_at, "NextAt", OPTIONAL)                                                \
    X(S, 8, TIME, ANY, unbound_at, NULL, OPTIONAL) /* the volume's, as a user has seen it */       \
    X(S, 9, LIST, OF(backup_snapshot, BACKUP_SNAPSHOTS_MAX), snapshots, "Snapshots", OPTIONAL)     \
    X(S, 10, TIME, ANY, restored_from, "RestoredFrom", OPTIONAL)                                   \
    X(S, 11, BOOL, ANY, was_missing, NULL, OPTIONAL) /* since a user's last backup or restore */   \
    X(S, 12, TIME, ANY, drop_at, NULL, OPTIONAL)     /* of a claim that was made only for a job */ \
    X(S, 13, ID, ANY, last_restore, NULL, OPTIONAL)  /* it is `last_job`, or has succeeded */      \
    X(S, 14, STR, LEN(BACKUP_ERROR_MAX), restored_with, "RestoredWith", OPTIONAL) /* names */
FIELDS_STRUCT(volume_backup, VOLUME_BACKUP_FIELDS);

/* The body of the API's requests. */
#define BACKUP_REQUEST_FIELDS(X, S)                               \
    X(S, 1, OPT, backup_settings, settings, "Settings", OPTIONAL) \
    X(S, 2, STR, LEN(256), node, "Node", OPTIONAL)                \
    X(S, 3, STR, LEN(64), snapshot, "Snapshot", OPTIONAL)         \
    X(S, 4, BOOL, ANY, replaces, "Replace", OPTIONAL)             \
    X(S, 5, BOOL, ANY, is_off, "Off", OPTIONAL)
FIELDS_STRUCT(backup_request, BACKUP_REQUEST_FIELDS);

/* What every role may see of `error` or `last_job_error`: the node, and the cause in fixed words. A node's
 * text may quote the repository and the hook, in whatever form restic, ssh or a shell prints them, so none
 * of it is copied. Returns `out`. */
char *backup_error_outline(const char *error, char out[BACKUP_ERROR_MAX + 1]);

enum repository_kind { REPOSITORY_DIRECTORY, REPOSITORY_SFTP, REPOSITORY_S3 };

/* *out_server borrows "user@host:port" of SFTP.  ERR_INVALID */
NODISCARD int repository_parse(const char *text, enum repository_kind *out_kind,
                               struct slice *out_server, struct errmsg *why);

#endif /* NODE_SHARED_OBJECT_VOLUME_BACKUP_H */
