/* node/worker/agent/agent_driver_listen.c - Finds out on which of its published TCP ports a task listens.
 *
 * A task without a health check that publishes TCP ports is running once it listens on them: before
 * that, its address would refuse connections. Any of its containers may be the one that listens, so
 * the watch follows the start of the last one. It continues until the task ends, because the task's
 * successor owes the ports on which the task listened last. */
#include <stdlib.h>

#include "base/sys/clock.h"
#include "node/worker/agent/agent_driver_impl.h"

#define LISTEN_WAIT_NS (5 * NS_PER_S) /* then it is running all the same: it may never listen */
#define LISTEN_POLL_NS (4 * NS_PER_MS)
#define OWED_POLL_NS   (500 * NS_PER_MS) /* the longest pause while the task is not running */
#define IDLE_POLL_NS   (10 * NS_PER_S)   /* the longest pause afterwards */

struct listen_wait {
    struct list link;
    struct id task_id;
    unsigned container;
    bool is_awaited; /* the container awaits AGENT_HEALTHY from here */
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

    if (info->state != CONTAINER_RUNNING || !is_last || !publishes_tcp(task))
        return false;
    w = malloc(sizeof(*w));
    if (w == NULL)
        return false; /* running at once, unless it owes a port */
    *w = (struct listen_wait){ .task_id = task->id,
                               .container = number,
                               .is_awaited = info->health == HEALTH_NONE,
                               .since = uv_hrtime() };
    list_push_back(&d->listen_waits, &w->link);
    return w->is_awaited;
}

static void tell(struct agent_driver *d, const struct listen_wait *w, enum agent_event_kind kind,
                 struct u64_list ports, mono_ns now)
{
    const struct agent_event e = {
        .kind = kind, .task_id = w->task_id, .container = w->container, .ports = ports
    };

    agent_event(d->agent, &e, now, clock_wall()); /* no matter if it has exited */
}

/* Reports the ports on which the task listens, and returns whether none is deaf or the kernel cannot tell. */
static bool listens(struct agent_driver *d, const struct listen_wait *w, const struct task *task,
                    mono_ns now)
{
    uint64_t numbers[OVERLAY_PORTS_MAX];
    struct u64_list ports = { numbers, 0 };
    size_t published;

    for (size_t i = 0; i < task->ports.count && ports.count < ARRAY_LEN(numbers); i++)
        if (task->ports.items[i].protocol == PORT_TCP &&
            !port_numbers_have(&ports, task->ports.items[i].target_port))
            numbers[ports.count++] = task->ports.items[i].target_port;
    published = ports.count;
    if (!runtime_container_listens(d->cfg.runtime, task->id.text, &ports)) {
        if (now < w->since + LISTEN_WAIT_NS)
            return false;
        tell(d, w, AGENT_LISTENS, task->owed_ports, now);
        return true;
    }
    tell(d, w, AGENT_LISTENS, ports, now);
    return ports.count == published;
}

/* Returns whether the watch is over. Checks become rarer the longer a program takes. */
static bool check(struct agent_driver *d, struct listen_wait *w, mono_ns now)
{
    const struct task *task = agent_driver_task(d, w->task_id.text);
    const bool has_ended = task == NULL || task_state_is_terminal(task->status.state);
    const bool is_settled = has_ended || listens(d, w, task, now);

    if (w->is_awaited && (is_settled || now >= w->since + LISTEN_WAIT_NS)) {
        tell(d, w, AGENT_HEALTHY, (struct u64_list){}, now);
        w->is_awaited = false;
    }
    if (has_ended)
        return true;
    w->check_at = now + MIN(MAX(is_settled ? OWED_POLL_NS : LISTEN_POLL_NS, (now - w->since) / 4),
                            task->status.state < TASK_RUNNING ? OWED_POLL_NS : IDLE_POLL_NS);
    if (w->is_awaited)
        w->check_at = MIN(w->check_at, w->since + LISTEN_WAIT_NS);
    return false;
}

mono_ns listen_pass(struct agent_driver *d, mono_ns now)
{
    mono_ns next = MONO_NEVER;

    LIST_EACH_SAFE (link, &d->listen_waits) {
        struct listen_wait *w = CONTAINER_OF(link, struct listen_wait, link);

        if (now < w->check_at || !check(d, w, now)) {
            next = MIN(next, w->check_at);
            continue;
        }
        list_remove(&w->link);
        free(w);
    }
    return next;
}

bool listen_is_awaited(const struct agent_driver *d)
{
    LIST_EACH (link, &d->listen_waits)
        if (CONTAINER_OF(link, struct listen_wait, link)->is_awaited)
            return true;
    return false;
}

void listen_clear(struct agent_driver *d)
{
    struct list *link;

    while ((link = list_pop_front(&d->listen_waits)) != NULL)
        free(CONTAINER_OF(link, struct listen_wait, link));
}
