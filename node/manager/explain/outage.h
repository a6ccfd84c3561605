/* node/manager/explain/outage.h - Tells from a service's tasks since when the service has been away. Pure. */
#ifndef NODE_MANAGER_EXPLAIN_OUTAGE_H
#define NODE_MANAGER_EXPLAIN_OUTAGE_H

#include "node/shared/https/hosts.h"
#include "node/shared/store/store.h"

struct outage {
    wall_ns since;      /* when its last task stopped serving; 0: there is no outage */
    bool is_deliberate; /* that task was told to stop, as by an update or a restore */
};

/* A service has no outage while a task serves, before a task has ever run, or if it is not meant to run all the time. */
struct outage outage_of_service(const struct store *s, const struct service *service);

/* Returns whether the task is ready, on a node that is not down. */
bool outage_task_serves(const struct store *s, const struct task *t);

/* Returns the first HTTPS host name of the service, which borrows from `room`; NULL: it has none. */
const char *outage_host_name(const struct service *service, struct https_host *room);

#endif /* NODE_MANAGER_EXPLAIN_OUTAGE_H */
