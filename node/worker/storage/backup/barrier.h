/* node/worker/storage/backup/barrier.h - Synchronizes the jobs that back up a stack's volumes on different
 * nodes.
 *
 * A barrier is a stage of the backup at which each job waits for the others. A job reports to the
 * leader when it reaches a barrier. Once all jobs have reported, the leader updates their commands
 * to let them continue. Each job keeps its tasks frozen while it waits at BARRIER_FROZEN. There is
 * thus an instant at which the tasks are frozen on all nodes, even if the nodes' clocks differ. */
#ifndef NODE_WORKER_STORAGE_BACKUP_BARRIER_H
#define NODE_WORKER_STORAGE_BACKUP_BARRIER_H

#include "node/worker/storage/copier_impl.h"

/* Tells the running job which barrier all nodes have reached, according to the leader's latest
 * command, `c->wanted`. Call it on the event loop. */
void barrier_follow(struct copy *c);

/* Blocks the job's thread until all nodes have reached the barrier. Returns at once unless the job
 * is part of a stack's backup. Returns ERR_TIMEOUT if the wait at BARRIER_FROZEN takes too long,
 * and -ECANCELED if the job is cancelled or a restart of the daemon has interrupted the backup. */
NODISCARD int barrier_await(struct copy *c, enum barrier barrier);

#endif /* NODE_WORKER_STORAGE_BACKUP_BARRIER_H */
