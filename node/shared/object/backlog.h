/* node/shared/object/backlog.h - Describes the work that a daemon must still do to catch up with
 * the cluster's state. Test builds show this backlog in GET /metrics, so that a test can wait until
 * a cluster has settled. */
#ifndef NODE_SHARED_OBJECT_BACKLOG_H
#define NODE_SHARED_OBJECT_BACKLOG_H

#include <stdint.h>

/* A daemon's unfinished work.
 *
 * The leader sends each node an "assignment", a versioned list of what the node must run.
 * `version_held` is the latest version that this node has received.
 *
 * All nodes are up to date when the sum of their `version_held` equals the leader's
 * `versions_sent`. Comparing sums is enough, because a node's version never exceeds the version
 * sent to it. */
struct backlog {
    bool agent_is_busy;
    uint64_t version_held;

    /* On the leader */
    bool leader_is_busy;
    /* The sum of the assignment versions sent to the connected nodes. */
    uint64_t versions_sent;
};

#endif /* NODE_SHARED_OBJECT_BACKLOG_H */
