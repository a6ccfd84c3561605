/* node/shared/object/operation.h - Every long operation is seen through this one record. Pure.
 *
 * A record is computed from the objects that exist, and never stored, so every manager gives the same
 * answer. GET /operations lists the records, and GET /operations/ID returns one.
 *
 * An ID is KIND:TARGET:INSTANCE, and the client that has begun an operation knows all three parts.
 * Without ":INSTANCE" it means the present or last operation of that kind and target.
 *
 *   kind                        target                 instance
 *   update                      service, name or id    its revision
 *   deploy                      stack                  its revision
 *   stack-backup, stack-trial   stack                  "Number" in the answer to the request
 *   move, failover              volume                 "ID" in the answer to the request
 *   backup, restore             volume                 the same; a listing of backups is a "backup"
 *   standby, mirror, trial      volume                 none
 *   removal                     volume                 none
 *   drain                       node, name or id       none
 *   upgrade, reboot             "cluster"              "Run" in the answer to the request
 *   address                     "cluster"              the name of a floating address
 *   ca-rotation, key-rotation   "cluster"              none
 *
 * The states are those of revision.h. Only "in_progress" is worth waiting for. "unknown" means that the
 * objects do not tell of that operation: there was none, another has followed it, or its target is gone.
 * A list leaves such records out. A drain, an update or a standby copy that has failed is still tried,
 * and may yet become "done". */
#ifndef NODE_SHARED_OBJECT_OPERATION_H
#define NODE_SHARED_OBJECT_OPERATION_H

#include "node/shared/object/maintenance.h"
#include "node/shared/object/stack.h"

#define OPERATION_CLUSTER     "cluster" /* the target of an operation on the whole cluster */
#define OPERATION_ID_LEN_MAX  320
#define OPERATION_TEXT_MAX    1536
#define OPERATION_DETAILS_MAX MAINTENANCE_NODES_MAX

#define OPERATION_KIND_LIST(E)                                         \
    E(OPERATION_UPDATE, 1, "update") /* any change of a service */     \
    E(OPERATION_DEPLOY, 2, "deploy")                                   \
    E(OPERATION_MOVE, 3, "move")                                       \
    E(OPERATION_FAILOVER, 4, "failover")                               \
    E(OPERATION_STANDBY, 5, "standby")                                 \
    E(OPERATION_BACKUP, 6, "backup")                                   \
    E(OPERATION_RESTORE, 7, "restore")                                 \
    E(OPERATION_DRAIN, 8, "drain")                                     \
    E(OPERATION_UPGRADE, 9, "upgrade")                                 \
    E(OPERATION_REBOOT, 10, "reboot")                                  \
    E(OPERATION_CA_ROTATION, 11, "ca-rotation")                        \
    E(OPERATION_KEY_ROTATION, 12, "key-rotation") /* the gossip key */ \
    E(OPERATION_MIRROR, 13, "mirror")                                  \
    E(OPERATION_ADDRESS, 14, "address")                                \
    /* Removes a volume's old data from a node. */                     \
    E(OPERATION_REMOVAL, 16, "removal")                                \
    E(OPERATION_STACK_BACKUP, 17, "stack-backup")                      \
    E(OPERATION_STACK_TRIAL, 18, "stack-trial")                        \
    E(OPERATION_TRIAL, 15, "trial")
FIELDS_ENUM(operation_kind, OPERATION_KIND_LIST);

/* `message` is a line for people: the progress, the result, or the cause of a failure. That of an update
 * or a deploy is the reason of its state or its obstacle, if any; the others name their target when they
 * have ended. `details` has a line for each part that is worth one, such as a node of an upgrade.
 * Numbers and times that the objects do not tell are 0. */
#define OPERATION_FIELDS(X, S)                                                           \
    X(S, 1, STR, LEN(OPERATION_ID_LEN_MAX), id, "ID", ALWAYS)                            \
    X(S, 2, ENUM, operation_kind, kind, "Kind", REQUIRED)                                \
    X(S, 3, STR, LEN(256), target, "Target", ALWAYS) /* its name */                      \
    X(S, 4, ID, ANY, target_id, "TargetID", OPTIONAL)                                    \
    X(S, 5, STR, LEN(32), instance, "Instance", OPTIONAL)                                \
    X(S, 6, ENUM, outcome_state, state, "State", ALWAYS)                                 \
    X(S, 7, STR, LEN(32), phase, "Phase", OPTIONAL)                                      \
    X(S, 8, U64, ANY, done, "Done", ALWAYS)                                              \
    X(S, 9, U64, ANY, total, "Total", ALWAYS)                                            \
    X(S, 10, STR, LEN(16), unit, "Unit", OPTIONAL) /* tasks, services, bytes or nodes */ \
    X(S, 11, STR, LEN(OPERATION_TEXT_MAX), message, "Message", ALWAYS)                   \
    X(S, 12, LIST_STR, COUNT(OPERATION_DETAILS_MAX), details, "Details", OPTIONAL)       \
    X(S, 13, TIME, ANY, started_at, "StartedAt", OPTIONAL)                               \
    X(S, 14, TIME, ANY, ended_at, "EndedAt", OPTIONAL)                                   \
    /* The error of the last attempt, while a node is retrying. */                       \
    X(S, 50, STR, LEN(OPERATION_TEXT_MAX), error, "Error", OPTIONAL)                     \
    X(S, 15, TIME, ANY, deadline, "Deadline", OPTIONAL) /* it fails then, without progress */
FIELDS_STRUCT(operation, OPERATION_FIELDS);

/* --- Names. Every int in this header is 0 or -ENOMEM, unless its comment says more. */

/* Gives a zeroed record its kind, target, instance ("": the present or last), ID and the state
 * "unknown". The caller owns it, also after an error: fields_deinit(&operation_type, op). */
NODISCARD int operation_init(struct operation *op, enum operation_kind kind, const char *target,
                             const char *instance);

/* Does the same with the parts of an ID.  ERR_INVALID: `why` says what an ID looks like. */
NODISCARD int operation_parse(struct operation *op, const char *id, struct errmsg *why);

/* Replaces the target and the instance, and with them the ID. Both may be the record's own. */
NODISCARD int operation_rename(struct operation *op, const char *target, const char *instance);

/* Does the same for the instance alone, which is a revision. */
NODISCARD int operation_set_revision(struct operation *op, uint64_t revision);

/* Sets the phase and the progress. */
NODISCARD int operation_count(struct operation *op, const char *phase, uint64_t done,
                              uint64_t total, const char *unit);

/* Appends the detail "FIRST; SECOND", unless the list is full. */
NODISCARD int operation_add_detail(struct operation *op, const char *first, const char *second);

/* Sets the state and the message. */
NODISCARD int operation_say(struct operation *op, enum outcome_state state, const char *format, ...)
    PRINTF_LIKE(3, 4);

/* --- The kinds that a client can also derive, from the routes of a manager without /operations.
 *
 * Each function completes a record that operation_init() has named. The objects may come from
 * fields_from_json(). The other kinds need the store: node/manager/operations/operations.h. */

/* A deploy, from GET /stacks/NAME, without its deadline. */
NODISCARD int operation_of_deploy(struct operation *op, const struct stack *st);

/* A move or a failover, a mirror, a standby copy, and a backup or a restore, from GET /cluster/volumes/NAME. */
NODISCARD int operation_of_move(struct operation *op, const struct volume *v);
NODISCARD int operation_of_mirror(struct operation *op, const struct volume *v);
NODISCARD int operation_of_standby(struct operation *op, const struct volume *v);
NODISCARD int operation_of_trial(struct operation *op, const struct volume *v);
NODISCARD int operation_of_backup(struct operation *op, const struct volume *v);

/* An upgrade or a reboot, from GET /maintenance. */
NODISCARD int operation_of_maintenance(struct operation *op, const struct maintenance *m);

/* What is still on a drained node. It borrows everything. */
struct drain_remains {
    uint64_t tasks;          /* in a state from "assigned" to "running" */
    struct str_list blocked; /* a line for each service that cannot leave: "service NAME: .." */
    const struct volume *volumes; /* those that the node owns */
    size_t volume_count;
};

/* A drain, from GET /nodes/NAME and what is still on that node. */
NODISCARD int operation_of_drain(struct operation *op, const struct node *n,
                                 const struct drain_remains *left, wall_ns now);

#endif /* NODE_SHARED_OBJECT_OPERATION_H */
