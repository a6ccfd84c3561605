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
        l->longest_gap = now < l->until ? MAX(l->longest_gap, gap) : gap;
        l->until = mono_after(now, MEMORY_NS);
    }
    l->heard_at = now;
}

/* Raft waits ten round trips, but at most 5 s. */
mono_ns raft_lateness_delay(const struct raft_lateness *l, const struct id *manager,
                            size_t node_count, mono_ns now)
{
    if (node_count < NODES_MIN || now >= l->until || !id_equal(&l->leader, manager))
        return 0;
    return MIN(l->longest_gap, NS_PER_S);
}
