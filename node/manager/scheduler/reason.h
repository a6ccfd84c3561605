/* node/manager/scheduler/reason.h - Explains in a task's status why the scheduler has given it no
 * node. Pure. */
#ifndef NODE_MANAGER_SCHEDULER_REASON_H
#define NODE_MANAGER_SCHEDULER_REASON_H

#include "node/manager/scheduler/schedule.h"

/* Writes the task's status. `refused` has the number of nodes for each filter, and is zeroed. */
void schedule_set_reason(struct plan *p, const struct id *task_id, size_t *refused);
bool schedule_found_no_node(const struct task *t); /* it has that status */

/* The same text with a way out. `claim` is the volume that allows only one node, or NULL. */
void schedule_advise(size_t *refused, const struct volume *claim, struct errmsg *out);

/* Writes the status of a task that gets room on `n` when tasks there have stopped. */
void schedule_set_waiting(struct plan *p, const struct id *task_id, const struct node *n);

/* Whether it has that status; status.err then names the node. */
bool schedule_is_waiting(const struct task *t);

/* Why a task cannot go to the holder of `v`, and the ways out. `apart`: another volume of the task, with
 * another holder, or NULL. `refusal`: the filter that excludes the holder. */
#define TIE_TEXT_MAX 2048
void schedule_tie_text(const struct plan *p, const struct task *t, const struct volume *v,
                       const struct volume *apart, enum filter refusal, char out[TIE_TEXT_MAX]);

/* Writes that as the task's status; whether it has such a status. */
void schedule_set_tied(struct plan *p, const struct task *t, const struct volume *v,
                       const struct volume *apart, enum filter refusal);
bool schedule_is_tied(const struct task *t);

/* Returns whether the task must wait because some node has a stray copy of the task's volume. A
 * stray copy is one that the managers have no record of (claims/stray.h). If the task must wait,
 * stores the reason in the task. */
bool schedule_hold_for_stray(struct plan *p, const struct task *t);

#endif /* NODE_MANAGER_SCHEDULER_REASON_H */
