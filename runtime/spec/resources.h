/* runtime/spec/resources.h - Checks and merges a container's limits of CPU, memory and processes.
 * Pure. */
#ifndef RUNTIME_SPEC_RESOURCES_H
#define RUNTIME_SPEC_RESOURCES_H

#include "runtime/spec/container_spec.h"

/*   ERR_INVALID: `f` names the limit */
NODISCARD int resources_check(const struct container_limits *limits, struct errmsg *f);

/* What is 0 or empty in `change` stays as it is; -1 removes the limit of processes or the quota. A rate
 * and a quota replace each other. The result borrows the texts of both. */
struct container_limits resources_merge(const struct container_limits *old,
                                        const struct container_limits *change);

static inline bool resources_have_quota(const struct container_limits *l)
{
    return l->nano_cpus > 0 || l->cpu_quota_us > 0;
}

/* Both are lists such as "0-3,8", `available` as the kernel prints it. False also if `list` is malformed. */
bool resources_cpuset_within(const char *list, const char *available);

#endif /* RUNTIME_SPEC_RESOURCES_H */
