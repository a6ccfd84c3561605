/* node/worker/agent/runner_lease.h - Keeps the lease of a task: docs/decisions/leases.md. Private to the agent.
 *
 * Invariants:
 *   - A lease that has ended is never extended. Only a higher number from the leader begins a new one.
 *   - The status names a lease only once the guard enforces it. */
#ifndef NODE_WORKER_AGENT_RUNNER_LEASE_H
#define NODE_WORKER_AGENT_RUNNER_LEASE_H

#include "node/worker/agent/runner.h"

/* Takes a new lease from the row, or extends the present one. Unless `is_row_fresh`, the row is a saved one,
 * whose lease may have ended long ago. Returns whether the guard has to know the lease. */
bool runner_lease_keep(struct runner *tr, bool is_row_fresh, struct agent_contact heard,
                       mono_ns now);

/* Puts the lease into the status. Returns whether that has changed. */
bool runner_lease_report(struct runner *tr, bool is_enforced, mono_ns now);

/* Whether the task must not start, because it would write to a share without a lease. */
bool runner_lacks_lease(const struct runner *tr, mono_ns now);

#endif /* NODE_WORKER_AGENT_RUNNER_LEASE_H */
