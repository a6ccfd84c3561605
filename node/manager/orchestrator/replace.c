/* Replaces the task of a slot with a new task, for an update, a drain, a lost node or any other
 * cause. The table in replace.h says for each cause how long the old task stays.
 *
 * Terms:
 *   - With stop-first, the new task starts only after the old task has stopped. With start-first,
 *     both run for a while.
 *   - A replacement is open while the slot has both tasks: the old task as `older`, and the new
 *     task as `live`. Each pass decides again whether an open replacement has an outcome.
 *   - A new task is proven once it is ready and has run for the monitor time.
 *   - The succession, stored in the new task, names the old task, the cause and the start time.
 *
 *     open -> done, overdue       the old task stops
 *         `-> undone, failed      the new task stops, and the old task continues
 *
 * Invariants:
 *   - A slot has at most two tasks that are meant to run.
 *   - Only an update may put both tasks on one node.
 *   - A task that may keep data stops before its successor starts, because two writers could
 *     corrupt the data. The exceptions are a lost node if leases.h allows it, and a service that asks for start-first if
 *     writers.h allows it.
 *   - If the old task's node now requires the task to leave, that cause overrides the cause that
 *     began the replacement. */
#include "node/manager/orchestrator/replace.h"

#include <errno.h>

#include "node/manager/claims/claims.h"
#include "node/manager/orchestrator/handover.h"
#include "node/manager/orchestrator/leases.h"
#include "node/manager/orchestrator/members.h"
#include "node/manager/orchestrator/owed_ports.h"
#include "node/manager/orchestrator/writers.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/scheduler/constraint.h"
#include "node/manager/scheduler/reason.h"
#include "node/manager/scheduler/successor.h"
#include "node/shared/object/sidecar.h"

#define SHUTDOWN_WAIT_NS (INT64_C(5) * 1000000000)

/* --- The cause */

bool replace_is_stranded(struct plan *p, const struct service *s, const struct task *t)
{
    const struct node *n = plan_get_node(p, &t->node_id);

    return n != NULL && node_has_effect(n, EFFECT_REASSIGN) && t->status.state < TASK_RUNNING &&
           !jobs_run_once(s, t) && !replace_keeps_data(p, &t->spec);
}

/* Returns whether the task must leave its node because the node has a bad condition. Such a node
 * may be unable to stop the task, so a task leaves only if it may safely run beside its
 * successor. */
static bool leaves_for_condition(struct plan *p, const struct service *s, const struct task *t,
                                 const struct node *n)
{
    if (t->status.state < TASK_RUNNING)
        return t->desired_state >= TASK_RUNNING && replace_is_stranded(p, s, t);
    return node_has_effect(n, EFFECT_EVACUATE) && replace_starts_first(p, s, t, REPLACE_DRAIN) &&
           !replace_keeps_data(p, &t->spec);
}

enum replace_cause replace_cause_to_leave(struct plan *p, const struct service *s,
                                          const struct task *t)
{
    const struct node *n = plan_get_node(p, &t->node_id);
    const struct placement *placement = s->spec.task.placement;
    enum handover data;

    /* A task of a global service belongs to its node, and cannot move. */
    if (n == NULL || service_is_global(&s->spec))
        return REPLACE_NO_CAUSE;
    if (n->description.is_departing)
        return REPLACE_SHUTDOWN;
    data = handover_of(p, t);
    if (data == HANDOVER_STOP || data == HANDOVER_DONE)
        return REPLACE_VOLUME;
    if (node_is_drained(n))
        return REPLACE_DRAIN;
    /* A task that the rolling update is going to replace (a dirty task) is left to the update.
     * Otherwise a change of the constraints would move the tasks without the update's delay and
     * failure action. */
    if (placement != NULL && !constraints_hold(&placement->constraints, n) &&
        !update_is_dirty(s, t, n))
        return REPLACE_MISFIT;
    return leaves_for_condition(p, s, t, n) ? REPLACE_CONDITION : REPLACE_NO_CAUSE;
}

enum replace_cause replace_cause_to_begin(struct plan *p, const struct service *s,
                                          const struct task *t)
{
    enum replace_cause cause = replace_cause_to_leave(p, s, t);

    /* The volume has moved already. Even a job must stop, because whatever it writes now is
     * lost. */
    if (cause == REPLACE_VOLUME && handover_of(p, t) == HANDOVER_DONE)
        return cause;
    if (cause == REPLACE_CONDITION)
        return cause;
    if (cause == REPLACE_NO_CAUSE || jobs_may_finish(p, s, t) ||
        (cause == REPLACE_DRAIN &&
         (slot_claims_delay_drain(p, s, t) || task_reboots_in_place(p, t))) ||
        (cause != REPLACE_SHUTDOWN && handover_of(p, t) == HANDOVER_STAY))
        return REPLACE_NO_CAUSE;
    return cause;
}

/* Returns why `t` replaces `old`. An old stored task has no succession, so the cause may have to be
 * inferred. */
static enum replace_cause stored_cause(struct plan *p, const struct service *s,
                                       const struct task *old, const struct task *t)
{
    if (id_equal(&t->succession.old_id, &old->id))
        return (enum replace_cause)t->succession.cause;
    if (t->rebalanced)
        return REPLACE_REBALANCE;
    if (service_is_global(&s->spec) || update_is_dirty(s, old, plan_get_node(p, &old->node_id)))
        return REPLACE_UPDATE;
    return REPLACE_DRAIN;
}

/* --- The order */

static bool keeps_data(const struct task_container *c)
{
    for (size_t i = 0; c != NULL && i < c->mounts.count; i++) {
        const struct mount *m = &c->mounts.items[i];

        if (mount_is_named_volume(m) || (m->type == MOUNT_BIND && !m->read_only))
            return true;
    }
    return false;
}

/* A named volume or a writable host path may be storage that the nodes share, so even tasks on
 * different nodes could write to the same files. */
bool replace_keeps_data(struct plan *p, const struct task_spec *spec)
{
    bool found = keeps_data(spec->container);
    struct sidecar_list sidecars;

    if (sidecars_read(spec, &sidecars, &(struct errmsg){ "" }) == -ENOMEM)
        p->err = -ENOMEM;
    for (size_t i = 0; i < sidecars.count && !found; i++)
        found = keeps_data(&sidecars.items[i].container);
    sidecars_clear(&sidecars);
    return found;
}

/* When a task moves to another node, the service's update order applies. A service without update
 * settings moves start-first, so that it loses no request, unless it keeps data. */
bool replace_starts_first(struct plan *p, const struct service *s, const struct task *old,
                          enum replace_cause cause)
{
    if (cause == REPLACE_CONDITION)
        return true;
    if (service_is_job(&s->spec) || cause == REPLACE_LOST || cause == REPLACE_VOLUME)
        return false;
    if (cause == REPLACE_UPDATE)
        return update_starts_first(s) && writers_may_overlap(p, &s->spec, old);
    if (s->spec.update != NULL)
        return s->spec.update->order == ORDER_START_FIRST && writers_may_overlap(p, &s->spec, old);
    return !replace_keeps_data(p, &s->spec.task);
}

/* --- The beginning */

/* Only an update may put the old and the new task on one node. */
static enum task_sharing sharing_for(enum replace_cause cause)
{
    return cause == REPLACE_UPDATE ? TASK_SHARING_BESIDE : TASK_SHARING_ALONE;
}

/* Creates a task that follows `old`, and makes it the slot's live task. Returns NULL if memory runs out. */
static struct task *add_successor(struct plan *p, const struct service *s, struct slot *slot,
                                  struct id old, enum task_state desired, struct restart when)
{
    struct task *t = service_new_task(p, s, slot, desired, when.at, when.count);

    if (t == NULL)
        return NULL;
    owed_ports_pass_on(p, s, plan_get_task(p, &old), t);
    t->follows_run = task_slot_has_run(plan_get_task(p, &old)) && service_has_members(p, s);
    slot->live = t->id;
    slot->live_is_dead = false;
    slot->count++;
    return t;
}

/* Returns the task to replace. If the slot is in the middle of a replacement, the unproven new task
 * is stopped, and the old task is returned, because only the old task is known to work. */
static const struct task *take_old(struct plan *p, struct slot *slot)
{
    struct id old = slot->live;

    if (!id_is_none(&slot->older)) {
        task_shut(p, &slot->live, TASK_SHUTDOWN);
        old = slot->older;
    }
    slot->older = (struct id){ "" };
    return plan_get_task(p, &old);
}

/* Returns whether the old task stays while its successor starts. An old task that has not started
 * is normally stopped at once: it serves no requests, and would occupy resources that its successor
 * needs. */
static bool keeps_old(struct plan *p, const struct task *old, enum replace_cause cause,
                      bool starts_first)
{
    if (cause == REPLACE_LOST)
        return old->status.state >= TASK_STARTING && plan_get_node(p, &old->node_id) != NULL;
    return starts_first && (old->status.state == TASK_RUNNING || cause == REPLACE_CONDITION);
}

void replace_begin(struct plan *p, const struct service *s, struct slot *slot,
                   enum replace_cause cause)
{
    const struct task *old = take_old(p, slot);
    const struct succession succession = { old->id, cause, p->now.wall };
    /* A task that moves keeps its pending restart delay. An update does not wait for that delay. */
    const struct restart when =
        cause == REPLACE_UPDATE ? (struct restart){ 0 } : restart_inherit(p, s, old);
    bool starts_first =
        when.at == 0 && !task_is_dead(p, old) && replace_starts_first(p, s, old, cause);
    const struct service next = service_for_repair(s, cause == REPLACE_UPDATE ? NULL : old);
    struct task *t;

    if (keeps_old(p, old, cause, starts_first))
        slot->older = old->id;
    else
        task_shut(p, &succession.old_id, TASK_SHUTDOWN);
    t = add_successor(p, &next, slot, succession.old_id, starts_first ? TASK_RUNNING : TASK_READY,
                      when);
    if (t == NULL)
        return;
    t->succession = succession;
    if (starts_first)
        t->sharing = sharing_for(cause);
}

static struct succession succession_of(struct plan *p, const struct service *s,
                                       const struct slot *slot)
{
    const struct task *old = plan_get_task(p, &slot->older), *t = plan_get_task(p, &slot->live);

    if (old == NULL || t == NULL)
        return (struct succession){ .cause = REPLACE_NO_CAUSE };
    return (struct succession){ .old_id = old->id,
                                .cause = stored_cause(p, s, old, t),
                                .since = id_equal(&t->succession.old_id, &old->id)
                                             ? t->succession.since
                                             : t->created_at };
}

void replace_retry(struct plan *p, const struct service *s, struct slot *slot, struct restart when)
{
    const struct succession succession = succession_of(p, s, slot);
    const struct service next = service_for_repair(s, plan_get_task(p, &slot->live));
    struct task *t;

    task_shut(p, &slot->live, TASK_SHUTDOWN);
    t = add_successor(p, &next, slot, slot->live, TASK_READY, when);
    if (t == NULL)
        return;
    t->succession = succession;
    t->sharing = sharing_for((enum replace_cause)succession.cause);
}

/* --- The outcome */

wall_ns replace_deadline(const struct service *s, wall_ns since)
{
    return update_deadline(s) == 0
               ? 0
               : update_later(update_later(since, update_deadline(s)), update_monitor(s));
}

/* `running_since` comes from the node's clock, which may be off. It is clamped to the times that
 * the managers have recorded, so that a wrong clock can neither skip nor prolong the monitor
 * time. */
wall_ns replace_proven_at(const struct plan *p, const struct service *s, const struct task *t)
{
    const struct task *stored = plan_stored_task(p, t);

    if (stored == NULL || !task_is_ready(stored) || !task_is_ready(t) ||
        node_is_unconfirmed(plan_get_node(p, &t->node_id)))
        return 0;
    return update_later(MIN(MAX(stored->running_since, stored->created_at), stored->updated_at),
                        update_monitor(s));
}

static bool has_passed(const struct plan *p, wall_ns at)
{
    return at != 0 && p->now.wall >= at;
}

static bool is_dirty(struct plan *p, const struct service *s, const struct task *t)
{
    return update_is_dirty(s, t, plan_get_node(p, &t->node_id));
}

static bool is_on_down_node(struct plan *p, const struct task *t)
{
    const struct node *n = plan_get_node(p, &t->node_id);

    return n != NULL && node_is_down(n);
}

/* Task `t` on node B replaces a task on the lost node A. Returns whether B was away too, and has
 * just come back: after the replacement began, and less than NODES_RETURN_WAIT_NS ago. If so, one
 * outage may have hit both nodes, and A may be about to come back as well. */
static bool has_just_got_node_back(struct plan *p, const struct task *t)
{
    const struct node *n = plan_get_node(p, &t->node_id);

    return t->succession.cause == REPLACE_LOST && n != NULL &&
           n->status.since > t->succession.since &&
           !plan_is_due(p, n->status.since + NODES_RETURN_WAIT_NS);
}

bool replace_awaits_loss(struct plan *p, const struct task *t)
{
    const struct task *old =
        t->succession.cause == REPLACE_LOST ? plan_get_task(p, &t->succession.old_id) : NULL;

    return old != NULL && task_is_live(old) && old->volumes.count == 0 &&
           replace_keeps_data(p, &old->spec);
}

/* Returns whether the replacement task `t` may have changed the data that `old` has open. */
static bool may_have_written(struct plan *p, const struct task *old, const struct task *t)
{
    return t->status.state >= TASK_ASSIGNED && replace_keeps_data(p, &old->spec) &&
           !(t->desired_state == TASK_READY && replace_awaits_loss(p, t));
}

/* Decides the outcome if the old task's node was lost. A node that seems down may still be running
 * the task, so the task is given up only once another node has accepted its replacement. To be
 * assigned is not enough: the nodes of one outage are marked down some seconds apart. If the new
 * task's node was away too, the old one gets some seconds to follow it. A task that may still write to its
 * share is not given up, because its replacement could not start anyway.
 *
 * When the lost node returns, the old task continues if its replacement has no node, or else if it
 * is ready and the new task is not proven. It never continues on data that the new task may have
 * written. */
static enum replace_outcome outcome_of_loss(struct plan *p, const struct task *old,
                                            const struct task *t, wall_ns proven_at)
{
    const bool is_placed = t->status.state >= TASK_ASSIGNED;
    const bool is_patient = is_placed && has_just_got_node_back(p, t);

    if (plan_get_node(p, &old->node_id) == NULL || may_have_written(p, old, t))
        return REPLACE_DONE;
    if (is_on_down_node(p, old))
        return t->status.state > TASK_ASSIGNED && !is_patient && !lease_may_write(p, old)
                   ? REPLACE_DONE
                   : REPLACE_OPEN;
    if (is_placed && (!task_is_ready(old) || (has_passed(p, proven_at) && !is_patient)))
        return REPLACE_DONE;
    return REPLACE_UNDONE;
}

/* Rebalancing is optional, so any trouble with the new task ends it, and the old task continues. */
static enum replace_outcome outcome_of_rebalance(struct plan *p, const struct service *s,
                                                 const struct task *t, wall_ns deadline)
{
    const struct node *n = plan_get_node(p, &t->node_id);

    if (task_state_is_terminal(t->status.state) || t->status.state < TASK_ASSIGNED ||
        has_passed(p, deadline))
        return REPLACE_FAILED;
    return n == NULL || !node_takes_tasks(n) || is_dirty(p, s, t) ? REPLACE_UNDONE : REPLACE_OPEN;
}

/* A node that shuts down cannot wait long. The old task stops as soon as the new task is ready, has
 * found no node, or has missed the deadline. A new task that is not in the store yet was created in
 * this pass, and first gets its chance to be scheduled. */
static enum replace_outcome outcome_of_shutdown(const struct plan *p, const struct task *t,
                                                wall_ns deadline)
{
    const struct task *stored = plan_stored_task(p, t);

    if (task_is_ready(t))
        return REPLACE_DONE;
    return stored != NULL && (t->status.state < TASK_ASSIGNED || has_passed(p, deadline))
               ? REPLACE_OVERDUE
               : REPLACE_OPEN;
}

/* Decides the outcome of an open replacement. The first rule that applies wins. */
static enum replace_outcome outcome_of(struct plan *p, const struct service *s,
                                       const struct slot *slot, const struct replacement *r)
{
    const struct task *old = plan_get_task(p, &slot->older), *t = plan_get_task(p, &slot->live);

    /* The new spec does not work, so the old task is repaired instead. */
    if (r->cause == REPLACE_UPDATE && update_is_halted(s) && task_is_dead(p, old) &&
        old->spec_version < t->spec_version && !task_is_ready(t))
        return REPLACE_UNDONE;
    if (r->cause == REPLACE_LOST || is_on_down_node(p, old))
        return outcome_of_loss(p, old, t, r->proven_at);
    /* There is nothing to return to: the old task has ended, or must stop for its volume to
     * move. */
    if (task_is_dead(p, old) || r->cause == REPLACE_VOLUME)
        return REPLACE_DONE;
    /* The cause is gone, or a rollback has made the old task's spec the current spec again. */
    if (r->cause == REPLACE_NO_CAUSE || (is_dirty(p, s, t) && !is_dirty(p, s, old)))
        return REPLACE_UNDONE;
    /* The old task has never started, so any other node is an improvement. */
    if (r->cause == REPLACE_CONDITION && old->status.state < TASK_RUNNING)
        return t->status.state >= TASK_ASSIGNED ? REPLACE_DONE : REPLACE_OPEN;
    if (r->cause == REPLACE_SHUTDOWN)
        return outcome_of_shutdown(p, t, r->deadline);
    /* The new task is proven. If the old task is not ready, the monitor time would protect nothing,
     * so it is enough that the new task is ready. */
    if (!task_is_dead(p, t) &&
        (has_passed(p, r->proven_at) || (task_is_ready(t) && !task_is_ready(old))))
        return REPLACE_DONE;
    if (r->cause == REPLACE_REBALANCE)
        return outcome_of_rebalance(p, s, t, r->deadline);
    return has_passed(p, r->deadline) &&
                   members_allow_stop(p, old, &(struct errmsg){}) == STOP_ALLOWED
               ? REPLACE_OVERDUE
               : REPLACE_OPEN;
}

static bool is_by_choice(enum replace_cause cause)
{
    return cause == REPLACE_UPDATE || cause == REPLACE_REBALANCE;
}

/* Returns the slot's succession with the cause that applies now. If an update or a rebalance began
 * the replacement, but the old task must now leave its node, leaving becomes the cause, and the
 * deadline counts from now. If the node was the cause and no longer requires the move, the cause
 * becomes REPLACE_NO_CAUSE, which undoes the replacement. */
static struct succession present_succession(struct plan *p, const struct service *s,
                                            const struct slot *slot)
{
    struct succession now = succession_of(p, s, slot);
    enum replace_cause began = (enum replace_cause)now.cause, demand;

    if (began == REPLACE_NO_CAUSE || began == REPLACE_LOST)
        return now;
    demand = replace_cause_to_begin(p, s, plan_get_task(p, &slot->older));
    if (is_by_choice(began) && demand == REPLACE_NO_CAUSE)
        return now;
    if (is_by_choice(began))
        now.since = p->now.wall;
    now.cause = demand;
    return now;
}

struct replacement replace_state(struct plan *p, const struct service *s, const struct slot *slot)
{
    const struct succession now = present_succession(p, s, slot);
    struct replacement r = { .cause = (enum replace_cause)now.cause };

    if (id_is_none(&now.old_id))
        return r;
    if (r.cause == REPLACE_SHUTDOWN)
        r.deadline = now.since + SHUTDOWN_WAIT_NS;
    else if (r.cause != REPLACE_UPDATE && r.cause != REPLACE_LOST && r.cause != REPLACE_CONDITION)
        r.deadline = replace_deadline(s, now.since);
    r.proven_at = replace_proven_at(p, s, plan_get_task(p, &slot->live));
    r.outcome = outcome_of(p, s, slot, &r);
    return r;
}

static void stop_old(struct plan *p, struct slot *slot)
{
    task_shut(p, &slot->older, TASK_SHUTDOWN);
    slot->older = (struct id){ "" };
}

/* Stops the new task, and makes the old task the slot's live task again. A new task that has failed
 * is kept in the task history, where the scheduler counts it against its node. */
static void resume_old(struct plan *p, const struct service *s, struct slot *slot,
                       const struct replacement *r)
{
    bool has_failed = r->outcome == REPLACE_FAILED;
    struct service *edited = has_failed ? plan_edit_service(p, &s->id) : NULL;

    if (edited != NULL)
        edited->move_failed_at = p->now.wall;
    task_shut(p, &slot->live,
              has_failed || r->cause == REPLACE_UPDATE ? TASK_SHUTDOWN : TASK_REMOVE);
    slot->live = slot->older;
    slot->older = (struct id){ "" };
    slot_look_at_live(p, s, slot);
}

static void keep_open(struct plan *p, const struct service *s, const struct slot *slot,
                      const struct replacement *r)
{
    const struct succession now = present_succession(p, s, slot);

    if (now.cause != REPLACE_NO_CAUSE && now.cause != succession_of(p, s, slot).cause) {
        struct task *t = plan_edit_task(p, &slot->live);

        if (t != NULL)
            t->succession = now;
    }
    if (r->deadline > p->now.wall)
        plan_wake_at(p, r->deadline);
    if (r->proven_at > p->now.wall)
        plan_wake_at(p, r->proven_at);
}

void replace_advance(struct plan *p, const struct service *s, struct slots *slots)
{
    for (size_t i = 0; i < slots->count && p->err == 0; i++) {
        struct slot *slot = &slots->items[i];
        const struct task *old = plan_get_task(p, &slot->older);
        struct replacement r;

        /* The scheduler may have stopped the old task, to make room for the new task. */
        if (old == NULL || !task_is_live(old)) {
            slot->older = (struct id){ "" };
            continue;
        }
        r = replace_state(p, s, slot);
        if (r.outcome == REPLACE_OPEN)
            keep_open(p, s, slot, &r);
        else if (!plan_step_with(p, plan_get_task(p, &slot->live)))
            continue;
        else if (r.outcome == REPLACE_DONE || r.outcome == REPLACE_OVERDUE)
            stop_old(p, slot);
        else
            resume_old(p, s, slot, &r);
    }
}

/* --- Nodes without room for both tasks */

static bool is_at_limit(const struct filter_results *v, const struct id *node)
{
    for (size_t i = 0; i < v->count; i++)
        if (id_equal(&v->items[i].node->id, node))
            return v->items[i].filter == FILTER_MAX_REPLICAS;
    return false;
}

static bool lacks_a_place(struct plan *p, const struct service *s, const struct slot *slot)
{
    const struct task *t = plan_get_task(p, &slot->live);

    return succession_of(p, s, slot).cause == REPLACE_UPDATE && t->status.state == TASK_PENDING &&
           t->spec_version == s->spec_version && !schedule_is_waiting(t);
}

void replace_make_room(struct plan *p, const struct service *s, struct schedule *schedule,
                       struct slots *slots)
{
    const struct placement *placement = s->spec.task.placement;
    struct filter_results results = { 0 }; /* the same for all new tasks */

    if (schedule == NULL || placement == NULL || placement->max_replicas == 0)
        return;
    for (size_t i = 0; i < slots->count && p->err == 0; i++) {
        struct slot *slot = &slots->items[i];
        struct task *t;

        if (!lacks_a_place(p, s, slot))
            continue;
        if (results.count == 0)
            results = schedule_filter_results(schedule, p, plan_get_task(p, &slot->live));
        if (!is_at_limit(&results, &plan_get_task(p, &slot->older)->node_id))
            continue;
        stop_old(p, slot);
        t = plan_edit_task(p, &slot->live);
        if (t != NULL)
            t->sharing = TASK_SHARING_ALONE;
    }
}
