/* Chooses a new leader when the current leader's node is drained. The successor must run the same
 * version of Shoal as the current leader. It must also be an active, healthy manager with a direct
 * link to every running node, so that the leadership need not move again soon. */
#include "node/manager/plan/successor.h"

#include <string.h>

#include "node/manager/plan/nodes.h"
#include "node/manager/plan/reach.h"

static bool could_lead(const struct store *s, const struct node *n)
{
    return n->spec.role == ROLE_MANAGER && n->manager != NULL && node_takes_tasks(n) &&
           node_is_fit(n) && !node_disk_fails(n) && !n->description.problems.log_lags &&
           reach_is_direct_to_all(s, n);
}

static bool is_in_maintenance(const struct store *s)
{
    struct store_iter it;
    const struct maintenance *m = object_maintenance(store_first(s, OBJECT_MAINTENANCE, &it));

    return m != NULL && m->state == MAINTENANCE_RUNNING;
}

const struct node *successor_of(const struct store *s, const struct id *leader)
{
    const struct node *self = store_node(s, leader);
    struct store_iter it;

    /* Choose no successor while the cluster's nodes are being upgraded or rebooted, because those
     * procedures move the leadership themselves. */
    if (self == NULL || self->spec.availability != AVAILABILITY_DRAIN || is_in_maintenance(s))
        return NULL;
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (could_lead(s, n) && strcmp(str_or_empty(n->description.engine.version),
                                       str_or_empty(self->description.engine.version)) == 0)
            return n;
    return NULL;
}

bool successor_is_expected(const struct store *s, const struct id *leader)
{
    const struct node *self = store_node(s, leader);
    struct store_iter it;

    if (!is_in_maintenance(s))
        return successor_of(s, leader) != NULL;
    if (self == NULL || self->spec.availability != AVAILABILITY_DRAIN)
        return false;
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (could_lead(s, n))
            return true;
    return false;
}
