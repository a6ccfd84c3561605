/* node/manager/plan/nodes.h - Answers questions about nodes: their states, roles and versions. Pure. */
#ifndef NODE_MANAGER_PLAN_NODES_H
#define NODE_MANAGER_PLAN_NODES_H

#include "base/release.h"
#include "node/manager/plan/plan.h"

/* The oldest release that may run in the cluster. */
release_number cluster_version(const struct store *s);

/* Such a node cannot join, gets no assignment, and counts as down. A node without a version is not too old. */
bool description_is_too_old(const struct store *s, const struct node_description *d);

/* Nodes whose desired role is manager. */
size_t nodes_count_managers(const struct store *s);

/* Whether the managers lack a quorum without this node, even while all others are up. */
bool node_holds_quorum(const struct store *s, const struct node *n);

enum disk_room { ROOM_CERTAIN, ROOM_DOUBTFUL, ROOM_LACKING };

/* Whether the node's disk can take so many bytes, by its description. */
enum disk_room node_room_for(const struct node *n, uint64_t bytes);

/* Whether the node has reported `address`, given without a port, as one of its own addresses. */
bool node_has_address(const struct node *n, const char *address);

/* A lost node gets this name, such as "h3-old-k2x9f", when another machine joins under its host name. */
#define NODE_FORMER_NAME_MAX 64
bool node_former_name(const struct node *n, char out[NODE_FORMER_NAME_MAX]); /* false: too long */
bool node_has_successor(const struct node *n); /* it has got that name */

/* Whether `name`, a result of node_name(), is that of a node with the same host name. */
bool node_is_called(const struct node *n, const char *name);

/* Its host name, or else its id. A node that has its former name goes by that unless it is ready. Borrowed. */
const char *node_name(const struct node *n);

/* After a node comes back up, it waits this long before taking over work from nodes that are still
 * down. Nodes that went down together usually return together, but not in the same instant. */
#define NODES_RETURN_WAIT_NS (10 * (int64_t)NS_PER_S)

/* A node that has announced that it stops counts as down too. */
static inline bool node_is_down(const struct node *n)
{
    return n->status.state == NODE_DOWN || n->status.state == NODE_DISCONNECTED;
}

static inline bool node_is_drained(const struct node *n)
{
    return n->spec.availability == AVAILABILITY_DRAIN || n->description.is_departing;
}

static inline bool node_has_effect(const struct node *n, enum condition_effect effect)
{
    const struct condition *worst = condition_worst(&n->status.conditions);

    return worst != NULL && worst->effect >= effect;
}

/* Also while a failure that is over may return. */
static inline bool node_disk_fails(const struct node *n)
{
    return condition_find(&n->status.conditions, CONDITION_DISK) != NULL;
}

/* Whether the machine can start tasks. */
static inline bool node_is_fit(const struct node *n)
{
    return !n->description.problems.disk_full && !node_has_effect(n, EFFECT_REFUSE);
}

/* Whether new tasks may be assigned to the node, if it is fit. */
static inline bool node_takes_tasks(const struct node *n)
{
    return n->status.state == NODE_READY && !n->description.stopped &&
           !n->description.is_departing && n->spec.availability == AVAILABILITY_ACTIVE;
}

/* Its state and that of its tasks are from a backup, or from before the managers started. Nothing else
 * gives a ready node a message. */
static inline bool node_is_unconfirmed(const struct node *n)
{
    return n != NULL && n->status.state == NODE_READY && !str_is_empty(n->status.message);
}

#endif /* NODE_MANAGER_PLAN_NODES_H */
