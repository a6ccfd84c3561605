/* node/shared/object/maintenance.h - A maintenance run upgrades or reboots nodes, one after the other.
 *
 * A cluster has at most one such object, with the cluster's id: the run in progress, or the last one.
 * Rules: node/manager/maintenance/README.md. */
#ifndef NODE_SHARED_OBJECT_MAINTENANCE_H
#define NODE_SHARED_OBJECT_MAINTENANCE_H

#include "node/shared/object/node.h"

#define MAINTENANCE_NODES_MAX 4096
#define MAINTENANCE_FILES_MAX 16
#define MAINTENANCE_TEXT_MAX  640
#define DISPLACED_MAX         1024

#define MAINTENANCE_ACTION_LIST(E)       \
    E(MAINTENANCE_UPGRADE, 1, "upgrade") \
    E(MAINTENANCE_REBOOT, 2, "reboot")
FIELDS_ENUM(maintenance_action, MAINTENANCE_ACTION_LIST);

#define MAINTENANCE_STATE_LIST(E)                                        \
    E(MAINTENANCE_CHECKING, 0, "checking") /* nodes are only asked */    \
    E(MAINTENANCE_RUNNING, 1, "running")                                 \
    E(MAINTENANCE_DONE, 2, "done")                                       \
    E(MAINTENANCE_INCOMPLETE, 3, "incomplete") /* nodes were skipped */  \
    E(MAINTENANCE_REFUSED, 4, "refused")       /* no node was changed */ \
    E(MAINTENANCE_STOPPED, 5, "stopped")       /* by a failure or a user */
FIELDS_ENUM(maintenance_state, MAINTENANCE_STATE_LIST);

#define NODE_STEP_PHASE_LIST(E)              \
    E(NODE_STEP_WAITING, 0, "waiting")       \
    E(NODE_STEP_FETCHING, 1, "fetching")     \
    E(NODE_STEP_INSTALLING, 2, "installing") \
    E(NODE_STEP_DRAINING, 3, "draining")     \
    E(NODE_STEP_REBOOTING, 4, "rebooting")   \
    E(NODE_STEP_RESUMING, 5, "resuming")     \
    E(NODE_STEP_DONE, 6, "done")             \
    E(NODE_STEP_SKIPPED, 7, "skipped")       \
    E(NODE_STEP_FAILED, 8, "failed")         \
    E(NODE_STEP_UNNEEDED, 9, "up-to-date")
FIELDS_ENUM(node_step_phase, NODE_STEP_PHASE_LIST);

/* A release file. */
#define MAINTENANCE_FILE_FIELDS(X, S)                 \
    X(S, 1, STR, LEN(1, 128), name, "Name", REQUIRED) \
    X(S, 2, STR, LEN(1, 71), digest, "Digest", REQUIRED)
FIELDS_STRUCT(maintenance_file, MAINTENANCE_FILE_FIELDS);

/* A service or a mirrored volume that was working on a node before its reboot. */
#define DISPLACED_FIELDS(X, S)           \
    X(S, 1, ID, ANY, id, NULL, REQUIRED) \
    X(S, 2, U64, ANY, tasks, NULL, OPTIONAL) /* of a service: those that were ready, on any node */
FIELDS_STRUCT(displaced, DISPLACED_FIELDS);

/* What the run does with one node. */
#define NODE_STEP_FIELDS(X, S)                                                        \
    X(S, 1, ID, ANY, node_id, "NodeID", REQUIRED)                                     \
    X(S, 2, STR, LEN(256), name, "Node", ALWAYS)                                      \
    X(S, 3, ENUM, node_step_phase, phase, "Phase", ALWAYS)                            \
    X(S, 4, STR, LEN(MAINTENANCE_TEXT_MAX), message, "Message", OPTIONAL)             \
    X(S, 5, U32, ANY, file, NULL, OPTIONAL)                   /* index of its file */ \
    X(S, 6, STR, LEN(64), boot_id, NULL, OPTIONAL)            /* before the reboot */ \
    X(S, 7, ENUM, availability, availability, NULL, OPTIONAL) /* before the drain */  \
    X(S, 8, LIST, OF(displaced, DISPLACED_MAX), displaced, NULL, OPTIONAL)
FIELDS_STRUCT(node_step, NODE_STEP_FIELDS);

#define MAINTENANCE_FIELDS(X, S)                                                           \
    OBJECT_HEAD_FIELDS(X, S)                                                               \
    X(S, 5, ID, ANY, run, "Run", REQUIRED)                                                 \
    X(S, 6, ENUM, maintenance_action, action, "Action", REQUIRED)                          \
    X(S, 7, ENUM, maintenance_state, state, "State", ALWAYS)                               \
    /* why it ends early; once it is set, no further node begins */                        \
    X(S, 8, STR, LEN(MAINTENANCE_TEXT_MAX), message, "Message", OPTIONAL)                  \
    X(S, 9, LIST, OF(node_step, MAINTENANCE_NODES_MAX), steps, "Nodes", ALWAYS)            \
    X(S, 10, U64, ANY, epoch, NULL, OPTIONAL) /* of the cluster, when it began */          \
    X(S, 11, STR, LEN(64), target, "TargetVersion", OPTIONAL)                              \
    X(S, 12, LIST, OF(maintenance_file, MAINTENANCE_FILES_MAX), files, "Files", OPTIONAL)  \
    X(S, 13, ID, ANY, source, NULL, OPTIONAL)         /* the manager that has the files */ \
    X(S, 14, BOOL, ANY, is_forced, "Force", OPTIONAL) /* it may cost a majority */
FIELDS_STRUCT(maintenance, MAINTENANCE_FIELDS);

#endif /* NODE_SHARED_OBJECT_MAINTENANCE_H */
