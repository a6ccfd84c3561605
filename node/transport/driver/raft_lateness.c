/* node/transport/driver/raft_lateness.c - Remembers the longest recent gap between a leader's messages. */
#include "node/transport/driver/raft_lateness.h"

#include "base/attr.h"

#define GAP_MIN_NS (250 * NS_PER_MS) /* half the shortest election timeout */
#define MEMORY_NS  (10 * NS_PER_S)
#define NODES_MIN  64 /* with fewer, a gap is more likely a lost packet than load */

void raft_lateness_heard(struct raft_lateness *l, const struct id *leader, mono_ns now)
{
    mono_ns gap = now - l->heard_at;

    if (!id_equal(&l->leader, leader)) {
        *l = (struct raft_lateness){ .leader = *leader };
    } else if (gap >= GAP_MIN_NS) {
        if (now >= l->longest.forgotten_at)
            l->longest = l->latest;
        l->latest = (struct raft_gap){ .length = gap, .forgotten_at = mono_after(now, MEMORY_NS) };
        if (gap >= l->longest.length || now >= l->longest.forgotten_at)
            l->longest = l->latest;
    }
    l->heard_at = now;
}

/* Raft multiplies the result by ten to get the election timeout, and limits that to 5 s. */
mono_ns raft_lateness_delay(const struct raft_lateness *l, const struct id *manager,
                            size_t node_count, mono_ns now)
{
    const struct raft_gap *gap = now < l->longest.forgotten_at ? &l->longest : &l->latest;

    if (node_count < NODES_MIN || now >= gap->forgotten_at || !id_equal(&l->leader, manager))
        return 0;
    return MIN(gap->length, NS_PER_S);
}
