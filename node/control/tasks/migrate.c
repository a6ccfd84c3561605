/* Tasks leave a node that is drained, or that lost a label which their service wants. The replacement
 * runs first, unless the service asked for stop-first: then only as many move at a time as an update
 * replaces. Tasks of a job never overlap. A node that is about to leave or shut down is drained too,
 * but cannot wait long. */
#include "node/control/schedule/constraint.h"
#include "node/control/tasks/service.h"

#define REPLACEMENT_WAIT_NS (INT64_C(5) * 1000000000) /* on a departing node */

static bool starts_first(const struct service *s)
{
    if (service_is_job(&s->spec))
        return false;
    return s->spec.update == NULL || s->spec.update->order == ORDER_START_FIRST;
}

/* A task with an older spec is checked by the update: update_is_dirty(). */
static bool must_move(struct plan *p, const struct service *s, const struct task *t)
{
    const struct node *n = plan_get_node(p, &t->node_id);
    const struct placement *placement = t->spec.placement;

    if (n == NULL)
        return false;
    return node_is_drained(n) || (t->spec_version == s->spec_version && placement != NULL &&
                                  !constraints_hold(&placement->constraints, n));
}

/* Its predecessor has stopped, and it does not serve yet. A task without a node, or one that has failed
 * before, may stay like this for long: it holds no other up. */
static bool is_moving(struct plan *p, const struct slot *slot)
{
    const struct task *t = plan_get_task(p, &slot->live);

    return t != NULL && !slot->live_is_dead && t->restart_count == 0 &&
           t->status.state >= TASK_ASSIGNED && !task_serves(p, t);
}

static size_t room_to_move(struct plan *p, const struct service *s, const struct slots *slots)
{
    size_t room = SIZE_MAX;

    if (starts_first(s) || service_is_job(&s->spec) || s->spec.update->parallelism == 0)
        return room;
    room = (size_t)s->spec.update->parallelism;
    for (size_t i = 0; i < slots->count && room > 0; i++)
        room -= is_moving(p, &slots->items[i]);
    return room;
}

static bool is_on_departing_node(struct plan *p, const struct task *t)
{
    const struct node *n = t == NULL ? NULL : plan_get_node(p, &t->node_id);

    return n != NULL && n->description.is_departing;
}

bool migrate_may_wait(struct plan *p, const struct slot *slot)
{
    const struct task *stored = store_task(p->store, &slot->live);

    if (stored == NULL || !is_on_departing_node(p, plan_get_task(p, &slot->older)))
        return true;
    if (stored->status.state < TASK_ASSIGNED ||
        p->now.wall >= stored->created_at + REPLACEMENT_WAIT_NS)
        return false;
    plan_wake_at(p, stored->created_at + REPLACEMENT_WAIT_NS);
    return true;
}

void migrate_slot(struct plan *p, const struct service *s, struct slot *slot)
{
    struct task *replacement;

    if (!starts_first(s))
        task_shut(p, &slot->live, TASK_SHUTDOWN);
    replacement = service_new_task(p, s, &(struct slot){ .number = slot->number },
                                   starts_first(s) ? TASK_RUNNING : TASK_READY, 0, 0);
    if (replacement == NULL)
        return;
    slot->older = starts_first(s) ? slot->live : (struct id){ "" };
    slot->live = replacement->id;
    slot->count++;
}

void migrate_tasks(struct plan *p, const struct service *s, struct slots *slots)
{
    size_t room = room_to_move(p, s, slots);

    for (size_t i = 0; i < slots->count && p->err == 0; i++) {
        struct slot *slot = &slots->items[i];
        const struct task *t = plan_get_task(p, &slot->live);

        if (t == NULL || slot->live_is_dead || slot->is_done || !id_is_none(&slot->older) ||
            (room == 0 && !is_on_departing_node(p, t)) || !must_move(p, s, t))
            continue;
        migrate_slot(p, s, slot);
        room -= room > 0;
    }
}
