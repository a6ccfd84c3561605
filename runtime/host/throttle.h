/* runtime/host/throttle.h - Limits how fast a control group reads from and writes to disks.
 *
 * The OCI runtime is not asked, because runc cannot change these limits. A limit that cannot be set
 * does not hinder the others; the error names the last such one. */
#ifndef RUNTIME_HOST_THROTTLE_H
#define RUNTIME_HOST_THROTTLE_H

#include "runtime/host/cgroup.h"

/*   ERR_INVALID: a path is not a disk, or the kernel lacks the controller */
NODISCARD int throttle_check(const struct cgroup_host *host, const struct container_limits *limits,
                             struct errmsg *f);

/* Lifts those of `from`, which may be NULL, and sets those of `to`. */
NODISCARD int throttle_change(const struct cgroup_host *host, const char *cgroup,
                              const struct container_limits *from,
                              const struct container_limits *to, struct errmsg *f);

#endif /* RUNTIME_HOST_THROTTLE_H */
