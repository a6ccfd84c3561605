/* node/worker/storage/queue.h - The one queue of this process for backups, restores and first copies. It is for the
 * threads of background jobs, and blocks. queue_rules.h has the limits.
 *
 * A job that has a turn must not wait for another job, and no task may be frozen or stopped for one that waits. */
#ifndef NODE_WORKER_STORAGE_QUEUE_H
#define NODE_WORKER_STORAGE_QUEUE_H

#include "base/attr.h"
#include "base/threads/background_job.h"
#include "node/worker/storage/queue_rules.h"

/* Returns when `t` has begun, and borrows it until queue_leave(). Sets `bg->is_queued` during a long wait.
 *   -ECANCELED: the job was cancelled, and has no turn */
NODISCARD int queue_await(struct background_job *bg, struct queue_turn *t);
void queue_leave(struct queue_turn *t);

#endif /* NODE_WORKER_STORAGE_QUEUE_H */
