/* Keeps the old tasks and the canaries of an update that awaits promotion as two groups, and judges the
 * canaries. canary.h has the states. */
#include "node/manager/orchestrator/canary.h"

#include <errno.h>
#include <stdlib.h>

#include "node/manager/orchestrator/members.h"
#include "node/manager/orchestrator/prepull.h"
#include "node/manager/orchestrator/replace.h"
#include "node/manager/scheduler/successor.h"

uint64_t canary_count(const struct service_spec *spec)
{
    uint64_t count = (uint64_t)label_number(&spec->labels, LABEL_CANARY);

    return MIN(count, service_replicas(spec));
}

bool canary_has_check(const struct service_spec *spec)
{
    return !str_is_empty(str_map_get(&spec->labels, LABEL_CANARY_CHECK));
}

int canary_promote(struct service *s, wall_ns now)
{
    s->canary->is_over = true;
    if (s->update_status == NULL)
        return 0;
    s->update_status->progressed_at = now; /* the wait for promotion does not count */
    s->update_status->obstacle_at = 0;
    s->update_status->awaits_member = false;
    return str_set(&s->update_status->message, "update in progress");
}

/* --- The two groups */

enum side { OLD_TASKS, CANARIES, STALE_CANARIES /* of an outdated spec */ };

static enum side side_of(struct plan *p, const struct service *s, const struct task *t)
{
    if (t->spec_version <= s->canary->base_version)
        return OLD_TASKS;
    return update_is_dirty(s, t, plan_get_node(p, &t->node_id)) ? STALE_CANARIES : CANARIES;
}

/* Returns copies of the slots whose live task belongs to `group`. */
static struct slots slots_in(struct plan *p, const struct service *s, enum side group)
{
    struct slots all = slots_of(p, s), some = { .items = all.items };

    for (size_t i = 0; i < all.count; i++) {
        const struct task *t = plan_get_task(p, &all.items[i].live);

        if (t != NULL && side_of(p, s, t) == group)
            some.items[some.count++] = all.items[i];
    }
    return some;
}

static void remove_stale(struct plan *p, const struct service *s)
{
    struct slots stale = slots_in(p, s, STALE_CANARIES);

    if (stale.count > 0 && !service_has_members(p, s)) /* members are updated in place */
        scale_down(p, s, &stale, stale.count);
}

/* Keeps `wanted` tasks of the group running. `as` is the service with the spec that the group's
 * tasks must have, which for the old tasks is the previous spec. */
static void keep_group(struct plan *p, const struct service *s, const struct service *as,
                       enum side group, uint64_t wanted)
{
    struct slots slots = slots_in(p, s, group);

    replace_advance(p, as, &slots);
    if (slots.count > wanted)
        scale_down(p, as, &slots, slots.count - (size_t)wanted);
    service_restart_dead(p, as, &slots);
    if (slots.count < wanted) {
        struct slots all = slots_of(p, s);

        service_open_slots(p, as, &all, UINT64_MAX, wanted - slots.count);
    }
    migrate_tasks(p, as, &slots);
}

/* The two groups share the service's slots, so scaling down chooses among all. `old` has the previous spec. */
static void keep_members(struct plan *p, const struct service *s, const struct service *old)
{
    const uint64_t replicas = service_replicas(&s->spec);
    struct slots all = slots_of(p, s);
    size_t canaries;

    if (slots_count_live(&all) > replicas)
        scale_down(p, s, &all, slots_count_live(&all) - (size_t)replicas);
    canaries = slots_in(p, s, CANARIES).count;
    keep_group(p, s, old, OLD_TASKS, replicas - canaries - slots_in(p, s, STALE_CANARIES).count);
    keep_group(p, s, s, CANARIES, canaries);
}

/* Makes one more member a canary in place, if one is due: first a canary of an outdated spec, then a member that
 * does not serve, and last the primary. */
static void convert_member(struct plan *p, const struct service *s)
{
    struct slots from = slots_in(p, s, STALE_CANARIES);
    struct slot *best = NULL;
    int best_rank = 0;

    if (from.count == 0 && slots_in(p, s, CANARIES).count < canary_count(&s->spec))
        from = slots_in(p, s, OLD_TASKS);
    for (size_t i = 0; i < from.count; i++) {
        const struct task *t = plan_get_task(p, &from.items[i].live);
        const int rank = task_is_ready(t) + task_is_primary(p, t);

        if (best == NULL || rank <= best_rank) {
            best = &from.items[i];
            best_rank = rank;
        }
    }
    if (best != NULL && update_state_of(s) == UPDATE_UPDATING && !update_awaits_nodes(p, s))
        (void)update_slot(p, s, best);
}

void canary_finish(struct plan *p, const struct service *s)
{
    struct slots old, canaries;
    uint64_t wanted = service_replicas(&s->spec);
    struct service *edited;

    remove_stale(p, s);
    old = slots_in(p, s, OLD_TASKS);
    canaries = slots_in(p, s, CANARIES);
    if (old.count + canaries.count > wanted)
        scale_down(p, s, &old, MIN(old.count, old.count + canaries.count - (size_t)wanted));
    canary_check_remove(p, s);
    edited = plan_edit_service(p, &s->id);
    if (edited == NULL)
        return;
    free(edited->canary); /* it has no pointers to free */
    edited->canary = NULL;
}

/* --- How the canaries do */

/* Returns whether a canary has failed. Unlike in the rest of an update, a failure after the
 * monitor time counts too. */
static bool has_failed(struct plan *p, const struct service *s)
{
    struct tasks_view tasks = plan_tasks_of_service(p, &s->id);
    int64_t run_expected = update_run_expected(p, s);

    for (size_t i = 0; i < tasks.count; i++) {
        const struct task *t = tasks.items[i];
        bool is_new = t->spec_version == s->spec_version ||
                      t->status.timestamp > s->update_status->started_at;

        if ((task_has_failed(&t->status) || task_completed_within(t, run_expected)) && is_new &&
            side_of(p, s, t) == CANARIES)
            return true;
    }
    return false;
}

static bool all_proven(struct plan *p, const struct service *s, const struct slots *canaries)
{
    wall_ns latest = 0;

    for (size_t i = 0; i < canaries->count; i++) {
        const struct slot *slot = &canaries->items[i];
        wall_ns at = replace_proven_at(p, s, plan_get_task(p, &slot->live));

        if (at == 0 || slot->live_is_dead)
            return false;
        latest = MAX(latest, at);
    }
    return plan_is_due(p, latest) && canaries->count == canary_count(&s->spec);
}

static void hold(struct plan *p, const struct id *id)
{
    struct service *s = plan_edit_service(p, id);

    if (s == NULL)
        return;
    s->canary->is_proven = true;
    s->update_status->obstacle_at = 0;
    s->update_status->awaits_member = false;
    if (str_set(&s->update_status->message, canary_has_check(&s->spec)
                                                ? "the canaries are being checked"
                                                : "the canaries wait for promotion") < 0)
        p->err = -ENOMEM;
}

static struct errmsg overdue(const struct service *s)
{
    struct errmsg cause;

    errmsg_set(&cause, 0, "due to no progress within the deadline: %s",
               str_or(update_obstacle(s), "canaries do not run"));
    return cause;
}

static void judge(struct plan *p, const struct service *s)
{
    struct slots canaries = slots_in(p, s, CANARIES);
    wall_ns deadline =
        replace_deadline(s, MAX(s->update_status->started_at, s->update_status->progressed_at));
    enum failure_action action = s->spec.update != NULL && !update_ignores_failures(s)
                                     ? s->spec.update->failure_action
                                     : FAILURE_PAUSE;

    if (update_awaits_nodes(p, s))
        return;
    /* If a command checks the canaries, no user is expected to watch the update, so a failure must
     * not leave the update paused. */
    if (canary_has_check(&s->spec))
        action = FAILURE_ROLLBACK;
    if (has_failed(p, s))
        update_fail(p, s, action, "due to failure or early termination of a canary");
    else if (s->canary->is_proven && canary_has_check(&s->spec))
        canary_check(p, s, &canaries);
    else if (s->canary->is_proven)
        return;
    else if (all_proven(p, s, &canaries))
        hold(p, &s->id);
    else if (deadline != 0 && plan_is_due(p, deadline))
        update_fail(p, s, action, overdue(s).text);
}

void canary_reconcile(struct plan *p, const struct service *s)
{
    struct service old = *s; /* borrows */
    const struct id id = s->id;
    const struct slots slots = slots_of(p, s);

    (void)prepull_reconcile(p, s, &slots); /* only withdraws the commands of an earlier update */
    old.spec = *s->previous_spec;
    old.spec_version = s->canary->base_version;
    remove_stale(p, s);
    if (service_has_members(p, s)) {
        keep_members(p, s, &old);
        convert_member(p, s);
        s = plan_get_service(p, &id);
    } else {
        keep_group(p, s, &old, OLD_TASKS, service_replicas(&s->spec));
        keep_group(p, s, s, CANARIES, canary_count(&s->spec));
    }
    if (!s->canary->is_proven)
        canary_check_remove(p, s); /* a check can only be left from an earlier revision */
    if (s->update_status == NULL)
        update_set_status(p, &id, UPDATE_UPDATING, "the canaries are starting");
    s = plan_get_service(p, &id);
    if (p->err == 0 && s->update_status->state == UPDATE_UPDATING)
        judge(p, s);
}
