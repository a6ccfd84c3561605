/* Decides when the address hook runs again, and when another node should try. */
#include "node/worker/floating/hook_schedule.h"

#include "base/time/backoff.h"
#include "base/time/timer_scale.h"

#define REPEAT_NS    timer_scaled(60 * NS_PER_S)
#define RETRY_NS     NS_PER_S
#define RETRY_MAX_NS (8 * NS_PER_S) /* while clients wait for the address */
#define UNFIT_NS     (300 * NS_PER_S)

void hook_schedule_begin(struct hook_schedule *s, uint64_t epoch, mono_ns limit, mono_ns now)
{
    if (epoch != s->epoch) {
        s->failures = 0;
        s->fails = false;
    }
    if (s->failures == 0)
        s->trying_since = now;
    s->epoch = epoch;
    s->due_at = now + limit;
}

/* Returns how long the hook may keep failing before another node should try. A failure of
 * unknown cause gets a middle value: the provider may be busy for a moment, or the hook may be
 * broken on this node alone. */
static mono_ns patience_for(enum outside_kind result, mono_ns limit)
{
    if (result == OUTSIDE_REFUSED)
        return 0;
    return result == OUTSIDE_WORKING ? limit : limit / 3;
}

void hook_schedule_end(struct hook_schedule *s, enum outside_kind result, mono_ns limit,
                       mono_ns now)
{
    bool is_routed;

    if (result == OUTSIDE_DONE) {
        *s = (struct hook_schedule){ .epoch = s->epoch,
                                     .acquired = s->epoch,
                                     .due_at = now + REPEAT_NS };
        return;
    }
    is_routed = s->acquired == s->epoch;
    s->failures++;
    s->fails = s->fails || now - s->trying_since >= patience_for(result, limit);
    /* Providers limit the rate of calls, and block a machine after a few wrong logins. */
    s->due_at =
        now + (result == OUTSIDE_REFUSED
                   ? REPEAT_NS
                   : backoff_doubling(RETRY_NS, s->fails || is_routed ? REPEAT_NS : RETRY_MAX_NS,
                                      s->failures));
    /* If a run in this epoch has succeeded, the provider still routes to this node, and an outage of the provider's
     * API must not take a working address down. */
    s->unfit_until = s->fails && !is_routed ? now + UNFIT_NS : 0;
}
