/* node/shared/object/backlog.h - Describes the work that a daemon must still do to catch up with
 * the cluster's state. Test builds show this backlog in GET /metrics, so that a test can wait until
 * a cluster has settled. */
#ifndef NODE_SHARED_OBJECT_BACKLOG_H
#define NODE_SHARED_OBJECT_BACKLOG_H

#include <stdbool.h>
#include <stdint.h>

/* The leader sends each node an "assignment", the list of what the node must run. Each change
 * raises the assignment's version. `version_held` is the latest version that this node has
 * received.
 *
 * To see whether all nodes are up to date, add up their `version_held`, and compare the sum with
 * the leader's `versions_sent`. No node can be ahead of the leader, so equal sums mean that no node
 * is behind. */
struct backlog {
    bool agent_is_busy;
    uint64_t version_held;

    /* On the leader */
    bool leader_is_busy;
    /* The sum of the assignment versions sent to the connected nodes. */
    uint64_t versions_sent;
};

#endif /* NODE_SHARED_OBJECT_BACKLOG_H */
