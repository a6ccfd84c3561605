/* node/shared/object/volume_copy.h - These types record the copies of a volume on other nodes:
 * docs/formats/volume-copies.md.
 *
 * The managers keep moves, standby copies and leftovers in the volume. A node's commands follow from them, and
 * come with its cluster record. It repeats the result of a command until the command changes. */
#ifndef NODE_SHARED_OBJECT_VOLUME_COPY_H
#define NODE_SHARED_OBJECT_VOLUME_COPY_H

#include "node/shared/object/labels.h"
#include "node/shared/object/volume_backup.h"

#define COPY_COMMANDS_MAX 4096 /* of one node */
#define COPY_ERROR_MAX    1024

#define COPY_PHASE_LIST(E)                                                        \
    E(PHASE_IDLE, 0, "idle")           /* a standby copy between two refreshes */ \
    E(PHASE_PREPARING, 1, "preparing") /* the target makes room */                \
    E(PHASE_COPYING, 2, "copying")     /* while the tasks run */                  \
    E(PHASE_WAITING, 3, "waiting")     /* for a shorter pause, or a member */     \
    E(PHASE_STOPPING, 4, "stopping")   /* from here on no task gets a node */     \
    E(PHASE_FINAL_SYNC, 5, "last pass")                                           \
    E(PHASE_INSTALLING, 6, "installing") /* the copy gets the volume's name */
FIELDS_ENUM(copy_phase, COPY_PHASE_LIST);

#define COPY_ACTION_LIST(E)                                                                  \
    E(COPY_KEEP, 0, "keep")       /* keep the copy and its state unchanged */                \
    E(COPY_RECEIVE, 1, "receive") /* admit the peer */                                       \
    /* Copy the volume in a few rounds while its tasks run. Each round sends what changed */ \
    /* during the previous one. Stop early if a round was short, or if the rounds are no */  \
    /* longer getting much shorter. */                                                       \
    E(COPY_SEND_LIVE, 2, "send live")                                                        \
    /* Send the final round, while nothing uses the volume. */                               \
    E(COPY_SEND_LAST, 3, "send last")                                                        \
    /* Send changes in rounds, and freeze the tasks for the last round. */                   \
    E(COPY_SEND_FROZEN, 4, "send frozen")                                                    \
    E(COPY_INSTALL, 5, "install")                                                            \
    E(COPY_UNINSTALL, 6, "uninstall")                                                        \
    E(COPY_RETIRE, 7, "retire")   /* rename the data, and keep it for a day */               \
    E(COPY_DIVERGE, 8, "diverge") /* rename the data, and keep it indefinitely */            \
    /* These three actions work on a backup repository. */                                   \
    E(COPY_SAVE, 16, "save")                                                                 \
    E(COPY_LIST, 17, "list")                                                                 \
    E(COPY_FETCH, 18, "fetch")                                                               \
    /* Act as the holder or as the mirror of a mirrored volume. */                           \
    E(COPY_MIRROR, 24, "mirror")                                                             \
    /* Copy the files that a volume had at a rewind point. */                                \
    E(COPY_POINT, 60, "point")
FIELDS_ENUM(copy_action, COPY_ACTION_LIST);

/* The part that moves and standby copies share. */
#define VOLUME_COPY_FIELDS(X, S)                                                              \
    X(S, 1, ID, ANY, id, NULL, REQUIRED)                                                      \
    X(S, 2, ID, ANY, node_id, "NodeID", REQUIRED)                                             \
    X(S, 3, ENUM, copy_phase, phase, "Phase", ALWAYS)                                         \
    X(S, 4, TIME, ANY, since, "Since", OPTIONAL)                                              \
    X(S, 5, U64, ANY, step, NULL, OPTIONAL)     /* tells a new command from the last */       \
    X(S, 6, BOOL, ANY, is_done, NULL, OPTIONAL) /* the work of this phase */                  \
    X(S, 7, STR, LEN(COPY_ERROR_MAX), error, "Error", OPTIONAL)                               \
    X(S, 8, U64, ANY, epoch, NULL, OPTIONAL)                                /* of the data */ \
    X(S, 9, DURATION, RANGE(0, INT64_MAX), max_pause, "MaxPause", OPTIONAL) /* 0: no limit */ \
    X(S, 10, STRUCT, volume_set, set, NULL, OPTIONAL)                       /* during a refresh */
FIELDS_STRUCT(volume_copy, VOLUME_COPY_FIELDS);

#define COPY_PROGRESS_FIELDS(X, S)                                       \
    X(S, 1, U64, ANY, round, "Round", ALWAYS)                            \
    X(S, 2, U64, ANY, sent, "Sent", ALWAYS)   /* bytes of this round */  \
    X(S, 3, U64, ANY, total, "Total", ALWAYS) /* of its changed files */ \
    X(S, 4, DURATION, RANGE(0, INT64_MAX), pause, "ExpectedPause", OPTIONAL)
FIELDS_STRUCT(copy_progress, COPY_PROGRESS_FIELDS);

/* How far a long copy is. A node reports it only while the copy advances, and changes it every few
 * seconds at most. */
#define COPY_PACE_FIELDS(X, S)                                  \
    X(S, 1, U64, ANY, done, NULL, OPTIONAL)  /* bytes */        \
    X(S, 2, U64, ANY, total, NULL, OPTIONAL) /* 0: not known */ \
    X(S, 3, U64, ANY, rate, NULL, OPTIONAL)  /* bytes per second; 0: nothing advances */
FIELDS_STRUCT(copy_pace, COPY_PACE_FIELDS);

/* The last long copy of a volume that was seen to advance. */
#define VOLUME_COPYING_FIELDS(X, S)                                                             \
    X(S, 1, ID, ANY, copy_id, NULL, OPTIONAL)                                                   \
    X(S, 2, ENUM, copy_action, action, NULL, OPTIONAL)                                          \
    X(S, 3, TIME, ANY, advanced_at, NULL, OPTIONAL)                                             \
    X(S, 4, STRUCT, copy_pace, pace, NULL, OPTIONAL)                                            \
    X(S, 5, BOOL, ANY, is_queued, NULL, OPTIONAL) /* on its node, at `advanced_at` */           \
    /* When the fill of a mirror was last seen to wait for other fills; 0 once it may begin. */ \
    X(S, 6, TIME, ANY, deferred_at, NULL, OPTIONAL)
FIELDS_STRUCT(volume_copying, VOLUME_COPYING_FIELDS);

#define VOLUME_MOVE_FIELDS(X, S)                                                           \
    X(S, 1, ID, ANY, id, "ID", REQUIRED) /* of all volumes that move together */           \
    X(S, 2, STRUCT, volume_copy, copy, "Copy", ALWAYS)                                     \
    X(S, 3, STRUCT, copy_progress, progress, "Progress", ALWAYS)                           \
    X(S, 4, BOOL, ANY, is_drain, "Drain", OPTIONAL)                                        \
    X(S, 5, BOOL, ANY, is_failover, "Failover", OPTIONAL)                                  \
    X(S, 6, TIME, ANY, paused_at, NULL, OPTIONAL)                                          \
    X(S, 12, STR, LEN(253), source, "Source", OPTIONAL) /* the target's volume to adopt */ \
    X(S, 50, STRUCT, installation, installation, NULL, OPTIONAL) /* of an adoption */      \
    X(S, 15, STR, LEN(COPY_ERROR_MAX), obstacle, "Obstacle",                               \
      OPTIONAL) /* to stopping or installing */
FIELDS_STRUCT(volume_move, VOLUME_MOVE_FIELDS);

static inline bool move_awaits_shorter_pause(const struct volume_move *m)
{
    return m != NULL && m->copy.phase == PHASE_WAITING && str_is_empty(m->obstacle);
}

#define MOVE_OUTCOME_FIELDS(X, S)                                                                \
    X(S, 1, ID, ANY, id, "ID", OPTIONAL)                                                         \
    X(S, 2, ID, ANY, node_id, "NodeID", OPTIONAL)                                                \
    X(S, 3, TIME, ANY, ended_at, "EndedAt", OPTIONAL)                                            \
    X(S, 4, STR, LEN(COPY_ERROR_MAX), error, "Error", OPTIONAL)                                  \
    X(S, 5, DURATION, RANGE(0, INT64_MAX), pause, "Pause", OPTIONAL) /* until the handover */    \
    X(S, 6, BOOL, ANY, is_past, NULL, OPTIONAL) /* the error is older than the holder's drain */ \
    X(S, 7, U32, ANY, failed_stops, NULL,                                                        \
      OPTIONAL) /* how often this drain stopped the tasks in vain */                             \
    X(S, 8, BOOL, ANY, is_failover, NULL, OPTIONAL)
FIELDS_STRUCT(move_outcome, MOVE_OUTCOME_FIELDS);

static inline bool move_has_just_failed(const struct move_outcome *last)
{
    return !str_is_empty(last->error) && !last->is_past;
}

/* The complete copy on the last standby node, until the present one has its first. */
#define FORMER_STANDBY_FIELDS(X, S)                                        \
    X(S, 1, ID, ANY, id, NULL, OPTIONAL) /* none: there is no such copy */ \
    X(S, 2, ID, ANY, node_id, "NodeID", OPTIONAL)                          \
    X(S, 3, TIME, ANY, taken_at, "TakenAt", OPTIONAL)
FIELDS_STRUCT(former_standby, FORMER_STANDBY_FIELDS);

#define VOLUME_STANDBY_FIELDS(X, S)                                                   \
    X(S, 1, STRUCT, volume_copy, copy, "Copy", ALWAYS)                                \
    X(S, 2, DURATION, RANGE(0, INT64_MAX), interval, "Interval", ALWAYS)              \
    X(S, 3, TIME, ANY, taken_at, "TakenAt", OPTIONAL) /* of the last complete copy */ \
    X(S, 4, STRUCT, former_standby, former, "Former", OPTIONAL)
FIELDS_STRUCT(volume_standby, VOLUME_STANDBY_FIELDS);

/* Data under the volume's name on a node that is not its holder, until that node has put it away; or a copy
 * that is to be deleted, until its node has agreed. */
#define VOLUME_LEFTOVER_FIELDS(X, S)                   \
    X(S, 1, ID, ANY, copy_id, NULL, REQUIRED)          \
    X(S, 2, ID, ANY, node_id, NULL, REQUIRED)          \
    X(S, 3, ENUM, copy_action, action, NULL, OPTIONAL) \
    X(S, 4, BOOL, ANY, discards, NULL, OPTIONAL)
FIELDS_STRUCT(volume_leftover, VOLUME_LEFTOVER_FIELDS);

/* Records why a node keeps failing to rename or delete volume data that it no longer needs. */
#define LEFTOVER_OBSTACLE_FIELDS(X, S)        \
    X(S, 1, ID, ANY, copy_id, NULL, OPTIONAL) \
    X(S, 2, STR, LEN(COPY_ERROR_MAX), error, NULL, OPTIONAL)
FIELDS_STRUCT(leftover_obstacle, LEFTOVER_OBSTACLE_FIELDS);

#define POINT_SOURCE_FIELDS(X, S)                                                   \
    /* Identifies the disk image in which the holder stores the mirrored volume. */ \
    X(S, 1, ID, ANY, image, NULL, OPTIONAL)                                         \
    X(S, 2, TIME, ANY, time, "Time", OPTIONAL)                                      \
    /* Copy nothing; only report whether a rewind point exists at `time`. */        \
    X(S, 3, BOOL, ANY, is_check, NULL, OPTIONAL)
FIELDS_STRUCT(point_source, POINT_SOURCE_FIELDS);

/* Tracks how a volume of a cloned or restored stack gets its data. A clone takes the data from a
 * rewind point, and a restore takes it from a backup. The record is cleared only once the stack has
 * been deployed successfully. After a failure it stays, so that another attempt may reuse the
 * volume. */
#define VOLUME_CLONE_FIELDS(X, S)                                                                \
    /* Identifies this attempt to fill the volume; unset if the record is not in use. For a */   \
    /* clone, the managers put this ID into their commands, and the node repeats it in its */    \
    /* reports. */                                                                               \
    X(S, 1, ID, ANY, id, NULL, OPTIONAL)                                                         \
    /* Identifies the stack's clone or restore operation; equals `id` in struct stack_data. */   \
    X(S, 2, ID, ANY, owner, NULL, OPTIONAL)                                                      \
    X(S, 3, STRUCT, point_source, point, "Point", OPTIONAL)                                      \
    /* The current step: COPY_POINT copies the files, COPY_INSTALL puts them into the volume, */ \
    /* and COPY_KEEP means that no step is running. */                                           \
    X(S, 4, ENUM, copy_action, action, NULL, OPTIONAL)                                           \
    /* The node has finished `action`. */                                                        \
    X(S, 5, BOOL, ANY, is_done, NULL, OPTIONAL)                                                  \
    /* The total size of the volume's files, in bytes. */                                        \
    X(S, 7, U64, ANY, files, NULL, OPTIONAL)                                                     \
    X(S, 8, U64, ANY, size, NULL, OPTIONAL)                                                      \
    X(S, 6, STR, LEN(COPY_ERROR_MAX), error, "Error", OPTIONAL)
FIELDS_STRUCT(volume_clone, VOLUME_CLONE_FIELDS);

/* A node has at most one command for each copy. It deletes a complete copy only after one that `discards`.
 * That tag comes with the action to receive from no peer. */
#define COPY_COMMAND_FIELDS(X, S)                                                                 \
    X(S, 1, ID, ANY, copy_id, NULL, REQUIRED)                                                     \
    X(S, 2, STR, LEN(1, 253), volume, NULL, REQUIRED)                                             \
    X(S, 3, ENUM, copy_action, action, NULL, OPTIONAL)                                            \
    X(S, 4, U64, ANY, step, NULL, OPTIONAL)                                                       \
    X(S, 5, ID, ANY, peer, NULL, OPTIONAL)                                                        \
    X(S, 6, DURATION, RANGE(0, INT64_MAX), max_pause, NULL, OPTIONAL) /* of frozen tasks */       \
    X(S, 7, BOOL, ANY, discards, NULL, OPTIONAL)                                                  \
    X(S, 8, STRUCT, volume_set, set, NULL, OPTIONAL)                                              \
    /* The name of another volume on the node, from which COPY_INSTALL takes the files. If the */ \
    /* name is empty, COPY_INSTALL uses the files that the node has received. */                  \
    X(S, 12, STR, LEN(253), source, NULL, OPTIONAL)                                               \
    /* The volume's epoch, or 0. The epoch is a counter that rises whenever the volume */         \
    /* switches to another copy of its data. If the command is to keep a copy (COPY_KEEP) and */  \
    /* this field is nonzero, the node also checks that the copy still exists. */                 \
    X(S, 13, U64, ANY, epoch, NULL, OPTIONAL)                                                     \
    /* The managers may enlarge the volume if the files do not fit; see struct installation. */   \
    X(S, 50, BOOL, ANY, may_grow, NULL, OPTIONAL)                                                 \
    /* When a node puts a volume's old files back (COPY_UNINSTALL), it normally removes the */    \
    /* volume if the result is empty. If this flag is set, the node keeps the volume. */          \
    X(S, 51, BOOL, ANY, keeps_empty, NULL, OPTIONAL)                                              \
    X(S, 24, OPT, mirror_command, mirror, NULL, OPTIONAL)                                         \
    X(S, 60, STRUCT, point_source, point, NULL, OPTIONAL)                                         \
    X(S, 40, OPT, backup_command, backup, NULL, OPTIONAL)
FIELDS_STRUCT(copy_command, COPY_COMMAND_FIELDS);

#define COPY_REPORT_FIELDS(X, S)                                                                 \
    X(S, 1, STRUCT, copy_command, command, NULL, REQUIRED)                                       \
    X(S, 2, BOOL, ANY, has_ended, NULL, OPTIONAL)                                                \
    X(S, 3, STR, LEN(COPY_ERROR_MAX), error, NULL, OPTIONAL) /* "": success */                   \
    X(S, 52, U32, ANY, failure, NULL, OPTIONAL)              /* enum copy_failure, of `error` */ \
    X(S, 4, STRUCT, copy_progress, progress, NULL, OPTIONAL)                                     \
    X(S, 5, TIME, ANY, taken_at, NULL, OPTIONAL)                                                 \
    X(S, 12, BOOL, ANY, lacks_copy, NULL, OPTIONAL) /* it is gone, or not that on record */      \
    X(S, 15, STR, LEN(COPY_ERROR_MAX), obstacle, NULL, OPTIONAL)  /* it tries again */           \
    X(S, 16, STR, LEN(COPY_ERROR_MAX), complaint, NULL, OPTIONAL) /* why restic tries again */   \
    /* If the mirrored volume is too small: the size that it needs. */                           \
    X(S, 50, U64, ANY, needed_size, NULL, OPTIONAL)                                              \
    /* After a success: the `remark` of a backup, or what a fetch has `skipped`. */              \
    X(S, 51, STR, LEN(COPY_ERROR_MAX), remark, NULL, OPTIONAL)                                   \
    X(S, 70, STRUCT, copy_pace, pace, NULL, OPTIONAL)                                            \
    X(S, 75, BOOL, ANY, is_queued, NULL, OPTIONAL)       /* behind other work of its node */     \
    X(S, 80, STRUCT, mirror_copy, image, NULL, OPTIONAL) /* a fetched one that is installed */   \
    X(S, 41, ENUM, barrier, reached, NULL, OPTIONAL)                                             \
    X(S, 24, OPT, mirror_status, mirror, NULL, OPTIONAL)                                         \
    X(S, 40, LIST, OF(backup_snapshot, BACKUP_SNAPSHOTS_MAX), snapshots, NULL, OPTIONAL)
FIELDS_STRUCT(copy_report, COPY_REPORT_FIELDS);

struct volume;

/* Sets an error text. Such texts are cut at any byte, and have names of files, so all but ASCII becomes '?':
 * one that cannot be encoded would make every later plan or report fail.  -ENOMEM */
NODISCARD int copy_error_set(char **error, const char *text);

/* Calls `each` for the commands of all nodes; they are lent for the call. */
void volume_each_command(const struct volume *v,
                         void (*each)(void *ctx, const struct id *node,
                                      const struct copy_command *command),
                         void *ctx);

/* One that concerns the data under the volume's name. */
bool volume_has_leftover_on(const struct volume *v, const struct id *node);

/* Also the former one. */
bool volume_has_standby_copy(const struct volume *v, const struct id *copy_id);

/* The holder's data is gone, so what other nodes were to put away or delete may be all that is left. */
void volume_keep_leftovers(struct volume *v);

/* Also while it is converted. Accepts NULL. */
bool volume_is_mirrored(const struct volume *v);
bool volume_is_unmounted(
    const struct volume *v);               /* it is mirrored, and its files are out of reach */
bool volume_swaps(const struct volume *v); /* it moves by exchanging roles with its mirror */

/* A stand-in is a temporary record that only stores a job, which saves a volume without a claim for
 * a stack's backup. It affects no task, because no volume's name begins like its own. */
#define STAND_IN_PREFIX "_part-"
bool volume_is_stand_in(const struct volume *v);

bool volume_is_adopting(const struct volume *v);
bool volume_is_restored(const struct volume *v); /* in place, right now */
bool volume_has_trials(const struct volume *v);  /* by its settings */
bool volume_is_tried(const struct volume *v);    /* its job is a trial */

/* There is a mirror that can take over, or a complete standby copy or a good backup whose last attempt has
 * not failed. All accept NULL. */
bool volume_mirror_works(const struct volume *v);
bool volume_standby_works(const struct volume *v);
bool volume_backups_work(const struct volume *v);

/* Its tasks stop, and no other gets a node. */
bool volume_is_paused(const struct volume *v);

#endif /* NODE_SHARED_OBJECT_VOLUME_COPY_H */
