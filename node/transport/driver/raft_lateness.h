/* node/transport/driver/raft_lateness.h - Lets a follower in a large cluster wait longer for a leader whose
 * heartbeats have lately come late. Pure.
 *
 * Only the leader has a link to every node, so it may be overloaded while its followers are idle and
 * have no other sign of strain. A successor would get the same load. A leader that fails was punctual
 * until then, so a calm cluster replaces it as quickly as ever. */
#ifndef NODE_TRANSPORT_DRIVER_RAFT_LATENESS_H
#define NODE_TRANSPORT_DRIVER_RAFT_LATENESS_H

#include <stddef.h>

#include "base/id.h"
#include "base/units.h"

/* A time between two messages of the leader. */
struct raft_gap {
    mono_ns length;
    mono_ns forgotten_at;
};

struct raft_lateness { /* zeroed: no leader was heard */
    struct id leader;
    mono_ns heard_at;
    struct raft_gap longest, latest; /* the latest counts once the longest is forgotten */
};

/* Records that a message has come from the leader that this node follows. */
void raft_lateness_heard(struct raft_lateness *l, const struct id *leader, mono_ns now);

/* Returns the least round trip that Raft should assume for `manager`. Usually 0. */
mono_ns raft_lateness_delay(const struct raft_lateness *l, const struct id *manager,
                            size_t node_count, mono_ns now);

#endif /* NODE_TRANSPORT_DRIVER_RAFT_LATENESS_H */
