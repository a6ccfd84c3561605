/* Decides when a receiver gets which notices. */
#include "node/manager/history/outbox.h"

#include "node/manager/history/observer.h"

#define QUIET_NS  (7 * NS_PER_S)
#define GATHER_NS (20 * NS_PER_S)
#define RETRY_NS  (5 * NS_PER_S) /* times the number of failures */
#define RETRY_MAX_NS \
    (50 * NS_PER_S) /* also between heartbeats, whose watchers expect one each minute */

size_t outbox_take(struct outbox *o, const struct history *h, uint64_t receiver,
                   const struct id *self, bool leads, mono_ns now,
                   const struct notice *out[MESSAGE_NOTICES_MAX])
{
    bool inherits = leads && o->follows;
    size_t count = 0;

    for (size_t i = 0;
         i < h->notices.count && count < (o->failures > 0 ? o->count : MESSAGE_NOTICES_MAX); i++)
        if (notice_is_owed(&h->notices.items[i], receiver) &&
            notice_is_sent_by(&h->notices.items[i], self, leads))
            out[count++] = &h->notices.items[i];
    if (count == 0 || o->count == 0)
        *o = (struct outbox){ .first_at = now };
    if (count > o->count)
        o->due_at = inherits ? now : MIN(now + QUIET_NS, o->first_at + GATHER_NS);
    o->count = count;
    o->follows = !leads;
    return now >= o->due_at ? count : 0;
}

void outbox_sent(struct outbox *o, bool has_succeeded, mono_ns now)
{
    o->failures = has_succeeded ? 0 : o->failures + 1;
    o->count = has_succeeded ? 0 : o->count;
    o->due_at = now + (has_succeeded ? RETRY_MAX_NS : MIN(o->failures * RETRY_NS, RETRY_MAX_NS));
}
