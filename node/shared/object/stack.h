/* node/shared/object/stack.h - A stack object holds the stack's history and its last deploy: docs/formats/stack.md.
 *
 * Each step of a deploy rewrites the stack, so specs are in objects of their own, which never change. */
#ifndef NODE_SHARED_OBJECT_STACK_H
#define NODE_SHARED_OBJECT_STACK_H

#include "node/shared/object/labels.h"
#include "node/shared/object/revision.h"
#include "node/shared/object/service.h"
#include "node/shared/object/stack_backups.h"
#include "node/shared/object/volume_points.h"

#define STACK_LABEL "com.docker.stack.namespace"
#define STACK_NO_ID "-" /* of a secret or config that goes by its name */

#define STACK_SERVICES_MAX    2048
#define STACK_PARTS_MAX       4096
#define STACK_REVISIONS_MAX   10
#define STACK_REASON_LEN_MAX  1024
#define STACK_CONTENT_LEN_MAX (1280 * 1024) /* encoded; a log entry may hold two, and a stack */
#define STACK_LEN_MAX         (1024 * 1024)

/* Borrows the name of the service's stack; "" if it is in none. */
static inline const char *stack_of(const struct service_spec *spec)
{
    return str_or_empty(str_map_get(&spec->labels, STACK_LABEL));
}

/* --- What a stack consists of. Its specs refer to other objects by name. */

/* The numbers are those of kind.h. */
#define STACK_PART_KIND_LIST(E)     \
    E(STACK_NETWORK, 5, "networks") \
    E(STACK_SECRET, 6, "secrets")   \
    E(STACK_CONFIG, 7, "configs")
FIELDS_ENUM(stack_part_kind, STACK_PART_KIND_LIST);

#define STACK_PART_FIELDS(X, S)                            \
    X(S, 1, ENUM, stack_part_kind, kind, "Kind", REQUIRED) \
    X(S, 2, STR, LEN(1, 255), name, "Name", REQUIRED)
FIELDS_STRUCT(stack_part, STACK_PART_FIELDS);

#define STACK_SERVICE_FIELDS(X, S)                                                                  \
    X(S, 1, STR, LEN(1, OBJECT_NAME_LEN_MAX), name, "Name", REQUIRED)                               \
    /* The desired spec. If absent, the service is left unchanged. */                               \
    X(S, 2, OPT, service_spec, spec, "Spec", OPTIONAL)                                              \
    X(S, 3, LIST_STR, COUNT(STACK_SERVICES_MAX), after, "After", OPTIONAL)                          \
    /* This service starts after its dependencies, which `after` lists. The dependencies that */    \
    /* are also listed here only have to be running, not healthy. */                                \
    X(S, 4, LIST_STR, COUNT(STACK_SERVICES_MAX), after_start, "AfterStart", OPTIONAL)               \
    /* `revision` is the service's revision number at which `spec` was applied, and `since` is */   \
    /* the time at which that happened. Both are 0 if unknown. */                                   \
    X(S, 60, U64, ANY, revision, NULL, OPTIONAL)                                                    \
    X(S, 61, TIME, ANY, since, NULL, OPTIONAL)                                                      \
    /* The service's ID, if known. A rollback that brings the service back reuses its beginning, */ \
    /* on which the names of its volumes depend: slot_data.h. */                                    \
    X(S, 62, ID, ANY, id, NULL, OPTIONAL)
FIELDS_STRUCT(stack_service, STACK_SERVICE_FIELDS);

#define KEPT_REVISION_FIELDS(X, S)               \
    X(S, 1, TIME, ANY, ended_at, NULL, OPTIONAL) \
    X(S, 2, ID, ANY, content, NULL, OPTIONAL)
FIELDS_STRUCT(kept_revision, KEPT_REVISION_FIELDS);

/* Holds one revision of a stack: its services, and its other objects (`parts`).
 *
 * This type is also used to remember a stack after its removal. Then `removed_stack` is the name of
 * the stack, `services` lists the services that it had at the end, and `kept` lists its
 * revisions. */
#define STACK_CONTENT_FIELDS(X, S)                                                     \
    OBJECT_HEAD_FIELDS(X, S)                                                           \
    X(S, 5, LIST, OF(stack_service, STACK_SERVICES_MAX), services, "Services", ALWAYS) \
    X(S, 6, LIST, OF(stack_part, STACK_PARTS_MAX), parts, "Parts", ALWAYS)             \
    X(S, 60, STR, LEN(OBJECT_NAME_LEN_MAX), removed_stack, NULL, OPTIONAL)             \
    X(S, 61, LIST, OF(kept_revision, STACK_REVISIONS_MAX), kept, NULL, OPTIONAL)
FIELDS_STRUCT(stack_content, STACK_CONTENT_FIELDS);

/* --- A deploy */

#define STACK_SETTINGS_FIELDS(X, S)                                                            \
    X(S, 1, BOOL, ANY, prunes, "Prune", OPTIONAL)                                              \
    X(S, 2, BOOL, ANY, detaches, "Detach", OPTIONAL) /* once all is sent, nothing is undone */ \
    X(S, 3, BOOL, ANY, keeps_failure, "NoRollback", OPTIONAL)                                  \
    X(S, 4, DURATION, RANGE(0, INT64_MAX), timeout, "Timeout", OPTIONAL) /* without progress */
FIELDS_STRUCT(stack_settings, STACK_SETTINGS_FIELDS);

#define STEP_STATE_LIST(E)                                                      \
    E(STEP_DONE, 0, "done")                                                     \
    E(STEP_BLOCKED, 1, "blocked") /* its spec has not been sent */              \
    E(STEP_WAITING, 2, "waiting")                                               \
    E(STEP_READY, 3, "ready")             /* monitored, while others proceed */ \
    E(STEP_AWAITING_PROMOTION, 4, "held") /* by its canaries */                 \
    E(STEP_FAILED, 5, "failed")                                                 \
    E(STEP_SKIPPED, 6, "skipped") /* it is not waited for */
FIELDS_ENUM(step_state, STEP_STATE_LIST);

/* One service in a deploy. */
#define STACK_STEP_FIELDS(X, S)                                                                    \
    X(S, 1, STR, LEN(1, OBJECT_NAME_LEN_MAX), name, "Name", REQUIRED)                              \
    X(S, 2, ENUM, step_state, state, "State", ALWAYS)                                              \
    X(S, 3, BOOL, ANY, is_changed, "Changed", OPTIONAL)                                            \
    X(S, 4, BOOL, ANY, is_new, "New", OPTIONAL)                                                    \
    X(S, 5, BOOL, ANY, is_job, "Job", OPTIONAL)                                                    \
    X(S, 6, BOOL, ANY, is_needed, NULL, OPTIONAL) /* another step waits for it */                  \
    X(S, 7, LIST_U64, COUNT(STACK_SERVICES_MAX), after, NULL, OPTIONAL) /* indices of steps */     \
    X(S, 8, U64, ANY, most, NULL, OPTIONAL)                             /* obstacles: the peak, */ \
    X(S, 9, U64, ANY, fewest, NULL, OPTIONAL)                           /* and the low after it */ \
    X(S, 10, TIME, ANY, progressed_at, NULL, OPTIONAL)                                             \
    X(S, 11, U64, ANY, revision, NULL, OPTIONAL)    /* of the service, as it was sent */           \
    X(S, 12, BOOL, ANY, is_checked, NULL, OPTIONAL) /* awaited even without a change */            \
    X(S, 14, BOOL, ANY, has_point, NULL, OPTIONAL)  /* its volumes were asked for one */           \
    X(S, 13, BOOL, ANY, skips_run, "NotRun", OPTIONAL)
FIELDS_STRUCT(stack_step, STACK_STEP_FIELDS);

#define DATA_PHASE_LIST(E)                                                                    \
    E(DATA_NONE, 0, "none")                                                                   \
    /* A rollback is checking that each volume still has the required rewind point. */        \
    E(DATA_CHECKING, 1, "checking")                                                           \
    /* A rollback is reverting the services. Meanwhile, the required rewind points are */     \
    /* protected from deletion. */                                                            \
    E(DATA_PINNED, 2, "pinned")                                                               \
    /* A rollback is waiting until the volumes can be rewound. */                             \
    E(DATA_DUE, 3, "waiting")                                                                 \
    E(DATA_REWINDING, 4, "rewinding")                                                         \
    /* A stack is being cloned, and its volumes' files are copied as of the chosen time. */   \
    E(DATA_COPYING, 5, "copying")                                                             \
    /* A stack is being cloned, and the copied files are becoming the new stack's volumes. */ \
    E(DATA_INSTALLING, 6, "installing")                                                       \
    /* A restore is fetching the volumes from the backup. */                                  \
    E(DATA_FETCHING, 7, "fetching")
FIELDS_ENUM(data_phase, DATA_PHASE_LIST);

/* Tracks a deploy that also sets the contents of volumes. There are three kinds:
 * - A rollback rewinds each volume to the time given in `points`.
 * - A clone copies the files that each volume had at the time given in `points`.
 * - A restore downloads the volumes listed in `fetch` from a backup. */
#define STACK_DATA_FIELDS(X, S)                                                                    \
    /* The ID of this rollback, clone or restore. A volume stores the ID to show which */          \
    /* operation is keeping one of its rewind points from deletion (point_pin.owner), or is */     \
    /* rewinding it (volume_rewind.id). */                                                         \
    X(S, 1, ID, ANY, id, NULL, OPTIONAL)                                                           \
    X(S, 2, ENUM, data_phase, phase, "Phase", OPTIONAL)                                            \
    X(S, 3, LIST, OF(rewind_target, REWIND_VOLUMES_MAX), points, "Volumes", OPTIONAL)              \
    X(S, 4, TIME, ANY, blocked_since, NULL, OPTIONAL) /* 0: not blocked */                         \
    X(S, 5, BOOL, ANY, is_cancelled, NULL, OPTIONAL)                                               \
    /* A rollback first reverts the services and then rewinds the volumes. If the rewind fails, */ \
    /* old services would run on new data. With this flag set, the services then get their */      \
    /* newer specs back. The flag is not set if the stack was only partly deployed when the */     \
    /* rollback began. */                                                                          \
    X(S, 6, BOOL, ANY, can_undo, NULL, OPTIONAL)                                                   \
    /* True if a rollback rewound the volumes although it had failed to revert a service. The */   \
    /* user is then warned that the service's newer version may have changed the rewound data. */  \
    X(S, 7, BOOL, ANY, was_early, NULL, OPTIONAL)                                                  \
    X(S, 9, STRUCT, stack_fetch, fetch, "Fetch", OPTIONAL)                                         \
    X(S, 8, BOOL, ANY, has_egress, NULL, OPTIONAL) /* if set, a clone may reach outside hosts */
FIELDS_STRUCT(stack_data, STACK_DATA_FIELDS);

#define STACK_DEPLOY_FIELDS(X, S)                                                                \
    X(S, 1, STRUCT, stack_settings, settings, "Settings", ALWAYS)                                \
    X(S, 2, LIST, OF(stack_step, STACK_SERVICES_MAX), steps, "Steps", ALWAYS)                    \
    X(S, 3, LIST_STR, COUNT(STACK_SERVICES_MAX), removals, "Removals",                           \
      OPTIONAL) /* before the steps */                                                           \
    X(S, 4, BOOL, ANY, is_undoing, "RollingBack", OPTIONAL)                                      \
    X(S, 5, STR, LEN(STACK_REASON_LEN_MAX), failure, "Failure", OPTIONAL)                        \
    X(S, 6, U64, ANY, least_to_protect, NULL, OPTIONAL) /* a new low is progress */              \
    X(S, 8, TIME, ANY, point_at, NULL, OPTIONAL)        /* no spec is sent before this point */  \
    X(S, 10, U32, ANY, point_repeats, NULL, OPTIONAL)   /* how often that point was late */      \
    X(S, 9, STR, LEN(OBJECT_NAME_LEN_MAX), failed_service, NULL, OPTIONAL) /* if it is undone */ \
    X(S, 60, STRUCT, stack_data, data, "Data", OPTIONAL)                                         \
    X(S, 7, TIME, ANY, protection_progressed_at, NULL, OPTIONAL)
FIELDS_STRUCT(stack_deploy, STACK_DEPLOY_FIELDS);

/* --- History */

#define STACK_CAUSE_LIST(E)          \
    E(STACK_DEPLOY, 0, "deploy")     \
    E(STACK_ROLLBACK, 1, "rollback") \
    E(STACK_EXTERNAL_CHANGE, 2,      \
      "found") /* as other commands, or an older version, left the stack */
FIELDS_ENUM(stack_cause, STACK_CAUSE_LIST);

/* Whether the volumes of a revision that is done have the copies that its labels ask for. A stored revision may
 * lack this, and is then simply done. */
#define STACK_PROTECTION_LIST(E)                                                         \
    E(STACK_PROTECTION_SETTLED, 0, "settled") /* they have them, or none is asked for */ \
    E(STACK_PROTECTING, 1, "protecting")                                                 \
    E(STACK_UNPROTECTED, 2, "unprotected")
FIELDS_ENUM(stack_protection, STACK_PROTECTION_LIST);

#define STACK_REVISION_FIELDS(X, S)                                                              \
    X(S, 1, U64, ANY, number, "Revision", ALWAYS)                                                \
    X(S, 2, TIME, ANY, made_at, "CreatedAt", ALWAYS)                                             \
    X(S, 3, TIME, ANY, ended_at, "EndedAt", OPTIONAL)                                            \
    X(S, 4, STR, LEN(REVISION_AUTHOR_LEN_MAX), author, "Author", OPTIONAL)                       \
    X(S, 5, ENUM, stack_cause, cause, "Cause", ALWAYS)                                           \
    X(S, 6, U64, ANY, source, "RollbackTo", OPTIONAL)                                            \
    X(S, 7, ENUM, outcome_state, state, "State", ALWAYS)                                         \
    X(S, 8, STR, LEN(STACK_REASON_LEN_MAX), reason, "Reason", OPTIONAL)                          \
    /* The ID of the stack_content object that stores this revision's service specs. During */   \
    /* the deploy these are the desired specs; afterwards they are the resulting ones. The ID */ \
    /* is cleared if the deploy does not succeed. */                                             \
    X(S, 9, ID, ANY, content, NULL, OPTIONAL)                                                    \
    X(S, 10, STR, LEN(64), token, NULL, OPTIONAL)                                                \
    /* The time of the rewind point that was saved before this deploy updated any service. */    \
    X(S, 12, TIME, ANY, point_at, "PointAt", OPTIONAL)                                           \
    /* Set only if the deploy rewinds, clones or restores volumes. The volumes then get the */   \
    /* data as it was at this time. */                                                           \
    X(S, 60, TIME, ANY, data_at, "DataAt", OPTIONAL)                                             \
    X(S, 61, STR, LEN(OBJECT_NAME_LEN_MAX), clone_of, "CloneOf", OPTIONAL)                       \
    /* For a restore: the stack whose backup is restored. */                                     \
    X(S, 62, STR, LEN(OBJECT_NAME_LEN_MAX), backup_of, "BackupOf", OPTIONAL)                     \
    X(S, 63, BOOL, ANY, is_trial, "Trial", OPTIONAL)                                             \
    /* The volumes whose holder could not save a rewind point for this deploy, or did not */     \
    /* answer in time. */                                                                        \
    X(S, 70, LIST_STR, COUNT(STACK_SERVICES_MAX), without_point, "WithoutPoint", OPTIONAL)       \
    X(S, 11, ENUM, stack_protection, protection, "Protection", OPTIONAL)
FIELDS_STRUCT(stack_revision, STACK_REVISION_FIELDS);

#define STACK_FIELDS(X, S)                                                                         \
    OBJECT_HEAD_FIELDS(X, S)                                                                       \
    X(S, 5, STR, LEN(1, OBJECT_NAME_LEN_MAX), name, "Name", REQUIRED)                              \
    X(S, 6, LIST, OF(stack_revision, OBJECT_LIST_MAX), revisions, "Revisions", REQUIRED)           \
    X(S, 7, STRUCT, stack_deploy, deploy, "Deploy", ALWAYS) /* of the last revision */             \
    X(S, 8, U64, ANY, good, NULL, OPTIONAL)          /* the last revision that is done; 0: none */ \
    X(S, 9, U64, ANY, previous, NULL, OPTIONAL)      /* the one that the stack had before that */  \
    X(S, 10, U64, ANY, sequence, "Sequence", ALWAYS) /* counts what deploys have changed */        \
    X(S, 11, U64, ANY, left, NULL, OPTIONAL)         /* hash of the specs that a failure left */   \
    X(S, 13, STRUCT, stack_backups, backups, "Backups", OPTIONAL)                                  \
    X(S, 12, LIST, OF(stack_part, STACK_PARTS_MAX), created, NULL, OPTIONAL) /* since `good` */
FIELDS_STRUCT(stack, STACK_FIELDS);

/* Both borrow; NULL: none. */
const struct stack_revision *stack_last(const struct stack *st);
const struct stack_revision *stack_revision(const struct stack *st, uint64_t number);

bool stack_is_deploying(const struct stack *st);
/* stack_is_being_restored() returns whether a restore of the stack is in progress. stack_is_trial()
 * returns whether the stack was created to test a backup. Both accept NULL. */
bool stack_is_being_restored(const struct stack *st);
bool stack_is_trial(const struct stack *st);

#endif /* NODE_SHARED_OBJECT_STACK_H */
