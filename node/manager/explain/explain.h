/* node/manager/explain/explain.h - Explains why a service has not converged. Pure.
 *
 * Computed from the store by the code that makes the decisions: the scheduler's filters, the restart
 * policy, the update's progress. It changes nothing and needs no leader, so every manager answers
 * from its own store.
 *
 * A reason has a code for programs and a sentence for people. It concerns the whole service or one
 * slot (for a global service: one node). A slot has at most one reason: the first obstacle. */
#ifndef NODE_MANAGER_EXPLAIN_EXPLAIN_H
#define NODE_MANAGER_EXPLAIN_EXPLAIN_H

#include "node/shared/object/common.h"
#include "node/shared/object/revision.h"
#include "node/shared/object/task.h"
#include "node/shared/store/store.h"

#define WHY_SLOTS_MAX   256 /* explained; further slots are only counted */
#define WHY_FILTERS_MAX 64  /* of one slot */

#define WHY_CODE_LIST(E)                                                                         \
    E(WHY_OTHER, 0, "other")                                                                     \
    /* of slots */                                                                               \
    E(WHY_WAITS_FOR_MANAGERS, 1, "waits_for_managers") /* for their next decision */             \
    E(WHY_NO_FREE_PORT, 2, "no_free_port")             /* to publish */                          \
    E(WHY_NO_FREE_ADDRESS, 3, "no_free_address")       /* on a network */                        \
    E(WHY_NO_SUITABLE_NODE, 4, "no_suitable_node")     /* see Filters */                         \
    E(WHY_WAITS_FOR_PREDECESSOR, 5, "waits_for_predecessor")                                     \
    E(WHY_WAITS_FOR_NODE, 6, "waits_for_node") /* that prepares or starts the task */            \
    E(WHY_WAITS_FOR_HEALTH, 7, "waits_for_health")                                               \
    E(WHY_NOT_READY, 50, "not_ready") /* its readiness check fails */                            \
    E(WHY_WAITS_FOR_SIDECAR, 51, "waits_for_sidecar")                                            \
    E(WHY_WAITS_FOR_VOLUME, 60, "waits_for_volume") /* its holder cannot take the task */        \
    E(WHY_IMAGE_MISSING, 8, "image_missing")                                                     \
    E(WHY_BACKS_OFF, 9, "backs_off")  /* the task failed; restarted at Until */                  \
    E(WHY_GIVEN_UP, 10, "given_up")   /* it ended and the restart policy allows no restart */    \
    E(WHY_NODE_LOST, 11, "node_lost") /* its task is replaced or waits for the node */           \
    E(WHY_OUTDATED, 12, "outdated")   /* still runs the previous spec */                         \
    /* of the service */                                                                         \
    E(WHY_STOPPING, 20, "stopping") /* tasks that were told to stop still run */                 \
    E(WHY_UPDATING, 21, "updating")                                                              \
    E(WHY_UPDATE_MONITORED, 22, "update_monitored") /* all tasks are updated; ends at Until */   \
    E(WHY_UPDATE_PAUSED, 23, "update_paused")                                                    \
    E(WHY_ROLLING_BACK, 24, "rolling_back")                                                      \
    E(WHY_ROLLBACK_PAUSED, 25, "rollback_paused")                                                \
    E(WHY_MOVING, 70, "moving")             /* a task has yet to leave the node */               \
    E(WHY_MOVE_BLOCKED, 71, "move_blocked") /* and needs help; at Until it is stopped */         \
    E(WHY_QUARANTINED, 34, "set_aside")     /* by a daemon that crashed while it worked on it */ \
    E(WHY_REFUSED_BY_NODE, 35, "refused_by_node") /* a name or a port */                         \
    E(WHY_NO_PRIMARY, 150, "no_primary")                                                         \
    E(WHY_SEVERAL_PRIMARIES, 151, "several_primaries")                                           \
    /* of a service that has converged: worth knowing */                                         \
    E(WHY_SCALED_TO_ZERO, 30, "scaled_to_zero")                                                  \
    E(WHY_COMPLETED, 120, "completed") /* tasks have exited with 0 and are not restarted */      \
    E(WHY_ROLLED_BACK, 31, "rolled_back")                                                        \
    E(WHY_REBALANCING, 44, "rebalancing")                                                        \
    E(WHY_SCHEDULED, 45, "scheduled") /* the next run is at Until */                             \
    E(WHY_RUN, 46, "run")             /* of a scheduled job */                                   \
    E(WHY_AUTOSCALED, 47, "autoscaled")                                                          \
    E(WHY_FOLLOWING, 154, "following")                                                           \
    E(WHY_PRIMARY, 153, "primary")                                                               \
    E(WHY_NODE_CONDITION, 140, "node_condition")     /* of a node that has one of its tasks */   \
    E(WHY_PORT_MISDIRECTED, 155, "port_misdirected") /* its program listens elsewhere */         \
    E(WHY_UNUSED_RULE, 130, "unused_rule")           /* its source is not there */
FIELDS_ENUM(why_code, WHY_CODE_LIST);

#define WHY_FILTER_KIND_LIST(E)                   \
    E(WHY_FILTER_NONE, 0, "")                     \
    E(WHY_FILTER_DOWN, 1, "down")                 \
    E(WHY_FILTER_DRAINED, 2, "drained")           \
    E(WHY_FILTER_PAUSED, 3, "paused")             \
    E(WHY_FILTER_CPU, 4, "cpu")                   \
    E(WHY_FILTER_MEMORY, 5, "memory")             \
    E(WHY_FILTER_CONSTRAINT, 6, "constraint")     \
    E(WHY_FILTER_PLATFORM, 7, "platform")         \
    E(WHY_FILTER_HOST_PORT, 8, "host_port")       \
    E(WHY_FILTER_REPLICAS, 9, "max_replicas")     \
    E(WHY_FILTER_DISK, 10, "disk_full")           \
    E(WHY_FILTER_CONDITION, 11, "condition")      \
    E(WHY_FILTER_GENERIC, 50, "generic_resource") \
    E(WHY_FILTER_ACCESS, 52, "not_allowed")
FIELDS_ENUM(why_filter_kind, WHY_FILTER_KIND_LIST);

/* Nodes that one filter excludes, and an example: for resources the node with most of them free. A
 * node is counted for the first filter that excludes it. */
#define WHY_FILTER_FIELDS(X, S)                                                             \
    X(S, 1, ENUM, why_filter_kind, kind, "Filter", ALWAYS)                                  \
    X(S, 2, U64, ANY, nodes, "Nodes", ALWAYS)                                               \
    X(S, 3, ID, ANY, node_id, "NodeID", OPTIONAL)                                           \
    X(S, 4, STR, ANY, node, "Node", OPTIONAL)                                               \
    X(S, 5, STR, ANY, constraint, "Constraint", OPTIONAL)                                   \
    X(S, 50, STR, ANY, lacks, "Lacks", OPTIONAL)  /* a generic resource, or a feature */    \
    X(S, 6, I64, ANY, wanted, "Wanted", OPTIONAL) /* nano CPUs, bytes, or tasks per node */ \
    X(S, 7, I64, ANY, left, "Free", OPTIONAL)                                               \
    X(S, 8, U32, ANY, port, "Port", OPTIONAL)                                               \
    X(S, 9, STR, ANY, service, "Service", OPTIONAL) /* that uses the port there */          \
    X(S, 10, STR, ANY, message, "Message", ALWAYS)
FIELDS_STRUCT(why_filter, WHY_FILTER_FIELDS);

#define WHY_REASON_FIELDS(X, S)                                                                \
    X(S, 1, ENUM, why_code, code, "Code", ALWAYS)                                              \
    X(S, 2, STR, ANY, message, "Message", ALWAYS) /* one sentence for people */                \
    X(S, 3, U64, ANY, slot, "Slot", OPTIONAL)                                                  \
    X(S, 4, ID, ANY, task_id, "TaskID", OPTIONAL)                                              \
    X(S, 5, ID, ANY, node_id, "NodeID", OPTIONAL)                                              \
    X(S, 6, STR, ANY, node, "Node", OPTIONAL)                                                  \
    X(S, 7, ENUM, task_state, state, "State", OPTIONAL)                                        \
    X(S, 8, STR, ANY, err, "Err", OPTIONAL)          /* of the task, or of the previous one */ \
    X(S, 9, TIME, ANY, since, "Since", OPTIONAL)     /* of the state */                        \
    X(S, 10, TIME, ANY, until, "Until", OPTIONAL)    /* when the state changes by itself */    \
    X(S, 11, U64, ANY, attempt, "Attempt", OPTIONAL) /* number of the restart */               \
    X(S, 12, OPT_U64, ANY, attempts_left, "AttemptsLeft",                                      \
      OPTIONAL) /* after that one; absent: no limit */                                         \
    X(S, 13, LIST, OF(why_filter, WHY_FILTERS_MAX), filters, "Filters", OPTIONAL)
FIELDS_STRUCT(why_reason, WHY_REASON_FIELDS);

#define SERVICE_WHY_FIELDS(X, S)                                                                   \
    X(S, 1, ID, ANY, service_id, "ServiceID", REQUIRED)                                            \
    X(S, 2, STR, ANY, name, "Name", ALWAYS)                                                        \
    X(S, 3, BOOL, ANY, as_desired, "AsDesired", ALWAYS)                                            \
    X(S, 4, STR, ANY, message, "Message", ALWAYS)                                                  \
    X(S, 5, LIST, OF(why_reason, OBJECT_LIST_MAX), reasons, "Reasons", ALWAYS) /* the service's */ \
    X(S, 6, LIST, OF(why_reason, WHY_SLOTS_MAX), slots, "Places", ALWAYS)                          \
    X(S, 7, U64, ANY, slots_left_out, "PlacesLeftOut", OPTIONAL)                                   \
    X(S, 8, ENUM, outcome_state, outcome, "Verdict", ALWAYS) /* of its last change */              \
    X(S, 9, STR, ANY, outcome_reason, "VerdictReason", OPTIONAL)
FIELDS_STRUCT(service_why, SERVICE_WHY_FIELDS);

/* The caller owns *out (service_why_type).  ERR_NOT_FOUND, -ENOMEM */
NODISCARD int explain_service(const struct store *s, wall_ns now, const struct id *service,
                              struct service_why *out);

#endif /* NODE_MANAGER_EXPLAIN_EXPLAIN_H */
