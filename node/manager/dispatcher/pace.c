/* node/manager/dispatcher/pace.c - Delays the dispatcher's next pass by how long nodes took to
 * confirm the last one. */
#include "node/manager/dispatcher/pace.h"

#include "base/attr.h"

void dispatcher_pace_sent(struct dispatcher_pace *p, size_t nodes_asked, bool has_joins,
                          mono_ns now)
{
    if (nodes_asked >= PACE_NODES_MIN)
        *p = (struct dispatcher_pace){ .next_pass = mono_after(now, PACE_WAIT_MAX_NS),
                                       .next_joins = has_joins ? mono_after(now, PACE_JOINS_NS)
                                                               : p->next_joins,
                                       .sent_at = now,
                                       .missing = nodes_asked * 3 / 4 };
}

void dispatcher_pace_confirmed(struct dispatcher_pace *p, mono_ns now)
{
    if (p->missing > 0 && --p->missing == 0)
        p->next_pass = MIN(p->next_pass, mono_after(now, 3 * (now - p->sent_at)));
}

mono_ns dispatcher_pace_next(const struct dispatcher_pace *p, bool is_pressing)
{
    return is_pressing ? p->next_pass : MAX(p->next_pass, p->next_joins);
}
