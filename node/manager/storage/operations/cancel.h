/* node/manager/storage/operations/cancel.h - Finds the work on a volume that an operation stands for. Pure. */
#ifndef NODE_MANAGER_STORAGE_OPERATIONS_CANCEL_H
#define NODE_MANAGER_STORAGE_OPERATIONS_CANCEL_H

#include "node/manager/claims/activity.h"
#include "node/shared/object/operation.h"

/* Finds the activity, such as a move or a backup, that corresponds to `op`. Returns ACTIVITY_COUNT
 * if no such activity is running on the volume. */
enum activity operation_activity(const struct operation *op, const struct volume *v);

#endif /* NODE_MANAGER_STORAGE_OPERATIONS_CANCEL_H */
