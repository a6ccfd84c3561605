/* node/shared/backup/state_summary.h - Declares the summary of a manager's own copy of the cluster's
 * state. It is the answer to GET /swarm/recovery, by which a user chooses the manager to
 * recover. */
#ifndef NODE_SHARED_BACKUP_STATE_SUMMARY_H
#define NODE_SHARED_BACKUP_STATE_SUMMARY_H

#include "base/fields/fields.h"

#define STATE_SUMMARY_FIELDS(X, S)                                \
    X(S, 1, LIST_STR, COUNT(65536), managers, "Managers", ALWAYS) \
    X(S, 2, U64, ANY, nodes, "Nodes", ALWAYS)                     \
    X(S, 3, U64, ANY, services, "Services", ALWAYS)               \
    X(S, 4, U64, ANY, tasks, "Tasks", ALWAYS)                     \
    X(S, 5, U64, ANY, networks, "Networks", ALWAYS)               \
    X(S, 6, U64, ANY, secrets, "Secrets", ALWAYS)                 \
    X(S, 7, U64, ANY, configs, "Configs", ALWAYS)                 \
    X(S, 8, U64, ANY, index, "Index", ALWAYS)                     \
    X(S, 9, TIME, ANY, last_change, "LastChange", ALWAYS)
FIELDS_STRUCT(state_summary, STATE_SUMMARY_FIELDS);

#endif /* NODE_SHARED_BACKUP_STATE_SUMMARY_H */
