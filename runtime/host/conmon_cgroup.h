/* runtime/host/conmon_cgroup.h - Puts the monitors of all containers, their conmon processes, into
 * one control group: PARENT/_conmon.
 *
 * A service manager stops, measures and limits a service by its control group. Containers outlive
 * the daemon, so neither they nor their monitors may be in the daemon's group. The OCI runtime
 * creates a group for each container; monitors share this one, in every hierarchy that service
 * managers use. It has the same parent as the containers' groups, so that one place shows
 * everything that runs. Ids of containers have no underscore, so none gets this name. */
#ifndef RUNTIME_HOST_CONMON_CGROUP_H
#define RUNTIME_HOST_CONMON_CGROUP_H

#include <sys/types.h>

#include "runtime/host/cgroup.h"

#define CONMON_CGROUP_TREES_MAX 8

struct conmon_cgroup {
    const char *parent;                 /* borrowed until the end: "/shoal" */
    int trees[CONMON_CGROUP_TREES_MAX]; /* roots of the hierarchies */
    size_t tree_count;
};

/* Names below /sys/fs/cgroup of the hierarchies that need the group, NULL-terminated; "." is that
 * directory itself. Some of those of v1 may not exist. Pure. */
const char *const *conmon_cgroup_trees(enum cgroup_layout layout);

/* To be called where the hierarchies are mounted, which need not be where the rest is called. */
NODISCARD int conmon_cgroup_open(struct conmon_cgroup *c, enum cgroup_layout layout,
                                 const char *parent, struct errmsg *f);
void conmon_cgroup_close(struct conmon_cgroup *c);

/* Moves the process into it, creating it if needed. Later children of the process start there.
 *   -ESRCH: there is no such process */
NODISCARD int conmon_cgroup_add(const struct conmon_cgroup *c, pid_t pid, struct errmsg *f);

/* Removes it unless it has members, and then the parent unless that has any. */
void conmon_cgroup_remove(const struct conmon_cgroup *c);

#endif /* RUNTIME_HOST_CONMON_CGROUP_H */
