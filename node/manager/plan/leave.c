/* Decides how tasks stop: docs/decisions/draining.md. A task that serves on a network is marked as leaving, and
 * gets its desired state when every reachable node has stopped routing to it, or at leave_by. */
#include "node/manager/plan/leave.h"

#include <errno.h>
#include <stdlib.h>

#include "node/manager/plan/nodes.h"

#define ROUTING_WAIT_NS (INT64_C(5) * 1000000000)

static int64_t grace_of(const struct task_spec *spec)
{
    const struct task_container *c = spec->container;

    return c == NULL || c->stop_grace_period == NULL ? STOP_GRACE_DEFAULT_NS
                                                     : *c->stop_grace_period;
}

/* A task stops with the grace period that its service has now. */
static void set_grace(struct plan *p, struct task *t)
{
    const struct service *s = plan_get_service(p, &t->service_id);

    if (s == NULL || t->stop_grace != NULL || grace_of(&s->spec.task) == grace_of(&t->spec))
        return;
    t->stop_grace = malloc(sizeof(*t->stop_grace));
    if (t->stop_grace == NULL)
        p->err = -ENOMEM;
    else
        *t->stop_grace = grace_of(&s->spec.task);
}

bool task_is_dead(struct plan *p, const struct task *t)
{
    const struct node *n;

    if (task_state_is_terminal(t->status.state))
        return true;
    if (id_is_none(&t->node_id))
        return false;
    n = plan_get_node(p, &t->node_id);
    return n == NULL || node_is_down(n);
}

bool task_is_fenced(const struct plan *p, const struct task *t)
{
    for (size_t i = 0; i < t->volumes.count; i++) {
        const struct volume *v = plan_get_volume(p, &t->volumes.items[i].id);

        if (volume_is_mirrored(v) && !id_equal(&v->node_id, &t->node_id))
            return true;
    }
    return false;
}

bool task_is_ready(const struct task *t)
{
    return t->status.state == TASK_RUNNING && t->status.healthy;
}

bool task_is_primary(struct plan *p, const struct task *t)
{
    return t != NULL && t->status.primary && task_is_ready(t) && !task_is_dead(p, t);
}

/* Tasks of a removed service need not stay reachable. */
static bool has_clients(struct plan *p, const struct task *t)
{
    return task_is_ready(t) && t->attachments.count > 0 &&
           plan_get_service(p, &t->service_id) != NULL && !task_is_dead(p, t) &&
           !task_is_fenced(p, t);
}

void task_shut(struct plan *p, const struct id *task_id, enum task_state desired)
{
    const struct task *seen = plan_get_task(p, task_id);
    struct task *t;

    if (seen == NULL || task_target(seen) >= desired)
        return;
    t = plan_edit_task(p, task_id);
    if (t == NULL)
        return;
    if (task_is_live(t))
        set_grace(p, t);
    if (t->leaving == 0 && !has_clients(p, t)) {
        t->desired_state = desired;
        return;
    }
    if (t->leaving == 0)
        t->leave_by = p->now.wall + ROUTING_WAIT_NS;
    t->leaving = desired;
}

/* Returns whether the task's present state is stored, and every reachable node has applied that
 * state to its routing. */
static bool is_routed(struct plan *p, const struct task *t)
{
    const struct task *stored = plan_stored_task(p, t);

    return stored != NULL && stored->leaving == t->leaving &&
           stored->status.state == t->status.state && stored->status.healthy == t->status.healthy &&
           stored->version.index <= p->routed;
}

static void end_routing(struct plan *p, const struct id *task_id)
{
    struct task *t = plan_edit_task(p, task_id);

    if (t == NULL)
        return;
    t->desired_state = t->leaving;
    t->leaving = 0;
    t->leave_by = 0;
}

void tasks_leave(struct plan *p, const struct id *service_id)
{
    struct tasks_view tasks = plan_tasks_in_focus(p, service_id);

    for (size_t i = 0; i < tasks.count; i++) {
        const struct task *t = tasks.items[i];

        if (t->leaving == 0)
            continue;
        if (p->now.wall >= t->leave_by || !has_clients(p, t) || is_routed(p, t)) {
            if (plan_step(p))
                end_routing(p, &t->id);
            continue;
        }
        plan_await_routing(p, service_id);
        plan_wake_at(p, t->leave_by);
    }
}

bool task_is_known(struct plan *p, const struct task *t)
{
    const struct task *stored = plan_stored_task(p, t);
    wall_ns latest;

    if (is_routed(p, t))
        return true;
    latest = (stored == NULL ? p->now.wall : stored->updated_at) + ROUTING_WAIT_NS;
    if (p->now.wall >= latest)
        return true;
    plan_await_routing(p, &t->service_id);
    plan_wake_at(p, latest);
    return false;
}

wall_ns task_awaits_routing_until(const struct task *t)
{
    return MAX(t->updated_at + ROUTING_WAIT_NS, t->leave_by);
}

bool task_serves(struct plan *p, const struct task *t)
{
    return task_is_ready(t) && (t->attachments.count == 0 || task_is_known(p, t));
}
