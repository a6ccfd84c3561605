/* node/manager/control/copies/stack_parts.h - Runs the jobs that save or fetch the volumes of a whole stack. Pure.
 *
 * Each job is a part of the stack's backup or restore, and ends when that does. The functions that wait return as those of
 * pins.h: 1 when the work is done, 0 while it is under way, ERR_UNAVAILABLE for an obstacle that may pass. */
#ifndef NODE_MANAGER_CONTROL_COPIES_STACK_PARTS_H
#define NODE_MANAGER_CONTROL_COPIES_STACK_PARTS_H

#include "node/manager/control/plan/plan.h"

/* --- Saving: stack_parts.c */

/* Lists the stack's volumes in `saving`, and begins their backup jobs. After an error the caller
 * must discard the plan. */
NODISCARD int parts_begin(struct plan *p, const struct stack *st, struct stack_saving *saving,
                          struct errmsg *why);
NODISCARD int parts_await_barrier(const struct plan *p, const struct stack_saving *saving,
                                  enum barrier barrier, struct errmsg *why);
void parts_pass_barrier(struct plan *p, const struct stack_saving *saving, enum barrier barrier);
NODISCARD int parts_await_end(const struct plan *p, const struct stack_saving *saving,
                              struct errmsg *why);

/* Fails if the backup or restore of the job's stack is over, or if its node `n` was downgraded. */
NODISCARD int part_check(const struct plan *p, const struct backup_job *job, const struct node *n,
                         struct errmsg *why);

/* --- Fetching: stack_fetch.c */

/* Fails with ERR_CONFLICT unless a restore of `stack` may use the name `volume`. The name must be
 * free, or left over from a restore or clone into the same stack. */
NODISCARD int part_check_target(struct plan *p, const char *volume, const char *stack,
                                struct errmsg *why);
/* Waits for one volume of st->deploy.data.fetch to be fetched. `wanted` has the deploy's
 * services. */
NODISCARD int part_await_fetch(struct plan *p, struct stack *st, const struct stack_content *wanted,
                               struct saved_volume *part, struct errmsg *why);

#endif /* NODE_MANAGER_CONTROL_COPIES_STACK_PARTS_H */
