/* node/worker/host/priority.h - Raises a manager's scheduling priority, so that it gets a processor before
 * other work of its machine does.
 *
 * A leader that waits for a processor for a second loses its leadership, and the election adds to
 * the load. Without the privilege nothing changes. */
#ifndef NODE_WORKER_HOST_PRIORITY_H
#define NODE_WORKER_HOST_PRIORITY_H

/* For the calling thread. Containers and other children do not inherit it. */
void priority_raise(void);
void priority_restore(void);

#endif /* NODE_WORKER_HOST_PRIORITY_H */
