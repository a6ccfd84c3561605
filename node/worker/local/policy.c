/* node/worker/local/policy.c - Applies Docker's restart policies to a standalone container. */
#include "node/worker/local/policy.h"

#include "base/err.h"

int policy_check(const struct local_record *r, const struct local_restart *restart,
                 struct errmsg *why)
{
    if (restart->count_max > 0 && restart->policy != LOCAL_ON_FAILURE &&
        restart->policy != LOCAL_NEVER)
        return errmsg_set(
            why, ERR_INVALID,
            "invalid restart policy: maximum retry count can only be used with 'on-failure'");
    if (r->auto_remove && restart->policy != LOCAL_NEVER)
        return errmsg_set(why, ERR_INVALID,
                          "an 'AutoRemove' container cannot have a restart policy");
    return 0;
}

bool policy_restarts(const struct local_record *r, enum policy_moment moment, int exit_code)
{
    switch (r->restart.policy) {
    case LOCAL_NEVER:
        break;
    case LOCAL_ALWAYS:
        return !r->is_stopped || moment == POLICY_AT_DAEMON_START;
    case LOCAL_UNLESS_STOPPED:
        return !r->is_stopped;
    case LOCAL_ON_FAILURE:
        return !r->is_stopped && exit_code != 0 &&
               (r->restart.count_max == 0 || r->restart_count < r->restart.count_max);
    }
    return false;
}

uint64_t policy_delay(uint64_t last_ns, int64_t ran_ns)
{
    if (last_ns == 0 || ran_ns >= (int64_t)POLICY_STABLE_NS)
        return POLICY_DELAY_NS_MIN;
    return MIN(2 * last_ns, POLICY_DELAY_NS_MAX);
}
