/* Reconciles the tasks of one service: first those that must go, then those that must come, then those that
 * may start. */
#include "node/manager/orchestrator/service.h"

#include <errno.h>
#include <stdlib.h>

#include "base/invariant.h"
#include "node/manager/allocator/allocate.h"
#include "node/manager/claims/claims.h"
#include "node/manager/orchestrator/allow.h"
#include "node/manager/orchestrator/canary.h"
#include "node/manager/orchestrator/leases.h"
#include "node/manager/orchestrator/members.h"
#include "node/manager/orchestrator/one_off.h"
#include "node/manager/orchestrator/outcome.h"
#include "node/manager/orchestrator/owed_ports.h"
#include "node/manager/orchestrator/periodic.h"
#include "node/manager/orchestrator/replace.h"
#include "node/manager/orchestrator/slot_facts.h"
#include "node/manager/scheduler/constraint.h"
#include "node/manager/scheduler/share.h"
#include "node/manager/scheduler/successor.h"
#include "node/shared/object/compose_view.h"
#include "node/shared/store/survey.h"

#define CHECK_AGAIN_NS (INT64_C(500) * 1000000)

bool service_uses_host_network(const struct service_spec *spec)
{
    return network_targets_have(&spec->task.networks, "host");
}

/* --- New tasks */

static int copy_ports(const struct service *s, struct task *t)
{
    for (size_t i = 0; i < s->endpoint.ports.count; i++) {
        struct port *port = LIST_ADD(&t->ports);

        if (port == NULL || fields_copy(&port_type, &s->endpoint.ports.items[i], port) < 0)
            return -ENOMEM;
    }
    return 0;
}

/* Returns the state that the service's tasks are to reach. */
static enum task_state wanted_state(const struct service *s)
{
    return service_is_job(&s->spec) ? TASK_COMPLETE : TASK_RUNNING;
}

static int stamp_iteration(const struct service *s, struct task *t)
{
    if (!service_is_job(&s->spec))
        return 0;
    t->job_iteration = calloc(1, sizeof(*t->job_iteration));
    if (t->job_iteration == NULL)
        return -ENOMEM;
    t->job_iteration->index = service_iteration(s);
    return 0;
}

struct task *service_new_task(struct plan *p, const struct service *s, const struct slot *at,
                              enum task_state desired, wall_ns start_after, uint64_t restart_count)
{
    struct task *t = plan_create_task(p);
    int rc;

    if (t == NULL)
        return NULL;
    t->service_id = s->id;
    t->slot = at->number;
    t->node_id = at->node_id;
    t->desired_state = desired;
    if (desired == TASK_RUNNING)
        t->desired_state = allow_delays_start(p->store, s) ? TASK_READY : wanted_state(s);
    t->spec_version = s->spec_version;
    t->start_after = start_after;
    t->restart_count = restart_count;
    t->sharing = TASK_SHARING_ALONE;
    t->status.state = TASK_NEW;
    t->status.timestamp = p->now.wall;
    rc = fields_copy(&task_spec_type, &s->spec.task, &t->spec);
    if (rc == 0)
        rc = str_set(&t->service_name, s->spec.name);
    if (rc == 0)
        rc = str_set(&t->status.message, "created");
    for (size_t i = 0; i < s->spec.labels.count && rc == 0; i++)
        rc = str_map_set(&t->labels, s->spec.labels.items[i].key, s->spec.labels.items[i].value);
    if (rc == 0)
        rc = copy_ports(s, t);
    if (rc == 0)
        rc = stamp_iteration(s, t);
    if (rc < 0) {
        p->err = rc;
        return NULL;
    }
    allow_give(p, s, t);
    return t;
}

/* --- Restarting tasks that have ended */

static void restart_slot(struct plan *p, const struct service *s, struct slot *slot)
{
    const struct task *dead = plan_get_task(p, &slot->live);
    struct restart r = restart_decide(p, s, dead);

    if (!r.allowed)
        return; /* the ended task stays the slot's task, so the slot is not filled again */
    if (dead->status.state == TASK_REJECTED && !plan_is_due(p, r.at))
        /* A rejected task failed while it was being prepared. Its successor would be prepared at
         * once, so the successor is not even created before the restart delay is over. */
        return;
    if (!plan_step(p))
        return;
    if (task_state_is_terminal(dead->status.state) || !id_is_none(&slot->older))
        replace_retry(p, s, slot, r);
    else
        replace_begin(p, s, slot, REPLACE_LOST);
}

void service_restart_dead(struct plan *p, const struct service *s, struct slots *slots)
{
    for (size_t i = 0; i < slots->count; i++)
        if (slots->items[i].live_is_dead)
            restart_slot(p, s, &slots->items[i]);
}

/* --- Replicated: as many slots as asked for */

size_t slots_count_live(const struct slots *slots)
{
    size_t count = 0;

    for (size_t i = 0; i < slots->count; i++)
        count += !id_is_none(&slots->items[i].live);
    return count;
}

void service_open_slots(struct plan *p, const struct service *s, const struct slots *slots,
                        uint64_t last, uint64_t count)
{
    const struct other_slots *others = other_slots_of(p);
    size_t i = 0;

    for (uint64_t slot = 1; slot <= last && count > 0 && p->err == 0; slot++) {
        if (slot < others->fact_count && others->facts[slot].has_live)
            continue;
        while (i < slots->count && slots->items[i].number < slot)
            i++;
        if (i < slots->count && slots->items[i].number == slot &&
            !id_is_none(&slots->items[i].live))
            continue;
        if (!plan_step(p))
            return;
        owed_ports_begin(
            p, s, service_new_task(p, s, &(struct slot){ .number = slot }, TASK_READY, 0, 0));
        count--;
    }
}

static void reconcile_replicated(struct plan *p, const struct service *s, struct slots *slots)
{
    uint64_t wanted = service_replicas(&s->spec);
    size_t live = slots_count_live(slots) + other_slots_of(p)->live, surplus = 0;

    while (live - surplus > wanted && plan_step(p))
        surplus++;
    if (surplus > 0)
        scale_down(p, s, slots, surplus);
    service_restart_dead(p, s, slots);
    if (live < wanted)
        service_open_slots(p, s, slots, UINT64_MAX, wanted - live);
}

/* --- Global: a slot on every node that suits */

static int compare_with_slot(const void *node, const void *slot)
{
    return id_cmp(node, &((const struct slot *)slot)->node_id);
}

static struct slot *slot_on(struct slots *slots, const struct id *node)
{
    return slots->count == 0 ? NULL
                             : bsearch(node, slots->items, slots->count, sizeof(*slots->items),
                                       compare_with_slot);
}

bool service_suits_node(const struct service *s, const struct node *n)
{
    const struct placement *placement = s->spec.task.placement;

    return !node_is_drained(n) &&
           (placement == NULL || constraints_hold(&placement->constraints, n));
}

static void close_slot(struct plan *p, const struct service *s, struct slot *slot,
                       enum task_state desired)
{
    const struct task *t = plan_get_task(p, &slot->live);

    if (t == NULL || (desired == TASK_SHUTDOWN && (slot->is_done || jobs_may_finish(p, s, t))) ||
        !plan_step(p))
        return;
    task_shut(p, &slot->live, desired);
    task_shut(p, &slot->older, desired);
    slot->older = (struct id){ "" };
}

/* Whether a drain has to leave the global task running for now. It may be a member, collect the logs of
 * the node's other tasks, or be their proxy. It does not wait for a task whose volume it would keep from moving. */
static bool outlasts_others(struct plan *p, const struct service *s, const struct task *own,
                            const struct node *n)
{
    const struct placement *placement = s->spec.task.placement;
    struct store_iter it;
    bool has_others = false;

    if (own == NULL || task_is_dead(p, own) || service_is_job(&s->spec) ||
        n->description.is_departing ||
        (placement != NULL && !constraints_hold(&placement->constraints, n)))
        return false;
    if (task_reboots_in_place(p, own) ||
        members_allow_stop(p, own, &(struct errmsg){}) != STOP_ALLOWED)
        return true;
    for (const struct task *t = store_first_of_node(p->store, &n->id, &it); t != NULL;
         t = store_next_task(&it)) {
        if (t->slot == 0 || !task_holds_resources(t))
            continue;
        for (size_t i = 0; i < t->volumes.count; i++)
            if (task_mounts(p, own, t->volumes.items[i].name))
                return false;
        has_others = true;
    }
    return has_others;
}

/* Gives the node a task. If it had one that a halted update has not reached, it gets that spec again. */
static void open_global_slot(struct plan *p, const struct service *s, const struct node *n)
{
    const struct task *last = NULL;
    struct store_iter it;
    struct service next;

    for (const struct task *t = update_is_halted(s) ? store_first_of_node(p->store, &n->id, &it)
                                                    : NULL;
         t != NULL; t = store_next_task(&it))
        if (id_equal(&t->service_id, &s->id) &&
            (last == NULL || t->spec_version > last->spec_version))
            last = t;
    next = service_for_repair(s, last);
    (void)service_new_task(p, &next, &(struct slot){ .node_id = n->id }, TASK_READY, 0,
                           0); /* p->err says if it failed */
}

static void reconcile_global_node(struct plan *p, const struct service *s, struct slots *slots,
                                  const struct node *n)
{
    struct slot *at = slot_on(slots, &n->id);

    if (!service_suits_node(s, n)) {
        if (at != NULL && outlasts_others(p, s, plan_get_task(p, &at->live), n))
            plan_wake_at(p, p->now.wall + CHECK_AGAIN_NS);
        else if (at != NULL)
            close_slot(p, s, at, TASK_SHUTDOWN);
        return;
    }
    if (!node_takes_tasks(n))
        return; /* the node keeps the task that it has, but gets no new task */
    if (at != NULL && at->live_is_dead)
        restart_slot(p, s, at);
    else if ((at == NULL || id_is_none(&at->live)) && plan_step(p))
        open_global_slot(p, s, n);
}

static void reconcile_global(struct plan *p, const struct service *s, struct slots *slots)
{
    struct objects_view nodes = plan_all(p, OBJECT_NODE);

    for (size_t i = 0; i < nodes.count; i++)
        reconcile_global_node(p, s, slots, object_node(nodes.items[i]));
    for (size_t i = 0; i < slots->count; i++) {
        struct slot *at = &slots->items[i];

        if (plan_get_node(p, &at->node_id) == NULL)
            close_slot(p, s, at, TASK_REMOVE);
    }
}

/* --- What may start */

/* Returns whether an earlier task of the slot has yet to stop, on a node that can still stop it. */
static bool predecessor_runs(struct plan *p, const struct service *s,
                             const struct task *const *slot, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct task *t = plan_get_task(p, &slot[i]->id);

        if (t != NULL && !task_is_live(t) && t->status.state >= TASK_ASSIGNED &&
            !task_is_dead(p, t) && !replace_is_stranded(p, s, t) && !task_is_fenced(p, t))
            return true;
    }
    return false;
}

static void start_slot(struct plan *p, const struct service *s, const struct task **slot,
                       size_t count, bool must_be_known)
{
    for (size_t i = 0; i < count; i++) {
        const struct task *t = plan_get_task(p, &slot[i]->id);
        const struct task *rival;
        struct task *edited;

        if (t == NULL || t->desired_state != TASK_READY || predecessor_runs(p, s, slot, count) ||
            replace_awaits_loss(p, t) || lease_is_awaited(p, t))
            continue;
        rival = lease_find_rival(p, t, (struct tasks_view){ .items = slot, .count = count });
        if (rival != NULL &&
            !id_equal(&rival->service_id, &s->id)) /* its end does not wake this service */
            plan_wake_at(p, p->now.wall + CHECK_AGAIN_NS);
        if (rival != NULL || !plan_is_due(p, t->start_after))
            continue;
        if (must_be_known && (t->status.state < TASK_ASSIGNED || !task_is_known(p, t)))
            continue;
        edited = plan_step_with(p, t) ? plan_edit_task(p, &t->id) : NULL;
        if (edited != NULL) {
            edited->desired_state = wanted_state(s);
            edited->lease.is_held = false;
        }
    }
}

void service_start_prepared(struct plan *p, const struct service *s)
{
    struct tasks_view tasks = plan_tasks_in_focus(p, &s->id);
    bool has_held = false, must_be_known;

    for (size_t i = 0; i < tasks.count; i++)
        has_held = has_held || tasks.items[i]->desired_state == TASK_READY;
    if (!has_held)
        return;
    must_be_known =
        p->focus != NULL ? p->focus->others->delays_start : allow_delays_start(p->store, s);
    tasks = tasks_sort_by_slot(p, tasks);
    for (size_t i = 0, end; i < tasks.count; i = end) {
        end = slot_end(&tasks, i);
        start_slot(p, s, tasks.items + i, end - i, must_be_known);
    }
}

/* --- Allocation and scheduling of what is new */

static void block_tasks(struct plan *p, const struct id *service_id, const char *why)
{
    struct tasks_view tasks = plan_tasks_in_focus(p, service_id);

    for (size_t i = 0; i < tasks.count; i++) {
        struct task *t;

        if (tasks.items[i]->status.state != TASK_NEW)
            continue;
        t = plan_edit_task(p, &tasks.items[i]->id);
        if (t != NULL && str_set(&t->status.err, why) < 0)
            p->err = -ENOMEM;
    }
}

static bool waits_as_before(const struct plan *p, const struct id *task_id)
{
    const struct task *before = store_task(p->store, task_id);

    return before != NULL &&
           fields_equal(&task_status_type, &before->status, &plan_get_task(p, task_id)->status);
}

static void place_tasks(struct plan *p, struct allocator *a, struct schedule **s,
                        const struct id *service_id)
{
    struct tasks_view tasks = plan_tasks_in_focus(p, service_id);

    for (size_t i = 0; i < tasks.count && p->err == 0; i++) {
        const struct task *t = tasks.items[i];
        struct id id = t->id;
        size_t steps = p->steps;

        if (t->status.state > TASK_PENDING || !task_is_live(t) || !plan_step_with(p, t))
            continue;
        if (*s == NULL)
            *s = schedule_new(p);
        allocate_task(a, p, &id);
        if (*s != NULL && !share_defer(*s, p, plan_get_task(p, &id)))
            schedule_task(*s, p, &id);
        if (waits_as_before(p, &id))
            p->steps = steps; /* a task that still waits costs no step */
    }
}

/* Tasks made in this pass, before ports were allocated, get the ports now. */
static void refresh_ports(struct plan *p, const struct id *service_id)
{
    const struct service *s = plan_get_service(p, service_id);
    struct tasks_view tasks = plan_tasks_in_focus(p, service_id);

    for (size_t i = 0; i < tasks.count; i++) {
        struct task *t;

        if (tasks.items[i]->status.state != TASK_NEW ||
            (tasks.items[i]->spec_version != s->spec_version && update_is_halted(s)) ||
            tasks.items[i]->ports.count == s->endpoint.ports.count)
            continue;
        t = plan_edit_task(p, &tasks.items[i]->id);
        if (t == NULL)
            return;
        for (size_t j = 0; j < t->ports.count; j++)
            fields_deinit(&port_type, &t->ports.items[j]);
        t->ports.count = 0;
        if (copy_ports(s, t) < 0)
            p->err = -ENOMEM;
    }
}

static void remove_all(struct plan *p, const struct id *service_id)
{
    struct tasks_view tasks = plan_tasks_in_focus(p, service_id);

    for (size_t i = 0; i < tasks.count; i++)
        if (task_target(tasks.items[i]) < TASK_REMOVE && plan_step(p))
            task_shut(p, &tasks.items[i]->id, TASK_REMOVE);
}

static void reconcile_slots(struct plan *p, const struct service *s, struct slots *slots)
{
    if (service_is_global(&s->spec)) {
        reconcile_global(p, s, slots);
        return;
    }
    if (s->spec.mode.replicated_job != NULL)
        jobs_reconcile(p, s, slots);
    else
        reconcile_replicated(p, s, slots);
    migrate_tasks(p, s, slots);
}

static struct slots reconcile_tasks(struct plan *p, const struct service *s)
{
    struct slots slots;

    if (s->canary != NULL)
        canary_finish(p, s);
    jobs_retire(p, s);
    slots = slots_in_focus(p, s);
    if (s->skips_run)
        return slots;
    replace_advance(p, s, &slots);
    if (!periodic_is_waiting(p, s))
        reconcile_slots(p, s, &slots);
    if (!service_is_job(&s->spec) && !p->is_unfinished)
        update_reconcile(p, &s->id, &slots);
    return slots;
}

/* A slot has at most two tasks that are meant to run: see replace.c. Only the slots that have got a
 * task in this pass are checked, so what an older release has stored does not count. */
static void check_invariants(struct plan *p, const struct id *service_id)
{
    struct tasks_view tasks;

    if (!DCHECK_IS_ON || p->err != 0 || p->changed[OBJECT_TASK].count == 0)
        return;
    tasks = tasks_sort_by_slot(p, plan_tasks_in_focus(p, service_id));
    for (size_t i = 0; i < tasks.count;) {
        size_t live = 0, created = 0;

        for (size_t end = slot_end(&tasks, i); i < end; i++) {
            live += task_is_live(tasks.items[i]);
            created += task_is_live(tasks.items[i]) && tasks.items[i]->version.index == 0;
        }
        CHECK(IMPLIES(created > 0, live <= 2));
    }
}

/* Ends a partial pass. The slots outside its focus learn of a new state of the update only in the next pass. */
static void end_focus(struct plan *p, struct schedule *schedule, const struct service *s)
{
    const struct service *before = store_service(p->store, &s->id);

    if (schedule != NULL)
        schedule_forget_service(schedule);
    if (s->spec_version != before->spec_version ||
        update_is_running(s) != update_is_running(before))
        p->is_unfinished = true;
}

/* Adding `survive` to a stack replaces no task, and yet its tasks must be shown from then on. */
static void follow_view_labels(struct plan *p, const struct service *s)
{
    const struct tasks_view tasks = plan_tasks_in_focus(p, &s->id);

    for (size_t i = 0; i < tasks.count; i++) {
        const struct id id = tasks.items[i]->id;
        struct task *edited;

        if (task_state_is_terminal(tasks.items[i]->status.state) ||
            !view_labels_differ(&s->spec.labels, &tasks.items[i]->labels))
            continue;
        edited = plan_edit_task(p, &id);
        if (edited != NULL && view_labels_follow(&s->spec.labels, &edited->labels) < 0)
            p->err = -ENOMEM;
    }
}

static void give_leases(struct plan *p, const struct id *service_id)
{
    const struct tasks_view tasks = plan_tasks_in_focus(p, service_id);

    for (size_t i = 0; i < tasks.count; i++)
        lease_reconcile(p, tasks.items[i]);
}

void service_reconcile(struct plan *p, struct allocator *a, struct schedule **schedule,
                       const struct id *service_id)
{
    const struct service *s = plan_get_service(p, service_id);
    struct errmsg why = { "" };
    struct slots slots = { 0 };
    bool allocated;

    /* Remove the job of an expired one-off command before reconciling its tasks. Otherwise its
     * stopped task could be replaced, and the command would run again. */
    if (service_is_one_off(s)) {
        one_off_expire(p, s);
        s = plan_get_service(p, service_id);
    }
    if (s == NULL || s->pending_delete) {
        remove_all(p, service_id);
        tasks_leave(p, service_id);
        history_trim(p, service_id);
        return;
    }
    allocated = allocate_service(a, p, service_id, &why);
    /* New ports may make any task dirty. */
    if (s != plan_get_service(p, service_id))
        plan_set_focus(p, NULL);
    s = plan_get_service(p, service_id);
    if (canary_is_active(s))
        canary_reconcile(p, s);
    else
        slots = reconcile_tasks(p, s);
    s = plan_get_service(p, service_id);
    allow_reconcile(p, s);
    follow_view_labels(p, s);
    tasks_leave(p, service_id);
    service_start_prepared(p, s);
    refresh_ports(p, service_id);
    if (allocated)
        place_tasks(p, a, schedule, service_id);
    else
        block_tasks(p, service_id, why.text);
    replace_make_room(p, s, *schedule, &slots);
    replace_advance(p, s, &slots); /* new tasks have their nodes now */
    give_leases(p, service_id);
    check_invariants(p, service_id);
    if (p->focus != NULL)
        end_focus(p, *schedule, s);
    if (p->is_unfinished)
        return;
    /* A one-off command gets no outcome: its job is removed when it ends, and a write of the
     * outcome would race with that removal. */
    if (!service_is_one_off(s))
        outcome_record(p, service_id);
    history_trim(p, service_id);
    if (!service_is_one_off(s) && !id_is_none(&s->checks))
        canary_check_expire(p, s);
}
