/* node/worker/storage/lease_guard.h - Hands the leases of this node's tasks to the guard (mirror/guard.h), and
 * starts that process if none runs. */
#ifndef NODE_WORKER_STORAGE_LEASE_GUARD_H
#define NODE_WORKER_STORAGE_LEASE_GUARD_H

#include "base/sys/process.h"
#include "mirror/state/leases.h"
#include "runtime/runtime.h"

/* Returns the leases that the last daemon has left; none after a boot. The caller owns them. */
struct leases lease_guard_found(const char *run_dir);

/* Adds the paths of the tasks' containers and volumes to `leases`. `guard` starts as zeros. After a result
 * of 0, the leases are enforced without the daemon. */
NODISCARD int lease_guard_set(struct process_child *guard, struct runtime *runtime,
                              const char *run_dir, struct leases *leases, struct errmsg *why);

#endif /* NODE_WORKER_STORAGE_LEASE_GUARD_H */
