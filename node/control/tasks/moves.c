#include "node/control/tasks/moves.h"

#define START_LIMIT_NS (INT64_C(600) * 1000000000)

bool rebalance_is_moving(const struct plan *p, const struct slot *slot)
{
    const struct task *t = id_is_none(&slot->older) ? NULL : plan_get_task(p, &slot->live);

    return t != NULL && t->rebalanced;
}

static bool has_failed(const struct plan *p, const struct task *t)
{
    return task_state_is_terminal(t->status.state) || t->status.state < TASK_ASSIGNED ||
           p->now.wall >= t->created_at + START_LIMIT_NS;
}

/* A task that has failed stays in the history, where it counts against its node. */
static void cancel_slot(struct plan *p, const struct service *s, struct slot *slot)
{
    const struct task *t = plan_get_task(p, &slot->live);
    const struct node *n = plan_get_node(p, &t->node_id);
    bool failed = has_failed(p, t);
    struct service *edited = failed ? plan_edit_service(p, &s->id) : NULL;

    if (!failed && n != NULL && node_takes_tasks(n) && !update_is_dirty(s, t, n)) {
        plan_wake_at(p, t->created_at + START_LIMIT_NS);
        return;
    }
    if (edited != NULL)
        edited->move_failed_at = p->now.wall;
    task_shut(p, &slot->live, failed ? TASK_SHUTDOWN : TASK_REMOVE);
    slot->live = slot->older;
    slot->older = (struct id){ "" };
    slot->live_is_dead = task_is_dead(p, plan_get_task(p, &slot->live));
}

void rebalance_cancel(struct plan *p, const struct service *s, struct slots *slots)
{
    for (size_t i = 0; i < slots->count; i++)
        if (rebalance_is_moving(p, &slots->items[i]))
            cancel_slot(p, s, &slots->items[i]);
}
