/* node/worker/agent/agent_driver_listen.c - Waits until a task that has started listens on its published
 * ports.
 *
 * A task without a health check that publishes TCP ports is running once it listens on them: before
 * that, its address would refuse connections. Any of its containers may be the one that listens, so
 * the wait follows the start of the last one. */
#include <stdlib.h>

#include "base/sys/clock.h"
#include "node/worker/agent/agent_driver_impl.h"

#define LISTEN_WAIT_NS (5 * NS_PER_S) /* then it is running all the same: it may never listen */
#define LISTEN_POLL_NS (4 * NS_PER_MS)

struct listen_wait {
    struct list link;
    struct id task_id;
    unsigned container;
    mono_ns since, check_at;
};

static bool publishes_tcp(const struct task *task)
{
    for (size_t i = 0; i < task->ports.count; i++)
        if (task->ports.items[i].protocol == PORT_TCP)
            return true;
    return false;
}

bool listen_await(struct agent_driver *d, const struct task *task, unsigned number,
                  const struct container_info *info)
{
    bool is_last = info->spec->stop_round == 0;
    struct listen_wait *w;

    if (info->state != CONTAINER_RUNNING || info->health != HEALTH_NONE || !is_last ||
        !publishes_tcp(task))
        return false;
    w = malloc(sizeof(*w));
    if (w == NULL)
        return false; /* running at once: only early connections suffer */
    *w = (struct listen_wait){ .task_id = task->id, .container = number, .since = uv_hrtime() };
    list_push_back(&d->listen_waits, &w->link);
    return true;
}

static bool listens(struct agent_driver *d, const struct id *task_id)
{
    const struct task *task = agent_driver_task(d, task_id->text);
    uint16_t ports[OVERLAY_PORTS_MAX] = { 0 };
    size_t count = 0;

    if (task == NULL)
        return true;
    for (size_t i = 0; i < task->ports.count && count < ARRAY_LEN(ports); i++)
        if (task->ports.items[i].protocol == PORT_TCP)
            ports[count++] = (uint16_t)task->ports.items[i].target_port;
    return runtime_container_listens(d->cfg.runtime, task_id->text, ports, count);
}

/* Checks become rarer the longer a program takes. */
static bool is_over(struct agent_driver *d, struct listen_wait *w, mono_ns now)
{
    if (now < w->check_at)
        return false;
    w->check_at = MIN(now + MAX(LISTEN_POLL_NS, (now - w->since) / 4), w->since + LISTEN_WAIT_NS);
    return now >= w->since + LISTEN_WAIT_NS || listens(d, &w->task_id);
}

mono_ns listen_pass(struct agent_driver *d, mono_ns now)
{
    mono_ns next = MONO_NEVER;

    LIST_EACH_SAFE (link, &d->listen_waits) {
        struct listen_wait *w = CONTAINER_OF(link, struct listen_wait, link);
        struct agent_event e = { .kind = AGENT_HEALTHY,
                                 .task_id = w->task_id,
                                 .container = w->container };

        if (!is_over(d, w, now)) {
            next = MIN(next, w->check_at);
            continue;
        }
        agent_event(d->agent, &e, now, clock_wall()); /* no matter if it has exited */
        list_remove(&w->link);
        free(w);
    }
    return next;
}

void listen_clear(struct agent_driver *d)
{
    struct list *link;

    while ((link = list_pop_front(&d->listen_waits)) != NULL)
        free(CONTAINER_OF(link, struct listen_wait, link));
}
