/* Tells from a service's tasks since when the service has been away. */
#include "node/manager/explain/outage.h"

#include "node/manager/explain/health.h"
#include "node/manager/orchestrator/service.h"
#include "node/manager/plan/leave.h"
#include "node/manager/plan/nodes.h"

bool outage_task_serves(const struct store *s, const struct task *t)
{
    const struct node *n = store_node(s, &t->node_id);

    return task_is_ready(t) && n != NULL && !node_is_down(n);
}

/* For a task that has run, and does not serve now. */
static wall_ns end_of_serving(const struct store *s, const struct task *t)
{
    const struct node *n = store_node(s, &t->node_id);

    if (task_state_is_terminal(t->status.state))
        return t->status.timestamp;
    /* A task that is no longer ready has no time of its own for that. */
    return n != NULL && node_is_down(n) ? n->status.since : t->updated_at;
}

struct outage outage_of_service(const struct store *s, const struct service *service)
{
    const struct task *last = NULL;
    struct service_counts count;
    struct store_iter it;

    if (service_is_job(&service->spec) || restart_is_interval(service))
        return (struct outage){ 0 };
    STORE_EACH_OF_SERVICE (&it, s, &service->id, t) {
        if (outage_task_serves(s, t))
            return (struct outage){ 0 };
        if (t->running_since != 0 &&
            (last == NULL || end_of_serving(s, t) > end_of_serving(s, last)))
            last = t;
    }
    health_count_tasks(s, service, &count);
    /* A program that exits with 0 has done its work, and is expected to pause before its next run. */
    if (last == NULL || count.due == 0 || last->status.state == TASK_COMPLETE)
        return (struct outage){ 0 };
    return (struct outage){ end_of_serving(s, last), last->status.state == TASK_SHUTDOWN };
}

const char *outage_host_name(const struct service *service, struct https_host *room)
{
    const char *hosts = str_map_get(&service->spec.labels, LABEL_HTTPS_HOSTS);

    return https_hosts_next(&hosts, room, &(struct errmsg){ "" }) == 1 ? room->name : NULL;
}
