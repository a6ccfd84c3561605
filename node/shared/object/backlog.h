/* node/shared/object/backlog.h - Describes the work that a daemon has yet to do for the cluster's present
 * state. Test builds show it in GET /metrics, so that a test can wait until a cluster has settled. */
#ifndef NODE_SHARED_OBJECT_BACKLOG_H
#define NODE_SHARED_OBJECT_BACKLOG_H

#include <stdbool.h>
#include <stdint.h>

/* A daemon's pending work.
 *
 * The leader sends each node numbered versions of its assignment (what the node should run).
 * `version_held` is the version that this node has, and cannot exceed the last one sent to it. So
 * all nodes are up to date when the sum of their `version_held` equals the leader's
 * `versions_sent`. */
struct backlog {
    bool agent_is_busy;
    uint64_t version_held;

    /* On the leader */
    bool leader_is_busy;
    /* The sum of the assignment versions sent to the connected nodes. */
    uint64_t versions_sent;
};

#endif /* NODE_SHARED_OBJECT_BACKLOG_H */
