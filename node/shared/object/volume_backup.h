/* node/shared/object/volume_backup.h - These types record the backups of a volume: docs/formats/stack-backups.md.
 *
 * The managers keep the settings and one job in the volume. The job's node gets it as a command for a copy
 * (volume_copy.h), and the two secrets as rows of its assignment. */
#ifndef NODE_SHARED_OBJECT_VOLUME_BACKUP_H
#define NODE_SHARED_OBJECT_VOLUME_BACKUP_H

#include "mirror/state/set.h"
#include "node/shared/object/task_spec.h"

#define BACKUP_SNAPSHOTS_MAX 256 /* the newest are listed */
#define BACKUP_ERROR_MAX     1024
#define HOOK_SERVICES_MAX    32

#define TRIAL_TIMEOUT_NS     (600 * (int64_t)NS_PER_S) /* by default */
#define TRIAL_TIMEOUT_NS_MAX (86400 * (int64_t)NS_PER_S)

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
    X(S, 10, U32, RANGE(0, 100000), keep_monthly, "KeepMonthly", OPTIONAL)    \
    X(S, 11, STR, LEN(256), trial, "TrialSchedule", OPTIONAL)                 \
    X(S, 12, STR, LEN(4096), trial_cmd, "TrialCommand", SENSITIVE(OPTIONAL))  \
    X(S, 13, DURATION, RANGE(0, TRIAL_TIMEOUT_NS_MAX), trial_timeout, "TrialTimeout", OPTIONAL)
FIELDS_STRUCT(backup_settings, BACKUP_SETTINGS_FIELDS);

/* Those of the settings that decide how long a backup stays. Zeros: for ever. */
#define BACKUP_LIFE_FIELDS(X, S)                     \
    X(S, 1, STR, LEN(256), schedule, NULL, OPTIONAL) \
    X(S, 2, U32, ANY, keep_last, NULL, OPTIONAL)     \
    X(S, 3, U32, ANY, keep_daily, NULL, OPTIONAL)    \
    X(S, 4, U32, ANY, keep_weekly, NULL, OPTIONAL)   \
    X(S, 5, U32, ANY, keep_monthly, NULL, OPTIONAL)
FIELDS_STRUCT(backup_life, BACKUP_LIFE_FIELDS);

struct backup_life backup_life_of(const struct backup_settings *s); /* borrows */
bool backup_life_ends(const struct backup_life *life);

/* The names in JSON are also restic's, but for their case. */
#define BACKUP_SNAPSHOT_FIELDS(X, S)                                   \
    X(S, 1, STR, LEN(1, 64), id, "ID", REQUIRED)                       \
    X(S, 2, TIME, ANY, time, "Time", ALWAYS)                           \
    /* The listing node has saved it while the volume had no claim. */ \
    X(S, 3, BOOL, ANY, is_local, NULL, OPTIONAL)
FIELDS_STRUCT(backup_snapshot, BACKUP_SNAPSHOT_FIELDS);

/* The task that a trial imitates. */
#define TRIAL_TASK_FIELDS(X, S)                                                             \
    X(S, 1, STRUCT, task_spec, spec, NULL, REQUIRED)                                        \
    X(S, 2, ID, ANY, service_id, NULL, REQUIRED)                                            \
    X(S, 3, STR, LEN(OBJECT_NAME_LEN_MAX), service_name, NULL, OPTIONAL)                    \
    X(S, 4, MAP_STR, COUNT(OBJECT_LABELS_MAX), labels, NULL, OPTIONAL) /* of the service */ \
    X(S, 5, U64, ANY, slot, NULL, OPTIONAL)
FIELDS_STRUCT(trial_task, TRIAL_TASK_FIELDS);

/* The two barriers at which the nodes wait for each other during the backup of a stack. They ensure
 * that all volumes of the stack are frozen at the same instant. */
#define BARRIER_LIST(E)                                                                            \
    E(BARRIER_NONE, 0, "none")                                                                     \
    /* The backup hook (the user's command) has run, and the node is ready to freeze the tasks. */ \
    E(BARRIER_READY, 1, "ready")                                                                   \
    E(BARRIER_FROZEN, 2, "frozen")
FIELDS_ENUM(barrier, BARRIER_LIST);

/* When a whole stack is backed up or restored, each of its volumes gets a separate job. These are
 * the extra parameters of such a job. */
#define BACKUP_PART_FIELDS(X, S)                                                                  \
    /* The ID of the stack's backup or restore. Unset if the job is not part of one. */           \
    X(S, 1, ID, ANY, of, NULL, OPTIONAL)                                                          \
    /* The last barrier (a stage of the backup) that all nodes have reached. A job pauses at */   \
    /* each barrier until the leader sets this field to that barrier. Changing this field does */ \
    /* not restart the job. */                                                                    \
    X(S, 2, ENUM, barrier, passed, NULL, OPTIONAL)                                                \
    /* The volume's name in the repository; "": as on the node. */                                \
    X(S, 3, STR, LEN(253), source, NULL, OPTIONAL)                                                \
    /* In a restore: the time of the backup. */                                                   \
    X(S, 4, TIME, ANY, taken_at, NULL, OPTIONAL)                                                  \
    /* In a restore: the stack that receives the volume. */                                       \
    X(S, 5, STR, LEN(OBJECT_NAME_LEN_MAX), stack, NULL, OPTIONAL)
FIELDS_STRUCT(backup_part, BACKUP_PART_FIELDS);

/* The image of the mirrored volume that a stack's restore writes the files into. It has the ID of the job. A node that
 * cannot make or fill it fetches plain files. */
#define FETCHED_IMAGE_FIELDS(X, S)                                                     \
    X(S, 1, U64, RANGE(0, MIRROR_SIZE_MAX), size, NULL, OPTIONAL) /* 0: plain files */ \
    X(S, 2, BOOL, ANY, is_thin, NULL, OPTIONAL)                                        \
    X(S, 3, BOOL, ANY, is_by_service, NULL, OPTIONAL) /* a label of a service asks for it */
FIELDS_STRUCT(fetched_image, FETCHED_IMAGE_FIELDS);

#define BACKUP_COMMAND_FIELDS(X, S)                                                              \
    X(S, 1, STRUCT, backup_settings, settings, NULL, REQUIRED)                                   \
    X(S, 2, ID, ANY, password_id, NULL, REQUIRED)                                                \
    X(S, 3, ID, ANY, credentials_id, NULL, OPTIONAL)                                             \
    X(S, 4, STR, LEN(64), snapshot, NULL, OPTIONAL) /* to restore; "": the newest */             \
    X(S, 5, ID, ANY, cluster_id, NULL, OPTIONAL)                                                 \
    X(S, 6, BOOL, ANY, must_exist, NULL, OPTIONAL)   /* the node makes no repository */          \
    X(S, 7, BOOL, ANY, is_companion, NULL, OPTIONAL) /* asked for another volume of its set */   \
    X(S, 8, OPT, trial_task, trial, NULL, OPTIONAL)  /* run it on what is fetched */             \
    X(S, 9, TIME, ANY, proven, NULL, OPTIONAL)   /* the retention spares the snapshot of then */ \
    X(S, 10, STR, LEN(253), as, NULL, OPTIONAL)  /* the volume to make of what is fetched */     \
    X(S, 11, BOOL, ANY, expires, NULL, OPTIONAL) /* the data that it replaces, after a day */    \
    X(S, 13, STRUCT, backup_part, part, NULL, OPTIONAL)                                          \
    /* of a mirrored volume: changes with each rewind, and not with a failover */                \
    X(S, 14, ID, ANY, lineage, NULL, OPTIONAL)                                                   \
    X(S, 15, BOOL, ANY, skips_damaged, NULL, OPTIONAL) /* a fetch takes what can be read */      \
    X(S, 20, STRUCT, fetched_image, image, NULL, OPTIONAL)                                       \
    /* only their tasks may run the hook; none: any container, as for an admin's own hook */     \
    X(S, 12, LIST_ID, COUNT(HOOK_SERVICES_MAX), hook_services, NULL, OPTIONAL)
FIELDS_STRUCT(backup_command, BACKUP_COMMAND_FIELDS);

/* Accepts NULL. */
static inline bool backup_is_part(const struct backup_command *c)
{
    return c != NULL && !id_is_none(&c->part.of);
}

#define BACKUP_STEP_LIST(E)                                                           \
    E(BACKUP_SAVING, 0, "saving")                                                     \
    E(BACKUP_LISTING, 1, "listing")                                                   \
    E(BACKUP_FETCHING, 2, "fetching") /* this and the next two: a restore in place */ \
    E(BACKUP_STOPPING, 3, "stopping")                                                 \
    E(BACKUP_INSTALLING, 4, "installing")                                             \
    E(BACKUP_COPYING, 5, "copying") /* into another volume */                         \
    E(BACKUP_TRYING, 6, "trying")
FIELDS_ENUM(backup_step, BACKUP_STEP_LIST);

/* Tracks an "installation": the step that puts new files into a volume. The step is part of an
 * in-place restore and of `shoal volume adopt`. */
#define INSTALLATION_FIELDS(X, S)                                                                  \
    /* If true, Shoal may enlarge the mirrored volume to fit the new files. This is set only if */ \
    /* Shoal, not the user, chooses the volume's size. */                                          \
    X(S, 1, BOOL, ANY, may_grow, NULL, OPTIONAL)                                                   \
    /* The size that a mirrored volume needs to hold the new files. The node reports it only if */ \
    /* the volume is too small. */                                                                 \
    X(S, 2, U64, ANY, needed_size, NULL, OPTIONAL)                                                 \
    /* If set, the node must put the volume's previous data back. */                               \
    X(S, 3, BOOL, ANY, is_cancelled, NULL, OPTIONAL)
FIELDS_STRUCT(installation, INSTALLATION_FIELDS);

/* What the error of a node's command is about, for programs. A number on the wire, because a node would
 * refuse a constant that it does not know. */
enum copy_failure {
    COPY_FAILURE_UNSAID = 0, /* there is no error, or it was sent or stored without this number */
    COPY_FAILURE_OTHER = 1,
    COPY_FAILURE_NO_REPOSITORY = 2,
};

#define BACKUP_JOB_FIELDS(X, S)                                                                  \
    X(S, 1, ID, ANY, id, "ID", REQUIRED)                                                         \
    X(S, 2, ID, ANY, node_id, "NodeID", REQUIRED)                                                \
    X(S, 3, ENUM, backup_step, step, "Step", ALWAYS)                                             \
    X(S, 4, STRUCT, backup_command, command, NULL, REQUIRED)                                     \
    X(S, 5, U64, ANY, epoch, NULL, OPTIONAL)                                                     \
    X(S, 6, DURATION, RANGE(0, INT64_MAX), max_pause, NULL, OPTIONAL)                            \
    X(S, 7, TIME, ANY, taken_at, NULL, OPTIONAL) /* of what was saved or fetched */              \
    X(S, 8, STRUCT, volume_set, set, NULL, OPTIONAL)                                             \
    X(S, 9, BOOL, ANY, is_done, NULL, OPTIONAL) /* with this step; it waits for its set */       \
    X(S, 10, STR, LEN(BACKUP_ERROR_MAX), error, NULL, OPTIONAL)                                  \
    X(S, 51, U32, ANY, failure, NULL, OPTIONAL) /* enum copy_failure, of the last report */      \
    X(S, 15, STR, LEN(BACKUP_ERROR_MAX), obstacle, NULL, OPTIONAL) /* to installing */           \
    /* Only for a copy without a claim: the volume's name on the node, or a path of its host. */ \
    X(S, 18, STR, LEN(253), volume, NULL, OPTIONAL)                                              \
    X(S, 25, STRUCT, mirror_copy, image, NULL, OPTIONAL) /* that its node has installed */       \
    X(S, 17, ENUM, barrier, reached, NULL, OPTIONAL)                                             \
    X(S, 50, STRUCT, installation, installation, NULL, OPTIONAL)                                 \
    X(S, 16, STR, LEN(BACKUP_ERROR_MAX), complaint, "Complaint",                                 \
      OPTIONAL) /* why restic tries again */
FIELDS_STRUCT(backup_job, BACKUP_JOB_FIELDS);

/* The last trial, and the last one that has passed. A backup is named by its time. */
#define TRIAL_RECORD_FIELDS(X, S)                                                          \
    X(S, 1, TIME, ANY, ended_at, "EndedAt", OPTIONAL)                                      \
    X(S, 2, TIME, ANY, backup, "Backup", OPTIONAL) /* 0: it failed before it chose one */  \
    X(S, 3, ID, ANY, node_id, "NodeID", OPTIONAL)                                          \
    X(S, 4, STR, LEN(BACKUP_ERROR_MAX), error, "Error", OPTIONAL)                          \
    X(S, 5, TIME, ANY, passed_at, "PassedAt", OPTIONAL)                                    \
    X(S, 6, TIME, ANY, proven, "PassedBackup", OPTIONAL)                                   \
    X(S, 7, TIME, ANY, next_at, "NextAt", OPTIONAL)  /* 0: as soon as there is a backup */ \
    X(S, 8, U32, ANY, interruptions, NULL, OPTIONAL) /* in a row */
FIELDS_STRUCT(trial_record, TRIAL_RECORD_FIELDS);

/* The last restore under another name. */
#define RESTORED_COPY_FIELDS(X, S)                                                           \
    X(S, 1, STR, LEN(253), name, "Name", OPTIONAL) /* "": a restore in place has followed */ \
    X(S, 2, STR, LEN(256), node_name, "Node", OPTIONAL)                                      \
    X(S, 3, TIME, ANY, backup, "Backup", OPTIONAL) /* 0: not known */
FIELDS_STRUCT(restored_copy, RESTORED_COPY_FIELDS);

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
    X(S, 14, STR, LEN(BACKUP_ERROR_MAX), restored_with, "RestoredWith", OPTIONAL) /* names */      \
    X(S, 15, STRUCT, trial_record, trial, "Trial", OPTIONAL)                                       \
    X(S, 16, STRUCT, restored_copy, restored_as, "RestoredAs", OPTIONAL)                           \
    X(S, 17, ID, ANY, expiring, NULL, OPTIONAL) /* the restore whose replaced data may go */       \
    /* What the last backup has to say although it has succeeded, in fixed words. */               \
    X(S, 18, STR, LEN(BACKUP_ERROR_MAX), remark, "Remark", OPTIONAL)                               \
    /* The files that the last restore could not read from a damaged backup. */                    \
    X(S, 19, STR, LEN(BACKUP_ERROR_MAX), skipped, "Skipped", SENSITIVE(OPTIONAL))                  \
    /* As `restored_from`, and when that restore ended. They outlast a change of repository. */    \
    X(S, 20, TIME, ANY, filled_from, NULL, OPTIONAL)                                               \
    X(S, 21, TIME, ANY, filled_at, NULL, OPTIONAL)
FIELDS_STRUCT(volume_backup, VOLUME_BACKUP_FIELDS);

/* The body of the API's requests. */
#define BACKUP_REQUEST_FIELDS(X, S)                               \
    X(S, 1, OPT, backup_settings, settings, "Settings", OPTIONAL) \
    X(S, 2, STR, LEN(256), node, "Node", OPTIONAL)                \
    X(S, 3, STR, LEN(64), snapshot, "Snapshot", OPTIONAL)         \
    X(S, 4, BOOL, ANY, replaces, "Replace", OPTIONAL)             \
    X(S, 5, BOOL, ANY, is_off, "Off", OPTIONAL)                   \
    X(S, 6, STR, LEN(253), as, "As", OPTIONAL)                    \
    X(S, 7, BOOL, ANY, expires, "ExpireReplaced", OPTIONAL)       \
    X(S, 8, BOOL, ANY, skips_damaged, "SkipDamaged", OPTIONAL)
FIELDS_STRUCT(backup_request, BACKUP_REQUEST_FIELDS);

/* What every role may see of an error or a complaint: the node, and the cause in fixed words. A node's
 * text may quote the repository and the hook, in whatever form restic, ssh or a shell prints them, so none
 * of it is copied. Returns `out`. */
char *backup_error_outline(const char *error, char out[BACKUP_ERROR_MAX + 1]);

/* Returns whether the job has failed only because its repository does not exist yet. */
bool backup_job_lacks_repository(const struct backup_job *job);

enum repository_kind { REPOSITORY_DIRECTORY, REPOSITORY_SFTP, REPOSITORY_S3 };

/* *out_server borrows "user@host:port" of SFTP.  ERR_INVALID */
NODISCARD int repository_parse(const char *text, enum repository_kind *out_kind,
                               struct slice *out_server, struct errmsg *why);

#endif /* NODE_SHARED_OBJECT_VOLUME_BACKUP_H */
