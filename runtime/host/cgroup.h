/* runtime/host/cgroup.h - Finds where this host keeps control groups, and reads what they count for
 * a container. */
#ifndef RUNTIME_HOST_CGROUP_H
#define RUNTIME_HOST_CGROUP_H

#include "base/attr.h"
#include "base/errmsg.h"
#include "base/sys/file.h"
#include "runtime/runtime.h"

enum cgroup_layout {
    CGROUP_V1,
    CGROUP_V2,
    CGROUP_HYBRID, /* v1, and a v2 tree at unified/ that has controllers too: crun refuses it */
};

struct cgroup_host {
    enum cgroup_layout layout;
    bool can_limit_memory, can_limit_swap;
};

NODISCARD int cgroup_detect(struct cgroup_host *out, struct errmsg *f);
const char *cgroup_layout_name(enum cgroup_layout layout);

/*   ERR_INVALID: this host lacks one of the processors or memory nodes */
NODISCARD int cgroup_check_cpusets(const struct container_limits *limits, struct errmsg *f);

/* The functions below take the path as the OCI runtime got it, "/shoal/ID". */

bool cgroup_exists(const struct cgroup_host *host, const char *path);

/* How many of its processes the kernel has killed because memory ran out; 0 when it is gone. */
uint64_t cgroup_oom_kills(const struct cgroup_host *host, const char *path);

/* Fills in all but the network's counters.  ERR_NOT_FOUND: gone */
NODISCARD int cgroup_stats(const struct cgroup_host *host, const char *path,
                           struct container_stats *out);

/* Removes its limit of CPU time or of processes. */
NODISCARD int cgroup_lift_quota(const struct cgroup_host *host, const char *path);
NODISCARD int cgroup_lift_pids(const struct cgroup_host *host, const char *path);

/* Also of the groups below it. */
void cgroup_each_process(const struct cgroup_host *host, const char *path,
                         void (*each)(void *arg, pid_t pid), void *arg);

/* The file that freezes and thaws it. */
struct path cgroup_freezer(const struct cgroup_host *host, const char *path);

/* Kills its processes, and then thaws it, because under version 1 a frozen process does not die. */
void cgroup_kill_frozen(const struct cgroup_host *host, const char *path);

/* Kills its processes and removes it with all groups below, in all hierarchies. */
void cgroup_remove(const struct cgroup_host *host, const char *path);

/* Removes it where it has neither members nor children. */
void cgroup_remove_empty(const struct cgroup_host *host, const char *path);

#endif /* RUNTIME_HOST_CGROUP_H */
