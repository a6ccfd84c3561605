/* node/control/schedule/reason.h - Why no node suits a task, in Docker's words. Pure. */
#ifndef NODE_CONTROL_SCHEDULE_REASON_H
#define NODE_CONTROL_SCHEDULE_REASON_H

#include "node/control/schedule/schedule.h"

/* Writes the task's status. `refused` has the number of nodes for each filter, and is zeroed. */
void schedule_set_reason(struct plan *p, const struct id *task_id, size_t *refused);

#endif /* NODE_CONTROL_SCHEDULE_REASON_H */
