/* node/shared/store/survey.h - Answers questions about all tasks of the store, such as the load of a node,
 * without a walk over them.
 *
 * Every manager keeps the answers up to date as it applies entries, so a new leader has them at once. */
#ifndef NODE_SHARED_STORE_SURVEY_H
#define NODE_SHARED_STORE_SURVEY_H

#include "node/shared/store/store.h"

/* It has been assigned to its node and has not stopped. */
static inline bool task_holds_resources(const struct task *t)
{
    return !task_state_is_terminal(t->status.state) && t->status.state >= TASK_ASSIGNED;
}

/* Sums over the tasks that hold resources on one node. */
struct node_load {
    size_t tasks;
    size_t live;                      /* of them are not told to stop */
    size_t with_generic;              /* of them hold generic resources */
    uint64_t nano_cpus, memory_bytes; /* reserved */
};

struct node_load store_load_of(const struct store *s, const struct id *node);
/* `t` is part of `load`. */
void node_load_subtract(struct node_load *load, const struct task *t);

/* Each of these begins an iteration that store_next() continues. NULL: there is none. */

/* Tasks that are not assigned yet, in the order of their services' ids and then their own. */
const struct object *store_first_unassigned(const struct store *s, struct store_iter *it);
/* Services that have network rules (allow.h), in the order of their ids. */
const struct object *store_first_with_rules(const struct store *s, struct store_iter *it);
/* Tasks with this id or a greater one; all, if it is none. */
const struct object *store_first_task_from(const struct store *s, const struct id *id,
                                           struct store_iter *it);

/* The next id after `after`, or the first if that is none, that some task has as its service's. The
 * service may have been removed. Borrowed; NULL: no more. */
const struct id *store_next_service_of_tasks(const struct store *s, const struct id *after);

#endif /* NODE_SHARED_STORE_SURVEY_H */
