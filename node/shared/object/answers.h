/* node/shared/object/answers.h - Declares the bodies of API requests and responses about stacks and
 * volumes; see docs/formats/stack.md. Stored objects have their own headers. A response that is a
 * bare JSON array is declared here as a struct with one list field, "Items". */
#ifndef NODE_SHARED_OBJECT_ANSWERS_H
#define NODE_SHARED_OBJECT_ANSWERS_H

#include "node/shared/object/stack.h"

/* These fields are part of every answer to GET /stacks/NAME. If the managers have recorded a deploy
 * of the stack, the answer also has the fields of `struct stack_standing` and `struct stack`. */
#define STACK_SUPPORT_FIELDS(X, S)                                                                \
    /* True if all managers support backups of whole stacks. */                                   \
    X(S, 20, BOOL, ANY, backs_up, "BacksUp", OPTIONAL)                                            \
    /* True if all nodes know `Whole` in project_files.h. */                                      \
    X(S, 21, BOOL, ANY, fills_once, "FillsOnce", OPTIONAL)                                        \
    /* Each of the next three flags is true if all managers support a feature. In order, the */   \
    /* features are stack deploys, Docker Compose semantics, and protection of rewind points */   \
    /* from deletion. */                                                                          \
    X(S, 1, BOOL, ANY, is_managed, "Managed", ALWAYS)                                             \
    X(S, 2, BOOL, ANY, reads_as_compose, "ReadsAsCompose", ALWAYS)                                \
    X(S, 3, BOOL, ANY, pins_points, "PinsPoints", OPTIONAL)                                       \
    /* If the stack has no services left, this lists the ones that it used to have. */            \
    X(S, 4, LIST_STR, COUNT(INT32_MAX), former_services, "FormerServices", OPTIONAL)              \
    /* If it has none, but their volumes remain: "compose" or "swarm", if its files have to be */ \
    /* read that way again. */                                                                    \
    X(S, 6, STR, LEN(16), former_reading, "FormerReading", OPTIONAL)                              \
    /* The services with a task that has failed and is not restarted. A deploy starts them. */    \
    X(S, 7, LIST_STR, COUNT(INT32_MAX), given_up, "GivenUp", OPTIONAL)                            \
    /* The services whose specs were too large to save when the stack was removed. These */       \
    /* services cannot be cloned. */                                                              \
    X(S, 5, LIST_STR, COUNT(INT32_MAX), unkept_services, "UnkeptServices", OPTIONAL)
FIELDS_STRUCT(stack_support, STACK_SUPPORT_FIELDS);

#define STACK_STANDING_FIELDS(X, S)                                                              \
    X(S, 1, BOOL, ANY, is_partial, "Partial", ALWAYS)                                            \
    X(S, 2, BOOL, ANY, is_unprotected, "Unprotected", ALWAYS)                                    \
    X(S, 3, BOOL, ANY, is_busy, "Busy", ALWAYS)                                                  \
    X(S, 5, BOOL, ANY, is_stuck, "Stuck", OPTIONAL) /* it is busy, but a task fits on no node */ \
    X(S, 4, U64, ANY, rollback_to, "RollbackTo", ALWAYS)
FIELDS_STRUCT(stack_standing, STACK_STANDING_FIELDS);

/* The body of POST /stacks/NAME/clone. */
#define CLONE_REQUEST_FIELDS(X, S)                                          \
    X(S, 1, STR, LEN(1, OBJECT_NAME_LEN_MAX), from, "From", REQUIRED)       \
    X(S, 2, TIME, ANY, time, "Time", REQUIRED)                              \
    X(S, 3, BOOL, ANY, keeps_egress, "Egress", OPTIONAL)                    \
    X(S, 4, BOOL, ANY, keeps_schedules, "Schedules", OPTIONAL)              \
    /* Idempotency token: a retry of the request carries the same token. */ \
    X(S, 5, STR, LEN(64), token, "Token", OPTIONAL)
FIELDS_STRUCT(clone_request, CLONE_REQUEST_FIELDS);

/* The answer to a clone request. For a repeated request, only `revision` is set. */
#define CLONE_ANSWER_FIELDS(X, S)                                     \
    X(S, 1, U64, ANY, revision, "Revision", ALWAYS)                   \
    /* Maps each new volume to the volume that it is copied from. */  \
    X(S, 2, MAP_STR, COUNT(INT32_MAX), volumes, "Volumes", ALWAYS)    \
    X(S, 3, LIST_STR, COUNT(INT32_MAX), networks, "Networks", ALWAYS) \
    X(S, 4, LIST_STR, COUNT(INT32_MAX), services, "Services", ALWAYS) \
    X(S, 5, LIST_STR, COUNT(INT32_MAX), warnings, "Warnings", ALWAYS)
FIELDS_STRUCT(clone_answer, CLONE_ANSWER_FIELDS);

/* The fields that the client reads from a row of GET /cluster/volumes. */
#define VOLUME_ROW_FIELDS(X, S)                                         \
    X(S, 1, STR, ANY, name, "Name", ALWAYS)                             \
    X(S, 2, STR, ANY, node_id, "NodeID", ALWAYS)                        \
    X(S, 3, STR, ANY, node, "Node", ALWAYS)                             \
    X(S, 4, STR, ANY, state, "State", ALWAYS)                           \
    X(S, 5, U64, ANY, size, "Size", ALWAYS)                             \
    X(S, 6, LIST_STR, COUNT(INT32_MAX), services, "Services", OPTIONAL) \
    X(S, 7, BOOL, ANY, keeps_points, "KeepsPoints", OPTIONAL)
FIELDS_STRUCT(volume_row, VOLUME_ROW_FIELDS);

#define VOLUME_ROWS_FIELDS(X, S) X(S, 1, LIST, OF(volume_row, INT32_MAX), list, "Items", ALWAYS)
FIELDS_STRUCT(volume_rows, VOLUME_ROWS_FIELDS);

/* The answer to GET /services, filtered by stack. */
#define SERVICE_ROWS_FIELDS(X, S) X(S, 1, LIST, OF(service, INT32_MAX), list, "Items", ALWAYS)
FIELDS_STRUCT(service_rows, SERVICE_ROWS_FIELDS);

/* The fields that `stack ls` reads from GET /services?status=true. */
#define TASK_COUNTS_FIELDS(X, S)                       \
    X(S, 1, U64, ANY, running, "RunningTasks", ALWAYS) \
    X(S, 2, U64, ANY, desired, "DesiredTasks", ALWAYS)
FIELDS_STRUCT(task_counts, TASK_COUNTS_FIELDS);

#define COUNTED_SERVICE_FIELDS(X, S)                    \
    X(S, 1, STRUCT, service_spec, spec, "Spec", ALWAYS) \
    X(S, 2, STRUCT, task_counts, tasks, "ServiceStatus", OPTIONAL)
FIELDS_STRUCT(counted_service, COUNTED_SERVICE_FIELDS);

#define COUNTED_SERVICES_FIELDS(X, S) \
    X(S, 1, LIST, OF(counted_service, INT32_MAX), list, "Items", ALWAYS)
FIELDS_STRUCT(counted_services, COUNTED_SERVICES_FIELDS);

/* The fields that the client reads from GET /volumes/NAME, or from an item of GET /volumes. */
#define OWN_VOLUME_FIELDS(X, S)                 \
    X(S, 1, STR, ANY, name, "Name", ALWAYS)     \
    X(S, 2, STR, ANY, driver, "Driver", ALWAYS) \
    X(S, 3, STR, ANY, mountpoint, "Mountpoint", ALWAYS)
FIELDS_STRUCT(own_volume, OWN_VOLUME_FIELDS);

#define OWN_VOLUMES_FIELDS(X, S) X(S, 1, LIST, OF(own_volume, INT32_MAX), list, "Volumes", ALWAYS)
FIELDS_STRUCT(own_volumes, OWN_VOLUMES_FIELDS);

/* The fields that the client reads from GET /info. */
#define INFO_SWARM_FIELDS(X, S)                  \
    X(S, 1, STR, ANY, node_id, "NodeID", ALWAYS) \
    X(S, 2, U64, ANY, nodes, "Nodes", OPTIONAL)
FIELDS_STRUCT(info_swarm, INFO_SWARM_FIELDS);

#define INFO_ANSWER_FIELDS(X, S)            \
    X(S, 1, STR, ANY, name, "Name", ALWAYS) \
    X(S, 2, STRUCT, info_swarm, swarm, "Swarm", ALWAYS)
FIELDS_STRUCT(info_answer, INFO_ANSWER_FIELDS);

/* The fields that the client reads from GET /nodes. */
#define NAMED_HOST_FIELDS(X, S) X(S, 1, STR, ANY, hostname, "Hostname", ALWAYS)
FIELDS_STRUCT(named_host, NAMED_HOST_FIELDS);

#define NAMED_NODE_FIELDS(X, S)         \
    X(S, 1, STR, ANY, id, "ID", ALWAYS) \
    X(S, 2, STRUCT, named_host, description, "Description", ALWAYS)
FIELDS_STRUCT(named_node, NAMED_NODE_FIELDS);

#define NAMED_NODES_FIELDS(X, S) X(S, 1, LIST, OF(named_node, INT32_MAX), list, "Items", ALWAYS)
FIELDS_STRUCT(named_nodes, NAMED_NODES_FIELDS);

/* The response to a request that starts an operation, such as a volume move or a job. `id` is
 * absent if there was nothing to do. */
#define BEGUN_ANSWER_FIELDS(X, S) X(S, 1, STR, ANY, id, "ID", OPTIONAL)
FIELDS_STRUCT(begun_answer, BEGUN_ANSWER_FIELDS);

/* POST /volumes/rebalance answers with one such entry for each volume that it moves to another
 * node. Volumes that move together have the same `id`. */
#define BEGUN_MOVE_FIELDS(X, S)                      \
    X(S, 1, STR, LEN(256), volume, "Volume", ALWAYS) \
    X(S, 2, STR, LEN(256), node, "Node", ALWAYS)     \
    X(S, 3, ID, ANY, id, "ID", ALWAYS)
FIELDS_STRUCT(begun_move, BEGUN_MOVE_FIELDS);
#define BEGUN_MOVES_FIELDS(X, S) X(S, 1, LIST, OF(begun_move, 65536), moves, "Moves", ALWAYS)
FIELDS_STRUCT(begun_moves, BEGUN_MOVES_FIELDS);

#endif /* NODE_SHARED_OBJECT_ANSWERS_H */
