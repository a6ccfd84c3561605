/* Runs the rolling update of a service. Each pass computes the update's progress from the tasks in
 * the store, so a new leader continues where its predecessor stopped.
 *
 *     none -> updating -> completed
 *                |-> paused
 *                `-> rollback started -> rollback completed, or rollback paused
 *
 * Terms:
 *   - A slot is one replica of the service. It is dirty while its task has to be replaced, busy
 *     while its new task starts or the update's delay runs, and then done. A dirty slot may first
 *     wait for its node to pre-pull the new images (prepull.h).
 *   - An update has `parallelism` permits to replace a slot. Each busy slot holds a permit.
 *   - The monitor time is how long a new task must run before its failure no longer counts against
 *     the update.
 *   - The progress deadline is how long the update may make no progress before it fails.
 *
 * Invariants:
 *   - No further slot is replaced while `parallelism` slots are busy.
 *   - The last old task that is ready stays while a new task has yet to outlive the monitor time, unless
 *     `parallelism` covers all slots.
 *   - No task is stopped while its successor would fit on no node, or while the budget of members.h
 *     refuses; the update is held.
 *   - A slot whose new task has failed counts once against the failure ratio, and releases its
 *     permit. A slot that had no node before the update and still finds none may also release its
 *     permit, but does not count as failed.
 *   - An update completes only when the new tasks have run for the monitor time, and the nodes
 *     route connections to them.
 *   - A rollback that fails is paused, never rolled back. A pause lasts until a user changes the
 *     service.
 *   - The slots of a global service on nodes that take no tasks are left out, so that one such node
 *     does not block the update. They are updated when the node returns. */
#include "node/manager/orchestrator/update.h"

#include <stdio.h>

#include "base/invariant.h"
#include "node/manager/orchestrator/followed.h"
#include "node/manager/orchestrator/members.h"
#include "node/manager/orchestrator/prepull.h"
#include "node/manager/orchestrator/replace.h"
#include "node/manager/orchestrator/slot_facts.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/scheduler/reason.h"
#include "node/manager/scheduler/successor.h"

#define MONITOR_DEFAULT  (INT64_C(5) * 1000000000)
#define DEADLINE_DEFAULT (INT64_C(600) * 1000000000)
#define UNREADY_NS       (INT64_C(30) * 1000000000)

/* Longer waits are cut to 100 years, so that adding one to a timestamp cannot overflow. */
#define WAIT_MAX (INT64_C(100) * 365 * 24 * 3600 * 1000000000)

static const struct update_config defaults = { .parallelism = 1 };
static const struct update_config unattended = { .parallelism = 1,
                                                 .failure_action = FAILURE_ROLLBACK };

bool update_is_running(const struct service *s)
{
    return s != NULL &&
           (update_state_of(s) == UPDATE_UPDATING || update_state_of(s) == UPDATE_ROLLBACK_STARTED);
}

/* Returns the settings of the update, or of the rollback during a rollback. A service that follows
 * its tag is updated while no user watches, so its default is to roll back on failure. */
const struct update_config *update_config_of(const struct service *s)
{
    const struct update_config *c = update_is_rolling_back(s) ? s->spec.rollback : s->spec.update;

    return c != NULL ? c : follow_is_wanted(&s->spec) ? &unattended : &defaults;
}

static int64_t monitor_of(const struct update_config *c)
{
    return c->monitor == NULL || *c->monitor == 0 ? MONITOR_DEFAULT : MIN(*c->monitor, WAIT_MAX);
}

int64_t update_monitor(const struct service *s)
{
    return monitor_of(update_config_of(s));
}

int64_t update_delay(const struct service *s)
{
    return MIN(update_config_of(s)->delay, WAIT_MAX);
}

int64_t update_deadline(const struct service *s)
{
    const int64_t *given = update_config_of(s)->progress_deadline;

    return given == NULL ? DEADLINE_DEFAULT : *given;
}

int64_t update_pause(const struct service *s)
{
    return MAX(update_config_of(s)->delay, monitor_of(update_config_of(s)));
}

bool update_ignores_failures(const struct service *s)
{
    return update_config_of(s)->failure_action == FAILURE_CONTINUE;
}

bool update_tolerates_failures(const struct service *s)
{
    return update_ignores_failures(s) || update_config_of(s)->max_failure_ratio > 0;
}

/* A fixed host port forces stop-first, because two tasks on one node cannot both have it. */
bool update_config_starts_first(const struct update_config *config, const struct port_list *ports)
{
    for (size_t i = 0; i < ports->count; i++)
        if (ports->items[i].publish_mode == PUBLISH_HOST && ports->items[i].published_port != 0)
            return false;
    return config != NULL && config->order == ORDER_START_FIRST;
}

bool update_starts_first(const struct service *s)
{
    return update_config_starts_first(update_config_of(s), &s->endpoint.ports);
}

/* --- Replacing tasks */

/* The slots are replaced in this order. */
enum rank { RANK_UNREADY, RANK_READY, RANK_PRIMARY };

static enum rank rank_of(struct plan *p, const struct slot *slot)
{
    const struct task *t = plan_get_task(p, &slot->live);

    if (task_is_unready(t) || (t != NULL && slot->live_is_dead &&
                               service_has_members(p, plan_get_service(p, &t->service_id))))
        return RANK_UNREADY;
    return task_is_primary(p, t) ? RANK_PRIMARY : RANK_READY;
}

/* Whether replacing the slot's task would give up one that can work for one that cannot. A task that
 * has found no node is no loss, unless it is a repair during the hold, or its predecessor may return.
 * Start-first gives up nothing, so it begins; the obstacle still keeps its spec from other slots. */
static bool must_hold(struct plan *p, const struct service *s, const struct slot *slot,
                      struct errmsg *why)
{
    const struct task *old =
        plan_get_task(p, id_is_none(&slot->older) ? &slot->live : &slot->older);

    if (task_is_dead(p, old)) /* on a lost node */
        old = plan_get_task(p, &slot->live);
    if ((schedule_found_no_node(old) && id_is_none(&slot->older) && update_obstacle(s) == NULL) ||
        task_state_is_terminal(old->status.state) || schedule_fits_successor(p, s, old, why))
        return false;
    return !replace_starts_first(p, s, old, REPLACE_UPDATE) || old->status.state != TASK_RUNNING ||
           task_is_dead(p, old);
}

/* Whether a start-first update has begun a task that has no node yet. */
static bool has_unplaced_successor(struct plan *p, const struct service *s,
                                   const struct slots *slots)
{
    for (size_t i = 0; i < slots->count; i++) {
        const struct task *t = plan_get_task(p, &slots->items[i].live);

        if (t != NULL && t->spec_version == s->spec_version && t->status.state < TASK_ASSIGNED)
            return true;
    }
    return false;
}

/* Whether the slot has the last old task that serves, and the new spec is still being tried in other slots. */
static bool is_last_resort(struct plan *p, const struct service *s, const struct slot *slot,
                           const struct update_progress *now)
{
    const struct task *t = plan_get_task(p, &slot->live);

    return now->serving == 1 && task_is_ready(t) && update_parallelism(s) < now->total &&
           !replace_starts_first(p, s, t, REPLACE_UPDATE) &&
           (now->proven_at == 0 ? now->busy > 0 : now->proven_at > p->now.wall);
}

/* What holds an update. */
struct hold {
    bool awaits_member; /* else a new task would fit on no node */
    struct errmsg why;
};

static bool is_held(struct plan *p, const struct service *s, const struct slot *slot,
                    struct hold *out)
{
    const struct task *old =
        plan_get_task(p, id_is_none(&slot->older) ? &slot->live : &slot->older);
    struct errmsg why;
    const enum stop_answer answer = members_allow_update(p, old, &why);

    if (answer >= STOP_WAITS)
        *out = (struct hold){ .awaits_member = true, .why = why };
    return answer != STOP_ALLOWED || must_hold(p, s, slot, &out->why);
}

bool update_slot(struct plan *p, const struct service *s, struct slot *slot)
{
    struct hold hold = {};
    const bool begins = !is_held(p, s, slot, &hold) && plan_step(p);

    if (begins)
        replace_begin(p, s, slot, REPLACE_UPDATE);
    update_note_obstacle(p, s, hold.awaits_member, hold.why.text);
    return begins;
}

/* Members that have lost their majority may become ready only together, so one that is stuck needs no permit. A
 * task that runs gets some time, because an election makes healthy members unready for a moment. */
static bool revive_member(struct plan *p, const struct service *s, struct slots *slots)
{
    const struct members all = members_of(p, s);

    for (size_t i = 0; all.count > 0 && !members_have_majority(&all) && i < slots->count; i++) {
        struct slot *slot = &slots->items[i];
        const struct task *t = plan_get_task(p, &slot->live);

        if (update_slot_is_dirty(p, s, slot) && id_is_none(&slot->older) && !task_is_ready(t) &&
            (t->status.state != TASK_RUNNING || plan_is_due(p, t->updated_at + UNREADY_NS)) &&
            !must_hold(p, s, slot, &(struct errmsg){}) && plan_step(p)) {
            replace_begin(p, s, slot, REPLACE_UPDATE);
            return true;
        }
    }
    return false;
}

/* Starts to replace dirty slots until `parallelism` slots are busy. Returns whether it started any.
 *
 * Tasks that are not ready are replaced first, because they serve no requests. A primary is
 * replaced last, when no other slot is busy, so that an updated replica can take over its role. */
static bool update_some(struct plan *p, const struct service *s, struct slots *slots,
                        const struct prepull *prepull, struct update_progress now)
{
    const size_t limit =
        service_has_members(p, s) && !service_ignores_quorum(s) ? 1 : update_parallelism(s);
    struct hold hold = {};
    struct errmsg of_unplaced = { "" }, away = { "" };
    bool has_begun = false;

    if (now.serving > 0 && now.proven_at > p->now.wall) /* its slot may be outside the focus */
        plan_wake_at(p, now.proven_at);
    for (int rank = RANK_UNREADY; rank <= RANK_PRIMARY; rank++)
        for (size_t i = 0; i < slots->count && now.busy < limit && p->err == 0 && !p->is_unfinished;
             i++) {
            struct slot *slot = &slots->items[i];

            if ((int)rank_of(p, slot) != rank || (rank == RANK_PRIMARY && now.busy > 0) ||
                !update_slot_is_dirty(p, s, slot) || is_last_resort(p, s, slot, &now))
                continue;
            /* A slot that waits for its images takes a permit too, so later slots do not overtake
             * it. That slot may be outside the focus. */
            if (p->focus != NULL && rank == RANK_READY &&
                now.busy + p->focus->others->facts[slot->number].held_before >= limit)
                break;
            /* Its new task could not start, and would leave a rollback something to wait for. */
            if (!service_ignores_quorum(s) && !update_ignores_quorum(s) &&
                member_is_away(p, plan_get_task(p, &slot->live), &away))
                continue;
            /* A slot without a node may wait for its own reasons, so it holds up no other. */
            if (schedule_found_no_node(plan_get_task(p, &slot->live)) &&
                must_hold(p, s, slot, &of_unplaced))
                continue;
            now.busy++;
            if (prepull_holds(p, s, prepull, slot) || is_held(p, s, slot, &hold) || !plan_step(p))
                continue;
            now.serving -= task_is_ready(plan_get_task(p, &slot->live));
            replace_begin(p, s, slot, REPLACE_UPDATE);
            has_begun = true;
        }
    if (now.busy == 0)
        hold = away.text[0] != '\0' ? (struct hold){ .awaits_member = true, .why = away }
                                    : (struct hold){ .why = of_unplaced };
    update_note_obstacle(p, s, hold.awaits_member, hold.why.text);
    return has_begun;
}

static void note_progress(struct plan *p, const struct id *id, wall_ns at)
{
    struct service *s = plan_edit_service(p, id);

    if (s != NULL && s->update_status != NULL)
        s->update_status->progressed_at = at;
}

bool update_awaits_nodes(struct plan *p, const struct service *s)
{
    const struct tasks_view tasks = plan_tasks_in_focus(p, &s->id);

    for (size_t i = 0; i < tasks.count; i++) {
        const struct node *n = plan_get_node(p, &tasks.items[i]->node_id);

        if (task_state_is_terminal(tasks.items[i]->status.state) || !node_is_unconfirmed(n) ||
            !node_is_fit(n))
            continue;
        if (p->now.wall - s->update_status->progressed_at > (int64_t)NS_PER_S)
            note_progress(p, &s->id, p->now.wall);
        return true;
    }
    return false;
}

/* Returns whether the progress deadline has passed. An update is never stuck while it waits for the
 * monitor time or for its delay, even if those are longer than the deadline. */
static bool is_stuck(struct plan *p, const struct service *s, const struct update_progress *now)
{
    int64_t deadline = update_deadline(s);
    wall_ns waits_until = MAX(MAX(now->settles_at, now->proven_at), now->resumes_at);
    wall_ns at = MAX(update_later(s->update_status->progressed_at, deadline), waits_until);

    return deadline != 0 && plan_is_due(p, at);
}

static void complete(struct plan *p, const struct service *s, const struct update_progress *now)
{
    struct id id = s->id;

    if (now->unrouted > 0)
        return; /* another pass follows when the nodes route to the new tasks */
    if (!plan_is_due(p, now->settles_at))
        return;
    if (update_is_rolling_back(s))
        update_set_status(p, &id, UPDATE_ROLLBACK_COMPLETED, "rollback completed");
    else
        update_set_status(p, &id, UPDATE_COMPLETED, "update completed");
}

size_t update_parallelism(const struct service *s)
{
    return update_config_of(s)->parallelism == 0 ? SIZE_MAX
                                                 : (size_t)update_config_of(s)->parallelism;
}

/* Fails an update whose progress deadline has passed, unless the pre-pull that it waits for has
 * advanced. A pre-pull's progress is recorded only here, at the deadline, because recording every
 * report would add a change of the service to the Raft log each time. */
static void handle_deadline(struct plan *p, const struct service *s, const struct prepull *prepull,
                            const struct update_progress *now)
{
    char what[PREPULL_TEXT_MAX], cause[PREPULL_TEXT_MAX + 64];
    bool awaits_images = now->busy == 0 && prepull->awaited != NULL;

    if (awaits_images && prepull->changed_at > s->update_status->progressed_at) {
        note_progress(p, &s->id, prepull->changed_at);
        return;
    }
    if (awaits_images)
        prepull_describe(p, s, prepull->awaited, what);
    else if (update_obstacle(s) != NULL)
        (void)snprintf(what, sizeof(what), "%s", update_obstacle(s));
    else
        (void)snprintf(what, sizeof(what), "%zu of %zu tasks do not run", now->busy, now->total);
    (void)snprintf(cause, sizeof(cause), "due to no progress within the deadline: %s", what);
    /* An update that waits for a member cannot continue, even if it tolerates failures. */
    update_fail(p, s,
                update_awaits_member(s) && update_ignores_failures(s)
                    ? FAILURE_PAUSE
                    : update_config_of(s)->failure_action,
                cause);
}

static void advance(struct plan *p, const struct id *id, struct slots *slots,
                    const struct prepull *prepull)
{
    const struct service *s = plan_get_service(p, id);
    const struct update_config *c = update_config_of(s);
    size_t without_images = prepull_reject(p, s, slots, prepull),
           parallelism = update_parallelism(s);
    struct update_progress now = update_measure(p, s, slots);
    char cause[160];

    /* After a restore or a start of the managers, the stored states of tasks may be stale. Acting
     * on them could stop the last working task, or fail a healthy update. */
    if (update_awaits_nodes(p, s))
        return;
    now.failed += without_images;
    if (!update_is_within_ratio(s, now.failed, now.total) &&
        c->failure_action != FAILURE_CONTINUE) {
        (void)snprintf(cause, sizeof(cause),
                       "due to failure or early termination of task (%zu of %zu)", now.failed,
                       now.total);
        update_fail(p, s, c->failure_action, cause);
        return;
    }
    if (update_obstacle(s) != NULL && (now.dirty == 0 || now.busy >= parallelism) && now.busy > 0 &&
        !has_unplaced_successor(p, s, slots)) {
        update_note_obstacle(p, s, /*awaits_member=*/false, "");
        s = plan_get_service(p, id);
    }
    if (now.dirty == 0 && now.busy == 0)
        complete(p, s, &now);
    else if ((now.dirty > 0 && now.busy > 0 && revive_member(p, s, slots)) ||
             (now.dirty > 0 && now.busy < parallelism && update_some(p, s, slots, prepull, now)) ||
             (now.busy == 0 && prepull->has_new_commands))
        note_progress(p, id, p->now.wall);
    else if (!p->is_unfinished && is_stuck(p, s, &now))
        handle_deadline(p, s, prepull, &now);
}

static bool has_dirty(struct plan *p, const struct service *s, const struct slots *slots)
{
    for (size_t i = 0; i < slots->count; i++)
        if (update_slot_is_dirty(p, s, &slots->items[i]))
            return true;
    return other_slots_of(p)->dirty > 0;
}

/* After an update has completed, replaces the old tasks on nodes that were unavailable during the
 * update. If the new tasks fail there, the restart policy applies, and nothing is rolled back. */
static void catch_up(struct plan *p, const struct service *s, struct slots *slots,
                     const struct prepull *prepull)
{
    struct update_progress now;

    if (!has_dirty(p, s, slots)) {
        update_note_obstacle(p, s, /*awaits_member=*/false, "");
        return;
    }
    now = update_measure(p, s, slots);
    if (now.busy < update_parallelism(s))
        (void)update_some(p, s, slots, prepull, now);
}

static void step(struct plan *p, const struct id *service_id, struct slots *slots)
{
    const struct service *s = plan_get_service(p, service_id);
    const struct prepull prepull = prepull_reconcile(p, s, slots);

    switch (update_state_of(s)) {
    case UPDATE_PAUSED:
    case UPDATE_ROLLBACK_PAUSED:
        return; /* until the user changes the service */
    case UPDATE_COMPLETED:
    case UPDATE_ROLLBACK_COMPLETED:
        catch_up(p, s, slots, &prepull);
        return;
    case UPDATE_NONE:
        if (!has_dirty(p, s, slots)) {
            update_forget_ignored_quorum(p, service_id);
            return;
        }
        update_set_status(p, service_id, UPDATE_UPDATING, "update in progress");
        /* The slots outside the focus have not been measured for this update yet. */
        if (p->focus != NULL) {
            p->is_unfinished = true;
            return;
        }
        break;
    case UPDATE_UPDATING:
    case UPDATE_ROLLBACK_STARTED:
        break;
    }
    advance(p, service_id, slots, &prepull);
}

/* What check_invariants() compares. Each replacement adds one task to its slot. */
struct summary {
    enum update_state state;
    uint64_t revision;
    size_t tasks, parallelism;
};

static struct summary summarize(const struct service *s, const struct slots *slots)
{
    struct summary sum = { update_state_of(s), s->spec_version, 0, update_parallelism(s) };

    for (size_t i = 0; DCHECK_IS_ON && i < slots->count; i++)
        sum.tasks += slots->items[i].count;
    return sum;
}

static void check_invariants(struct plan *p, const struct service *s, const struct slots *slots,
                             const struct summary *before)
{
    bool was_paused = before->state == UPDATE_PAUSED || before->state == UPDATE_ROLLBACK_PAUSED;
    struct summary after;

    if (!DCHECK_IS_ON || p->err != 0)
        return;
    after = summarize(s, slots);
    CHECK(after.tasks - before->tasks <= before->parallelism);
    CHECK(IMPLIES(was_paused, after.state == before->state && after.tasks == before->tasks));
    /* A rollback that fails is paused, never rolled back. */
    CHECK(IMPLIES(before->state == UPDATE_ROLLBACK_STARTED, after.revision == before->revision));
    if (after.state != before->state &&
        (after.state == UPDATE_COMPLETED || after.state == UPDATE_ROLLBACK_COMPLETED))
        CHECK(!has_dirty(p, s, slots));
}

void update_reconcile(struct plan *p, const struct id *service_id, struct slots *slots)
{
    const struct summary before = summarize(plan_get_service(p, service_id), slots);

    step(p, service_id, slots);
    check_invariants(p, plan_get_service(p, service_id), slots, &before);
}
