/* node/manager/claims/task_group.h - Finds the volumes that tasks mount together. Pure. */
#ifndef NODE_MANAGER_CLAIMS_TASK_GROUP_H
#define NODE_MANAGER_CLAIMS_TASK_GROUP_H

#include "node/manager/plan/plan.h"

/* Volumes that move together, and the services that mount them. The plan's arena owns both lists. */
struct group {
    struct id *volumes, *services;
    size_t count, service_count;
};

struct group group_new(struct plan *p); /* empty, with room for all; out of memory: p->err */

bool group_has(const struct group *g, const struct volume *v);

/* In all, `v` comes first. Only a group that is to move has the data of slot_claims.h too. */
struct group group_to_move(struct plan *p, const struct volume *v);
struct group group_by_tasks(struct plan *p, const struct volume *v);
struct group group_by_tasks_anywhere(struct plan *p,
                                     const struct volume *v); /* whatever their holders */

#endif /* NODE_MANAGER_CLAIMS_TASK_GROUP_H */
