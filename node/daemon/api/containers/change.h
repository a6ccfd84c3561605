/* node/daemon/api/containers/change.h - Declares the body of POST /containers/ID/update, which changes a
 * container's limits and restart policy. What is 0 or empty stays as it is. */
#ifndef NODE_DAEMON_API_CONTAINERS_CHANGE_H
#define NODE_DAEMON_API_CONTAINERS_CHANGE_H

#include "runtime/runtime.h"

struct request;

/* An empty name is no change, where in a creation it is "no". */
#define UPDATE_RESTART_FIELDS(X, S)               \
    X(S, 1, STR, LEN(32), name, "Name", OPTIONAL) \
    X(S, 2, U32, ANY, count_max, "MaximumRetryCount", OPTIONAL)
FIELDS_STRUCT(update_restart, UPDATE_RESTART_FIELDS);

#define CONTAINER_UPDATE_FIELDS(X, S)                                                       \
    X(S, 1, I64, RANGE(0, INT64_MAX), memory, "Memory", OPTIONAL)                           \
    X(S, 2, I64, RANGE(0, INT64_MAX), reservation, "MemoryReservation", OPTIONAL)           \
    X(S, 3, I64, RANGE(-1, INT64_MAX), memory_swap, "MemorySwap", OPTIONAL)                 \
    X(S, 4, I64, RANGE(0, INT64_MAX), nano_cpus, "NanoCpus", OPTIONAL)                      \
    X(S, 5, U64, RANGE(0, 262144), cpu_shares, "CpuShares", OPTIONAL)                       \
    X(S, 6, I64, RANGE(0, 1000000), cpu_period_us, "CpuPeriod", OPTIONAL)                   \
    X(S, 7, I64, RANGE(-1, INT64_MAX / 1000000), cpu_quota_us, "CpuQuota", OPTIONAL)        \
    X(S, 8, STR, LEN(4096), cpuset_cpus, "CpusetCpus", OPTIONAL)                            \
    X(S, 9, STR, LEN(4096), cpuset_mems, "CpusetMems", OPTIONAL)                            \
    X(S, 10, OPT_I64, RANGE(-1, INT64_MAX), pids, "PidsLimit", OPTIONAL) /* 0, -1 = none */ \
    X(S, 11, STRUCT, update_restart, restart, "RestartPolicy", OPTIONAL)                    \
    CONTAINER_THROTTLE_ROWS(X, S)
FIELDS_STRUCT(container_update, CONTAINER_UPDATE_FIELDS);

/* Warns of limits that have no effect on this host. */
void container_warn_of_limits(struct request *r, const struct container_limits *limits);

#endif /* NODE_DAEMON_API_CONTAINERS_CHANGE_H */
