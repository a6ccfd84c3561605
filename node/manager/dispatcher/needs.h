/* node/manager/dispatcher/needs.h - Counts how many tasks of one node need each network, secret and
 * config. So the change of one task shows what the node gains and loses, without a look at its other
 * tasks. Pure. */
#ifndef NODE_MANAGER_DISPATCHER_NEEDS_H
#define NODE_MANAGER_DISPATCHER_NEEDS_H

#include "base/collections/omap.h"
#include "node/shared/store/store.h"

struct needs {
    struct omap counts; /* key of a row -> size_t *, owned; never 0 */
    /* Keys whose count has left or reached 0 since the feed last cleared this set. So all tasks that
     * need such a row have changed since then. */
    struct omap changed;
};

void needs_init(struct needs *n);
void needs_deinit(struct needs *n); /* leaves it empty */

/* Replaces the counts by those of the node's tasks in the store.  -ENOMEM */
NODISCARD int needs_count(struct needs *n, const struct store *s, const struct id *node);

/* Follows the change of a task. NULL: it was not, or is no longer, on the node. After an error the
 * counts are wrong until needs_count().  -ENOMEM */
NODISCARD int needs_follow(struct needs *n, const struct task *before, const struct task *after);

/* Adds the ids of the networks that `node` is on: for its tasks, its containers, and ingress.  -ENOMEM */
NODISCARD int needs_networks(const struct needs *n, const struct store *s, const struct id *node,
                             struct omap *networks);
bool needs_other_networks(const struct needs *n); /* `changed` has a network */

#endif /* NODE_MANAGER_DISPATCHER_NEEDS_H */
