/* node/worker/local/policy.h - Decides by Docker's rules whether and when a standalone container starts
 * again. Pure. */
#ifndef NODE_WORKER_LOCAL_POLICY_H
#define NODE_WORKER_LOCAL_POLICY_H

#include "node/worker/local/record.h"

#define POLICY_DELAY_NS_MIN (100 * NS_PER_MS)
#define POLICY_DELAY_NS_MAX (60 * NS_PER_S)
#define POLICY_STABLE_NS    (10 * NS_PER_S) /* a run this long resets the delay */

/* Whether the container of `r` may have that policy.  ERR_INVALID */
NODISCARD int policy_check(const struct local_record *r, const struct local_restart *restart,
                           struct errmsg *why);

enum policy_moment { POLICY_AT_EXIT, POLICY_AT_DAEMON_START };
bool policy_restarts(const struct local_record *r, enum policy_moment moment, int exit_code);

/* The delay before the next start; `last_ns` is the previous one, or 0. */
uint64_t policy_delay(uint64_t last_ns, int64_t ran_ns);

#endif /* NODE_WORKER_LOCAL_POLICY_H */
