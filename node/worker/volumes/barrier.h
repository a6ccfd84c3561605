/* node/worker/volumes/barrier.h - Keeps the jobs of a stack's backup in step across nodes.
 *
 * A job reports the barrier that it has reached. Once all have, the leader writes it into their commands as passed. So all
 * volumes are frozen at one instant, whatever the clocks of the nodes say. */
#ifndef NODE_WORKER_VOLUMES_BARRIER_H
#define NODE_WORKER_VOLUMES_BARRIER_H

#include "node/worker/volumes/copier_impl.h"

/* On the loop, with a new command in `wanted`: passes its barrier on to the running job. */
void barrier_follow(struct copy *c);

/* On the thread. A job that is not a part of a stack's backup does not wait.  ERR_TIMEOUT, -ECANCELED */
NODISCARD int barrier_await(struct copy *c, enum barrier barrier);

#endif /* NODE_WORKER_VOLUMES_BARRIER_H */
