/* Moves tasks off nodes that no longer suit them, such as drained nodes. replace.c decides whether
 * a task has to move and carries the move out; this file limits how many tasks move at once.
 *
 * A stop-first move takes a replica out of service, so only as many run at a time as the service's
 * update parallelism allows. Start-first moves and jobs need no limit. Moves for a node that shuts
 * down or has a bad condition, or for a volume, cannot wait and ignore the limit. A member also
 * asks the budget of members.h, which the move of a volume has done already. */
#include "node/manager/orchestrator/members.h"
#include "node/manager/orchestrator/replace.h"

/* Returns whether the slot counts against the limit, because its new task does not serve yet. A
 * task does not count if it has no node, has failed before or is overdue. Such a task may never
 * serve, and would then block all other moves. */
static bool is_moving(struct plan *p, const struct service *s, const struct slot *slot)
{
    const struct task *t = plan_get_task(p, &slot->live);
    wall_ns deadline;

    if (t == NULL || slot->live_is_dead || t->restart_count > 0 ||
        t->status.state < TASK_ASSIGNED || task_serves(p, t))
        return false;
    deadline = replace_deadline(s, MIN(t->created_at, t->updated_at));
    return deadline == 0 || !plan_is_due(p, deadline);
}

/* Returns how many more stop-first moves may begin now. */
static size_t room_to_move(struct plan *p, const struct service *s, const struct slots *slots)
{
    size_t room = s->spec.update == NULL ? 1 : (size_t)s->spec.update->parallelism;

    if (room == 0 || service_is_job(&s->spec))
        return SIZE_MAX;
    for (size_t i = 0; i < slots->count && room > 0; i++)
        room -= is_moving(p, s, &slots->items[i]);
    return room;
}

static enum replace_cause cause_of(struct plan *p, const struct service *s, const struct slot *slot)
{
    const struct task *t = plan_get_task(p, &slot->live);

    if (t == NULL || slot->live_is_dead || slot->is_done)
        return REPLACE_NO_CAUSE;
    return replace_cause_to_begin(p, s, t);
}

bool migrate_is_due(struct plan *p, const struct service *s, const struct slots *slots)
{
    for (size_t i = 0; i < slots->count; i++)
        if (cause_of(p, s, &slots->items[i]) != REPLACE_NO_CAUSE)
            return true;
    return false;
}

void migrate_tasks(struct plan *p, const struct service *s, struct slots *slots)
{
    size_t room;

    if (!migrate_is_due(p, s, slots))
        return;
    room = room_to_move(p, s, slots);
    for (size_t i = 0; i < slots->count && p->err == 0; i++) {
        struct slot *slot = &slots->items[i];
        enum replace_cause cause = cause_of(p, s, slot);

        if (cause == REPLACE_NO_CAUSE)
            continue;
        if (id_is_none(&slot->older) && room == 0 && cause != REPLACE_SHUTDOWN &&
            cause != REPLACE_VOLUME &&
            !replace_starts_first(p, s, plan_get_task(p, &slot->live), cause))
            continue;
        if (id_is_none(&slot->older) && (cause == REPLACE_DRAIN || cause == REPLACE_MISFIT) &&
            members_allow_stop(p, plan_get_task(p, &slot->live), &(struct errmsg){}) !=
                STOP_ALLOWED)
            continue;
        if (!plan_step(p))
            return;
        /* If the slot has both an old and a new task, the unsuitable node is that of the new task.
         * Only the new task is replaced, while the old task keeps serving. */
        if (!id_is_none(&slot->older)) {
            replace_retry(p, s, slot, (struct restart){ 0 });
        } else {
            replace_begin(p, s, slot, cause);
            room -= room > 0;
        }
    }
}
