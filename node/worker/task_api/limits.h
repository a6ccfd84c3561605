/* node/worker/task_api/limits.h - Limits how many connections to the API tasks can hold in a daemon, and
 * how long they wait for a manager. */
#ifndef NODE_WORKER_TASK_API_LIMITS_H
#define NODE_WORKER_TASK_API_LIMITS_H

#define TASK_CONNECTIONS_MAX 32  /* checked by its node, and again by the manager */
#define TASK_REFUSALS_MAX    8   /* further ones that are being told so; the rest waits */
#define NODE_CONNECTIONS_MAX 256 /* of all its tasks: a quarter of the streams of a link */

/* Of all tasks on one manager: a share of the process's descriptors, of which the API takes half. */
#define MANAGER_CONNECTIONS_MAX   1024
#define MANAGER_DESCRIPTORS_SHARE 8

/* A viewer's connections to other nodes, such as one for each container's log, have only the node's limit. */
#define ARRIVALS_MAX 256    /* of a viewer, that have not sent a request yet; the rest waits */
#define SILENCE_MS   120000 /* until such a connection is closed */
#define VIEW_WAIT_MS 3000   /* for which a request waits for a current view */
#define VIEW_MS      500    /* between questions for a view */

#define MANAGER_WAIT_MS \
    10000 /* until a client is told that none answers: longer than an election */
#define MANAGER_RETRY_MS 100
#define RECHECK_MS       1000 /* of connections that a manager serves */

#endif /* NODE_WORKER_TASK_API_LIMITS_H */
