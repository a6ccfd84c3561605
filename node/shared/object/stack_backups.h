/* node/shared/object/stack_backups.h - Declares the records that track the backup and restore of a
 * whole stack; see docs/formats/stack-backups.md.
 *
 * The files of each volume are saved by a separate job. The leader saves the rest of the stack,
 * such as the service specs, in a backup repository called the catalog. */
#ifndef NODE_SHARED_OBJECT_STACK_BACKUPS_H
#define NODE_SHARED_OBJECT_STACK_BACKUPS_H

#include "node/shared/object/volume_backup.h"

#define SAVED_VOLUMES_MAX 1024

#define PART_SERVICES_MAX 32

/* What a node has found at a path of its host. A number in the manifest, because later releases may add some. */
enum saved_form {
    SAVED_DIRECTORY = 0,
    SAVED_FILE = 1,    /* the snapshot has a directory with that one file */
    SAVED_NOTHING = 2, /* a socket, a device or a pipe */
};

#define SAVED_VOLUME_FIELDS(X, S)                                                          \
    X(S, 1, STR, LEN(1, 253), name, "Name", REQUIRED)                                      \
    X(S, 2, STR, LEN(64), snapshot, "Snapshot", OPTIONAL)                                  \
    X(S, 3, U64, ANY, files, "Files", OPTIONAL) /* bytes */                                \
    /* The volume's capacity, if it is mirrored. */                                        \
    X(S, 4, U64, ANY, size, "Size", OPTIONAL)                                              \
    /* Volumes that must share a node have the same group number. */                       \
    X(S, 5, U32, ANY, group, NULL, OPTIONAL)                                               \
    X(S, 6, LIST_STR, COUNT(PART_SERVICES_MAX), services, NULL, OPTIONAL)                  \
    /* In a restore: the volume's name in the repository. */                               \
    X(S, 7, STR, LEN(253), source, NULL, OPTIONAL)                                         \
    /* The job that saves or fetches the volume; it runs on `node_id`. */                  \
    X(S, 8, ID, ANY, job, NULL, OPTIONAL)                                                  \
    X(S, 9, ID, ANY, node_id, NULL, OPTIONAL)                                              \
    /* If it is not saved by a claim: the record that stores its job instead. */           \
    X(S, 10, ID, ANY, stand_in, NULL, OPTIONAL)                                            \
    /* If it is a further node's volume of one name: that name. */                         \
    X(S, 11, STR, LEN(253), copy_of, "CopyOf", OPTIONAL)                                   \
    /* Tasks mount a volume of this name on any node, so it gets no lasting claim. */      \
    X(S, 12, BOOL, ANY, is_per_node, NULL, OPTIONAL)                                       \
    /* If it is anonymous: its place in the first of `services`, and the source, */        \
    /* perhaps a template, of the mount that the manifest has there. */                    \
    X(S, 13, STR, LEN(4096), path, NULL, OPTIONAL)                                         \
    X(S, 14, STR, LEN(512), mounted_as, NULL, OPTIONAL)                                    \
    /* If it is anonymous: its name on the node, which is another for each task. */        \
    X(S, 15, STR, LEN(253), anonymous, NULL, OPTIONAL)                                     \
    X(S, 16, STR, LEN(253), node_name, NULL, OPTIONAL) /* if it has no claim */            \
    /* If it is a folder (saved_folders.h): its source. */                                 \
    X(S, 17, STR, LEN(253), folder, "Folder", OPTIONAL)                                    \
    X(S, 18, BOOL, ANY, is_share, NULL, OPTIONAL) /* one node saves it for all */          \
    X(S, 19, U32, ANY, form, NULL, OPTIONAL)      /* enum saved_form */                    \
    /* If it is per node: the replicas that used it, as SERVICE.SLOT. */                   \
    X(S, 20, LIST_STR, COUNT(PART_SERVICES_MAX), slots, NULL, OPTIONAL)                    \
    /* In a restore: the node that takes the place of `node_id` (homes.c), and the name */ \
    /* that a further copy gets there. No claim records the fetch of such a copy. */       \
    X(S, 21, ID, ANY, home, NULL, OPTIONAL)                                                \
    X(S, 22, STR, LEN(253), installed_as, NULL, OPTIONAL)                                  \
    X(S, 23, BOOL, ANY, is_installed, NULL, OPTIONAL)
FIELDS_STRUCT(saved_volume, SAVED_VOLUME_FIELDS);

/* Holds changed backup settings until they have passed a test. The test opens the backup repository
 * with the new password and credentials, which are called "keys" here. */
#define STACK_KEYS_FIELDS(X, S)                                                               \
    X(S, 1, OPT, backup_settings, settings, NULL, OPTIONAL)                                   \
    X(S, 2, U64, ANY, hash, NULL, OPTIONAL) /* backup_keys_hash() */                          \
    /* The ID of the job that is testing the new password and credentials, if any. The job */ \
    /* runs on the leader. */                                                                 \
    X(S, 3, ID, ANY, job, NULL, OPTIONAL)                                                     \
    X(S, 4, TIME, ANY, failed_at, NULL, OPTIONAL)                                             \
    X(S, 5, STR, LEN(BACKUP_ERROR_MAX), error, "Error", SENSITIVE(OPTIONAL))
FIELDS_STRUCT(stack_keys, STACK_KEYS_FIELDS);

#define SAVING_PHASE_LIST(E)                                                             \
    E(SAVING_NONE, 0, "none")                                                            \
    /* Waiting for a deploy, or other work on a volume, to finish. */                    \
    E(SAVING_WAITING, 1, "waiting")                                                      \
    E(SAVING_PREPARING, 2, "preparing")                                                  \
    E(SAVING_FREEZING, 3, "freezing")                                                    \
    E(SAVING_UPLOADING, 4, "uploading")                                                  \
    /* The leader is adding the backup to the catalog, which lists the stack backups. */ \
    E(SAVING_RECORDING, 5, "recording")
FIELDS_ENUM(saving_phase, SAVING_PHASE_LIST);

/* The backup in progress. */
#define STACK_SAVING_FIELDS(X, S)                                                                \
    X(S, 1, ID, ANY, id, NULL, OPTIONAL)                                                         \
    X(S, 2, ENUM, saving_phase, phase, "Phase", OPTIONAL)                                        \
    X(S, 3, TIME, ANY, since, "Since", OPTIONAL) /* when the phase began */                      \
    /* True if a user, not the schedule, started this backup. Only such a backup may save a */   \
    /* volume whose data was lost or abandoned. A scheduled backup fails instead, because the */ \
    /* volume is probably empty, and empty backups would in time displace the good ones. */      \
    X(S, 4, BOOL, ANY, is_asked, NULL, OPTIONAL)                                                 \
    X(S, 5, STR, LEN(BACKUP_ERROR_MAX), obstacle, "Obstacle", OPTIONAL)                          \
    X(S, 6, LIST, OF(saved_volume, SAVED_VOLUMES_MAX), volumes, NULL, OPTIONAL)                  \
    /* The value of the stack's deploy counter (stack.sequence) when `volumes` was filled in. */ \
    /* If the counter has changed since, a deploy has begun and `volumes` may be outdated. */    \
    X(S, 7, U64, ANY, sequence, NULL, OPTIONAL)                                                  \
    X(S, 8, TIME, ANY, taken_at, NULL, OPTIONAL) /* when the volumes were frozen */              \
    /* The ID of the stack_content that holds the services' specs as of `taken_at`. */           \
    X(S, 9, ID, ANY, content, NULL, OPTIONAL)                                                    \
    /* The nodes on which an earlier attempt failed to save a volume without a claim, and the */ \
    /* last failure in words that every role may see. This attempt leaves those volumes out. */  \
    X(S, 10, LIST_ID, COUNT(SAVED_VOLUMES_MAX), skipped_nodes, NULL, OPTIONAL)                   \
    X(S, 11, STR, LEN(BACKUP_ERROR_MAX), skipped_for, NULL, OPTIONAL)                            \
    /* The same for folders, of which each is left out by itself. */                             \
    X(S, 12, LIST, OF(saved_volume, SAVED_VOLUMES_MAX), skipped_folders, NULL, OPTIONAL)
FIELDS_STRUCT(stack_saving, STACK_SAVING_FIELDS);

/* The state of trial restores. A trial tests the last backup by restoring it as a temporary
 * stack. */
#define STACK_TRIAL_FIELDS(X, S)                                                                   \
    /* The sequence number of the running trial, or else of the last one. */                       \
    X(S, 1, U64, ANY, number, "Number", OPTIONAL)                                                  \
    X(S, 2, BOOL, ANY, is_asked, NULL, OPTIONAL) /* a user has requested a new trial */            \
    /* The name of the temporary stack. Empty if no trial is in progress. */                       \
    X(S, 3, STR, LEN(OBJECT_NAME_LEN_MAX), stack, "Stack", OPTIONAL)                               \
    /* The leader's job that restores the backup. Cleared once the temporary stack exists. */      \
    X(S, 4, ID, ANY, job, NULL, OPTIONAL)                                                          \
    X(S, 5, STR, LEN(64), snapshot, NULL, OPTIONAL)                                                \
    X(S, 6, TIME, ANY, ended_at, "EndedAt", OPTIONAL)                                              \
    X(S, 7, STR, LEN(BACKUP_ERROR_MAX), error, "Error", SENSITIVE(OPTIONAL))                       \
    /* The snapshot ID of the last backup that passed a trial restore. */                          \
    X(S, 8, STR, LEN(64), proven, "PassedBackup", OPTIONAL)                                        \
    /* When the next scheduled trial is due; 0 means as soon as a backup exists. Ignored if the */ \
    /* settings have no schedule for trials. */                                                    \
    X(S, 9, TIME, ANY, next_at, "NextAt", OPTIONAL)                                                \
    /* As stack_backups.volumes, for the backup of the last trial. */                              \
    X(S, 10, LIST_STR, COUNT(SAVED_VOLUMES_MAX + 1), volumes, NULL, OPTIONAL)                      \
    X(S, 11, TIME, ANY, taken_at, NULL, OPTIONAL) /* of that backup */
FIELDS_STRUCT(stack_trial, STACK_TRIAL_FIELDS);

#define STACK_BACKUPS_FIELDS(X, S)                                                                 \
    /* The settings in use. Their password and credentials are known to open the repository. */    \
    X(S, 1, OPT, backup_settings, settings, "Settings", OPTIONAL)                                  \
    X(S, 2, U64, ANY, keys_hash, NULL, OPTIONAL)                                                   \
    X(S, 3, STRUCT, stack_keys, new_keys, "NewKeys", OPTIONAL)                                     \
    /* The sequence number of the running backup, or else of the last one. */                      \
    X(S, 4, U64, ANY, number, "Number", OPTIONAL)                                                  \
    X(S, 5, BOOL, ANY, is_asked, NULL, OPTIONAL) /* a user has requested a new backup */           \
    X(S, 6, STRUCT, stack_saving, saving, "Saving", OPTIONAL)                                      \
    X(S, 7, TIME, ANY, next_at, "NextAt", OPTIONAL) /* 0: never */                                 \
    /* When the last backup ended; `error` is set if it failed. */                                 \
    X(S, 8, TIME, ANY, ended_at, "EndedAt", OPTIONAL)                                              \
    X(S, 9, STR, LEN(BACKUP_ERROR_MAX), error, "Error", SENSITIVE(OPTIONAL))                       \
    /* When the data of the last successful backup was captured. */                                \
    X(S, 10, TIME, ANY, good_at, "GoodAt", OPTIONAL)                                               \
    /* Identifies the last successful backup. It is the ID of the restic snapshot in which the */  \
    /* leader saved the stack's specs. */                                                          \
    X(S, 11, STR, LEN(64), snapshot, "Snapshot", OPTIONAL)                                         \
    X(S, 12, STRUCT, stack_trial, trial, "Trial", OPTIONAL)                                        \
    /* What the last successful backup has to say, in fixed words. */                              \
    X(S, 13, STR, LEN(BACKUP_ERROR_MAX), remark, "Remark", OPTIONAL)                               \
    /* The time of a backup that another cluster has made between the last two of this one. */     \
    X(S, 14, TIME, ANY, rival_at, "OtherClusterAt", OPTIONAL)                                      \
    /* When the stack lost its settings. 0 while it has some, or if it never had any. */           \
    X(S, 15, TIME, ANY, stopped_at, "StoppedAt", OPTIONAL)                                         \
    /* Names the volumes whose data only earlier backups have, and when the last one was found. */ \
    X(S, 16, STR, LEN(BACKUP_ERROR_MAX), missing, "Missing", OPTIONAL)                             \
    X(S, 17, TIME, ANY, missed_at, NULL, OPTIONAL)                                                 \
    /* As in the fetch of its restore, until the stack has made a backup. */                       \
    X(S, 18, LIST_STR, COUNT(SAVED_VOLUMES_MAX), outdated, "Outdated", OPTIONAL)                   \
    /* The stack's name, and then the volumes of the last successful backup. So the list is */     \
    /* empty only if an earlier release has made that backup. */                                   \
    X(S, 19, LIST_STR, COUNT(SAVED_VOLUMES_MAX + 1), volumes, NULL, OPTIONAL)
FIELDS_STRUCT(stack_backups, STACK_BACKUPS_FIELDS);

/* The volumes that a restore downloads from a backup before it starts any service. */
#define STACK_FETCH_FIELDS(X, S)                                                            \
    X(S, 1, OPT, backup_settings, settings, NULL, OPTIONAL)                                 \
    X(S, 2, LIST, OF(saved_volume, SAVED_VOLUMES_MAX), volumes, "Volumes", OPTIONAL)        \
    X(S, 3, STR, LEN(BACKUP_ERROR_MAX), error, "Error", SENSITIVE(OPTIONAL))                \
    X(S, 4, BOOL, ANY, skips_damaged, NULL, OPTIONAL)                                       \
    /* As in the manifest. */                                                               \
    X(S, 5, LIST_STR, COUNT(SAVED_VOLUMES_MAX), completed, NULL, OPTIONAL)                  \
    /* Volumes that it writes to, which another stack has restored from an older backup. */ \
    X(S, 6, LIST_STR, COUNT(SAVED_VOLUMES_MAX), outdated, NULL, OPTIONAL)
FIELDS_STRUCT(stack_fetch, STACK_FETCH_FIELDS);

#endif /* NODE_SHARED_OBJECT_STACK_BACKUPS_H */
