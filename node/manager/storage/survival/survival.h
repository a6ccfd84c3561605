/* node/manager/storage/survival/survival.h - Answers what the loss of each machine would cost each stack. Pure.
 *
 * The answer is a rehearsal. A plan that is never stored marks one node as down. Then the code that fails
 * volumes over, and the scheduler, do in that plan what they would do after a real loss. What only a node can know
 * comes from its reports. Where a report is missing, the answer is "not known", and never "survives". */
#ifndef NODE_MANAGER_STORAGE_SURVIVAL_SURVIVAL_H
#define NODE_MANAGER_STORAGE_SURVIVAL_SURVIVAL_H

#include "node/shared/store/store.h"

#define LOSS_COST_LIST(E)                                                        \
    E(COST_NOTHING, 0, "nothing")                                                \
    E(COST_SECONDS, 1, "seconds") /* the stack works again by itself */          \
    E(COST_OUTAGE, 2, "outage")   /* until the machine returns or a user acts */ \
    E(COST_DATA, 3, "data")       /* the machine has data that no other machine has */
FIELDS_ENUM(loss_cost, LOSS_COST_LIST);

/* The worst that the loss of one node would do to one stack. */
#define STACK_LOSS_FIELDS(X, S)                                               \
    X(S, 1, ID, ANY, node_id, "NodeID", ALWAYS)                               \
    X(S, 2, STR, ANY, node, "Node", ALWAYS)                                   \
    X(S, 3, ENUM, loss_cost, cost, "Cost", ALWAYS)                            \
    X(S, 4, STR, ANY, reason, "Reason", ALWAYS)                               \
    /* how to avoid the outage or the loss of data */                         \
    X(S, 5, STR, ANY, remedy, "Remedy", OPTIONAL)                             \
    /* true if Shoal cannot tell whether the stack would survive this loss */ \
    X(S, 6, BOOL, ANY, is_uncertain, "Uncertain", OPTIONAL)
FIELDS_STRUCT(stack_loss, STACK_LOSS_FIELDS);

#define STACK_BACKUP_FIELDS(X, S)                                 \
    X(S, 1, STR, ANY, volume, "Volume", ALWAYS)                   \
    X(S, 2, TIME, ANY, backed_up_at, "BackedUpAt", OPTIONAL)      \
    X(S, 3, TIME, ANY, tried_at, "TriedAt", OPTIONAL)             \
    X(S, 4, BOOL, ANY, has_trial_failed, "TrialFailed", OPTIONAL) \
    X(S, 5, TIME, ANY, oldest_point, "OldestPoint", OPTIONAL)     \
    /* an estimate of how far back the volume can be rewound */   \
    X(S, 6, DURATION, RANGE(0, INT64_MAX), reach, "Reach", OPTIONAL)
FIELDS_STRUCT(stack_backup, STACK_BACKUP_FIELDS);

#define WAY_NOT_KNOWN "not known" /* a value of stack_entrance.way */

/* A published port or host name of a stack, and how clients reach it after a node is lost. */
#define STACK_ENTRANCE_FIELDS(X, S)                                                   \
    X(S, 1, STR, ANY, service, "Service", ALWAYS)                                     \
    X(S, 2, STR, ANY, name, "Name", ALWAYS) /* such as "8080/tcp" or "example.org" */ \
    X(S, 3, STR, ANY, way, "Way", ALWAYS)
FIELDS_STRUCT(stack_entrance, STACK_ENTRANCE_FIELDS);

/* What is left of a stack after the loss of all machines. */
#define TOTAL_LOSS_FIELDS(X, S)                                                            \
    X(S, 1, BOOL, ANY, has_repository, "HasRepository", ALWAYS)                            \
    X(S, 2, TIME, ANY, backed_up_at, "BackedUpAt", OPTIONAL)                               \
    X(S, 3, BOOL, ANY, has_backup_failed, "BackupFailed", OPTIONAL) /* the last attempt */ \
    X(S, 4, TIME, ANY, tried_at, "TriedAt", OPTIONAL)                                      \
    X(S, 5, BOOL, ANY, has_trial_failed, "TrialFailed", OPTIONAL)                          \
    X(S, 6, LIST_STR, COUNT(0), omissions, "Omissions", OPTIONAL)                          \
    /* the volumes that were not in the backup of the last trial */                        \
    X(S, 7, LIST_STR, COUNT(0), unproved, "Unproved", OPTIONAL)
FIELDS_STRUCT(total_loss, TOTAL_LOSS_FIELDS);

#define SURVIVAL_VERDICT_LIST(E)         \
    E(VERDICT_NOT_KNOWN, 0, "not known") \
    E(VERDICT_SURVIVES, 1, "survives")   \
    E(VERDICT_DEPENDS, 2, "depends") /* the stack depends on a single machine */
FIELDS_ENUM(survival_verdict, SURVIVAL_VERDICT_LIST);

/* A service outside any stack counts as a stack of its own. */
#define STACK_SURVIVAL_FIELDS(X, S)                                                               \
    X(S, 1, STR, ANY, name, "Name", ALWAYS)                                                       \
    X(S, 2, BOOL, ANY, is_service, "IsService", OPTIONAL)                                         \
    X(S, 3, BOOL, ANY, is_asked, "Asked", ALWAYS) /* one of its services has the label */         \
    X(S, 4, LIST, OF(stack_loss, 0), losses, "Losses", ALWAYS)     /* without those of no cost */ \
    X(S, 5, LIST, OF(stack_backup, 0), backups, "Backups", ALWAYS) /* one for each volume */      \
    /* One message from the `unknown` list, for `shoal doctor` to show. */                        \
    /* A warning about an unreachable port or host name takes priority. */                        \
    X(S, 6, STR, ANY, caveat, "Caveat", OPTIONAL)                                                 \
    /* one message for each thing that could not be determined, with advice for the user */       \
    X(S, 7, LIST_STR, COUNT(0), unknown, "Unknown", OPTIONAL)                                     \
    X(S, 8, LIST, OF(stack_entrance, 0), entrances, "Entrances", ALWAYS)                          \
    X(S, 10, STRUCT, total_loss, total_loss, "AllMachines", ALWAYS)                               \
    X(S, 9, ENUM, survival_verdict, verdict, "Verdict", ALWAYS)
FIELDS_STRUCT(stack_survival, STACK_SURVIVAL_FIELDS);

#define SURVIVAL_FIELDS(X, S)                           \
    X(S, 1, LIST_STR, COUNT(0), nodes, "Nodes", ALWAYS) \
    X(S, 2, LIST, OF(stack_survival, 0), stacks, "Stacks", ALWAYS) /* by name */
FIELDS_STRUCT(survival, SURVIVAL_FIELDS);

enum survival_scope {
    SURVIVAL_OF_ALL,
    SURVIVAL_OF_ASKED,       /* and the proxies that they may be behind */
    SURVIVAL_WITHOUT_LOSSES, /* all stacks with their volumes; nothing is rehearsed */
};

/* The caller owns *out (survival_type).  -ENOMEM */
NODISCARD int survival_rehearse(const struct store *s, wall_ns now, enum survival_scope scope,
                                struct survival *out);

#endif /* NODE_MANAGER_STORAGE_SURVIVAL_SURVIVAL_H */
