/* node/manager/control/operations/cancel.h - Admits the request to cancel a long operation. Pure. */
#ifndef NODE_MANAGER_CONTROL_OPERATIONS_CANCEL_H
#define NODE_MANAGER_CONTROL_OPERATIONS_CANCEL_H

#include "node/manager/control/admit/admit.h"
#include "node/manager/control/volumes/activity.h"
#include "node/shared/object/operation.h"

/* Returns the activity in progress on `v` to which `op` refers, or ACTIVITY_COUNT if there is
 * none. */
enum activity operation_activity(const struct operation *op, const struct volume *v);

/* Returns 0 if the operation ends with the transaction, and 1 if a node then has to undo it. *out_end is the state
 * that it has once it is undone.
 *   ERR_INVALID    `id` is not an operation ID
 *   ERR_NOT_FOUND  its target does not exist
 *   ERR_CONFLICT   it is not in progress, or has another way to end, which the error names */
NODISCARD int admit_operation_cancel(struct admit *a, const char *id, enum outcome_state *out_end);

#endif /* NODE_MANAGER_CONTROL_OPERATIONS_CANCEL_H */
