/* node/manager/storage/claims/follow.h - Keeps the claims of volumes in line with what nodes and tasks
 * report. Pure. */
#ifndef NODE_MANAGER_STORAGE_CLAIMS_FOLLOW_H
#define NODE_MANAGER_STORAGE_CLAIMS_FOLLOW_H

#include "node/manager/plan/plan.h"

/* After nodes have changed: sizes, volumes that were removed or are missing, and holders with a new id. */
void volumes_follow_nodes(struct plan *p);

/* Before the service is reconciled, which may forget its tasks. A claim is bound once a task has run, and
 * ends if its only task never started. Running writers claim what nobody holds. */
void volumes_follow_tasks(struct plan *p, const struct id *service_id);

/* Whether sizes of volumes are all that has changed, which moves no task. Accepts NULL. */
bool volumes_only_resized(const struct node *before, const struct node *after);

/* Logs data that was given up. True: services may have to be placed differently. */
bool volume_changed(const struct volume *before, const struct volume *after);

#endif /* NODE_MANAGER_STORAGE_CLAIMS_FOLLOW_H */
