/* node/worker/volumes/barrier.h - Keeps the jobs of a stack's backup in step across nodes.
 *
 * A job reports the barrier that it has reached. Once all have, the leader writes it into their commands as passed. So all
 * volumes are frozen at one instant, whatever the clocks of the nodes say. */
#ifndef NODE_WORKER_VOLUMES_BARRIER_H
#define NODE_WORKER_VOLUMES_BARRIER_H

#include "node/worker/volumes/copier_impl.h"

/* Tells the running job which barrier all nodes have reached, according to the leader's latest
 * command, `c->wanted`. Call it on the event loop. */
void barrier_follow(struct copy *c);

/* Waits on the job's thread until all nodes have reached the barrier. Returns at once unless the
 * job is part of a stack's backup.  ERR_TIMEOUT, -ECANCELED */
NODISCARD int barrier_await(struct copy *c, enum barrier barrier);

#endif /* NODE_WORKER_VOLUMES_BARRIER_H */
