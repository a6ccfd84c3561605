/* Decides when a receiver gets which notices. Each receiver has one outbox on each manager.
 *
 * The history records which notices a receiver has yet to get. The outbox holds only the timing, so
 * nothing is lost when a daemon restarts or the leader changes.
 *
 * Invariants:
 *   - Notices are gathered into one message until none has arrived for QUIET_NS, but for no longer
 *     than GATHER_NS. One fault usually causes several findings, a few seconds apart.
 *   - A message that has failed is retried with the same notices. Later notices wait for it.
 *   - If its content is refused, it is sent once more without the texts. If that is refused too, its
 *     notices are set aside. Other refusals, such as of a password, would meet every later message too.
 *   - No request comes before the time that the receiver has named. */
#include "node/manager/history/outbox.h"

#include "base/time/backoff.h"
#include "base/time/timer_scale.h"
#include "node/manager/history/observer.h"

#define QUIET_NS  timer_scaled(7 * NS_PER_S)
#define GATHER_NS timer_scaled(20 * NS_PER_S)
#define RETRY_NS  timer_scaled(5 * NS_PER_S) /* multiplied by the number of failures */
/* The longest wait before a retry. It is also the interval between heartbeats, because the services that
 * watch for heartbeats expect one each minute. */
#define RETRY_MAX_NS timer_scaled(50 * NS_PER_S)

size_t outbox_take(struct outbox *o, const struct history *h, uint64_t receiver,
                   const struct id *self, bool leads, mono_ns now,
                   const struct notice *out[MESSAGE_NOTICES_MAX])
{
    bool inherits = leads && o->follows;
    size_t count = 0;

    /* After a failure, take no more notices than the failed message had. */
    for (size_t i = 0;
         i < h->notices.count && count < (o->failures > 0 ? o->count : MESSAGE_NOTICES_MAX); i++)
        if (notice_is_owed(&h->notices.items[i], receiver) &&
            notice_is_sent_by(&h->notices.items[i], self, leads))
            out[count++] = &h->notices.items[i];
    /* Nothing is pending, or these are the first notices of a new message: gathering starts now. */
    if (count == 0 || o->count == 0)
        *o = (struct outbox){ .first_at = now, .has_set_aside = o->has_set_aside && leads };
    /* Each further notice extends the wait. But a manager that has just become the leader sends at
     * once. If every new leader began to gather again, no message would be sent while the leader
     * keeps changing. */
    if (count > o->count)
        o->due_at = inherits ? now : MIN(now + QUIET_NS, o->first_at + GATHER_NS);
    o->count = count;
    o->follows = !leads;
    return now >= o->due_at ? count : 0;
}

/* After a success, `due_at` matters only to a heartbeat receiver, as the time of its next
 * heartbeat. For other receivers, outbox_take() resets it. */
bool outbox_sent(struct outbox *o, struct outside_result result, mono_ns now)
{
    bool is_unwanted = result.kind == OUTSIDE_REFUSED && result.is_of_content;

    if (result.kind == OUTSIDE_DONE || (is_unwanted && o->is_brief)) {
        *o = (struct outbox){ .due_at = now + RETRY_MAX_NS,
                              .has_set_aside = is_unwanted,
                              .follows = o->follows };
        return true;
    }
    o->is_brief |= is_unwanted;
    o->failures++;
    /* A receiver that is still processing the request may yet accept the message. Wait as long
     * as possible then, or the retry would deliver the message twice. */
    o->due_at = now + outside_wait(result, result.kind == OUTSIDE_WORKING
                                               ? RETRY_MAX_NS
                                               : backoff_linear(RETRY_NS, RETRY_MAX_NS,
                                                                is_unwanted ? 1 : o->failures));
    return false;
}

bool outbox_is_failing(const struct outbox *o)
{
    return o->failures > 0 || o->has_set_aside;
}
