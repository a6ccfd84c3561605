/* node/manager/operations/cancel.h - Handles `shoal operation cancel`. Pure. */
#ifndef NODE_MANAGER_OPERATIONS_CANCEL_H
#define NODE_MANAGER_OPERATIONS_CANCEL_H

#include "node/manager/admission/admit.h"
#include "node/manager/storage/claims/activity.h"
#include "node/shared/object/operation.h"

/* Finds the activity, such as a move or a backup, that corresponds to `op`. Returns ACTIVITY_COUNT
 * if no such activity is running on the volume. */
enum activity operation_activity(const struct operation *op, const struct volume *v);

/* Cancels the operation `id`. Returns 0 if committing the transaction ends the operation, or 1 if a
 * node still has to undo its work afterwards. Sets *out_end to the state that the operation will
 * have once its work is undone.
 *   ERR_INVALID    `id` is not an operation ID
 *   ERR_NOT_FOUND  the operation's target does not exist
 *   ERR_CONFLICT   the operation is not running, or cannot be cancelled this way */
NODISCARD int admit_operation_cancel(struct admit *a, const char *id, enum outcome_state *out_end);

#endif /* NODE_MANAGER_OPERATIONS_CANCEL_H */
