/* Measures the progress of a rolling update from the tasks in the store. update.c has the terms. */
#include "node/manager/orchestrator/update.h"

#include <errno.h>
#include <stdlib.h>

#include "node/manager/orchestrator/replace.h"
#include "node/manager/orchestrator/revisions.h"
#include "node/manager/orchestrator/slot_facts.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/scheduler/reason.h"

/* --- Slots */

/* Returns whether the slot can be updated now. A global service's slot is tied to its node, and
 * must wait until that node takes tasks. A replicated service's slot can move to another node. */
static bool is_available(struct plan *p, const struct service *s, const struct slot *slot)
{
    const struct node *n = plan_get_node(p, &slot->node_id);

    return !service_is_global(&s->spec) || (n != NULL && node_takes_tasks(n) && node_is_fit(n));
}

bool update_slot_is_dirty(struct plan *p, const struct service *s, const struct slot *slot)
{
    const struct task *t = plan_get_task(p, &slot->live);

    return t != NULL && is_available(p, s, slot) &&
           update_is_dirty(s, t, plan_get_node(p, &t->node_id));
}

/* --- Progress */

/* The start of an update: the revision of the service that it introduced, and its time. */
struct update_start {
    uint64_t revision;
    wall_ns at; /* 0: no update */
};

static struct update_start last_start(const struct service *s)
{
    return (struct update_start){ s->spec_version,
                                  s->update_status == NULL ? 0 : s->update_status->started_at };
}

/* Returns the start of the earliest update in the current series of unfinished updates. That
 * earliest update may already have stopped all working tasks, so only the state before it shows how
 * the service used to run. */
static struct update_start first_start(const struct service *s)
{
    struct update_start o = last_start(s);

    for (size_t i = s->revisions.count; revision_present(s) != NULL && i-- > 1;) {
        const struct revision *r = &s->revisions.items[i - 1];

        if (r->outcome == OUTCOME_DONE || r->cause == REVISION_CREATE ||
            r->cause == REVISION_REVERT)
            break;
        o = (struct update_start){ r->number, r->made_at };
    }
    return o;
}

/* Returns whether `t` is one of the old tasks that the update `o` started with. Such a task is from
 * an earlier revision, has a node, and had not ended by the time o.at. */
static bool was_there_at(struct plan *p, struct update_start o, const struct task *t)
{
    const struct task *stored;

    if (o.at == 0 || t->spec_version >= o.revision || t->status.state < TASK_ASSIGNED)
        return false;
    if (!task_state_is_terminal(t->status.state))
        return !task_is_dead(p, t);
    /* Check whether the task ended after the update began. Use the managers' timestamp,
     * `updated_at`. The timestamp in the task's status comes from the node's clock, which may be
     * wrong. */
    stored = plan_stored_task(p, t);
    return stored != NULL &&
           (!task_state_is_terminal(stored->status.state) || stored->updated_at >= o.at);
}

bool update_began_with(struct plan *p, const struct service *s, const struct task *t)
{
    return s->update_status != NULL &&
           (was_there_at(p, last_start(s), t) || was_there_at(p, first_start(s), t));
}

/* Returns the outdated task that began to run first, or NULL. A task counts only if it had a node
 * and had not ended when the update started. */
static const struct task *longest_running(struct plan *p, const struct service *s,
                                          struct update_start start, struct tasks_view tasks)
{
    const struct task *found = NULL;

    for (size_t i = 0; i < tasks.count; i++) {
        const struct task *t = tasks.items[i];

        if ((t->status.state == TASK_RUNNING || t->status.state == TASK_SHUTDOWN ||
             t->status.timestamp >= start.at) &&
            t->running_since != 0 && (found == NULL || t->running_since < found->running_since) &&
            was_there_at(p, start, t) && update_is_dirty(s, t, plan_get_node(p, &t->node_id)))
            found = t;
    }
    return found;
}

/* Returns how long the old tasks are known to keep running, up to the monitor time; 0 if unknown.
 * An early exit with status 0 is a failure for a server, but normal for a one-shot task. The spec
 * does not say which kind a service is, and an old task that is running does not prove a server
 * either. So a new task is expected to run only as long as an old task has run. */
static int64_t run_shown(struct plan *p, const struct service *s, struct update_start start)
{
    struct tasks_view tasks;
    const struct task *old;
    int64_t shown;

    if (start.at == 0)
        return 0;
    tasks = plan_tasks_of_service(p, &s->id);
    old = longest_running(p, s, start, tasks);
    if (old == NULL)
        return 0;
    shown = start.at - old->running_since;
    if (shown >= update_monitor(s))
        return update_monitor(s);
    /* If a task of the same old spec has completed, then exiting is normal for this service. */
    for (size_t i = 0; i < tasks.count; i++)
        if (tasks.items[i]->spec_version == old->spec_version &&
            tasks.items[i]->status.state == TASK_COMPLETE)
            return 0;
    return MAX(shown, 0);
}

/* Returns how long a new task must run before an exit with status 0 is not a failure. The time is 0
 * for periodic tasks, which exit by design. It is also 0 in an automatic rollback, which leaves no
 * previous spec: the tasks that such a rollback replaces are faulty, so their run time shows
 * nothing. */
int64_t update_run_expected(struct plan *p, const struct service *s)
{
    const struct update_start first = first_start(s), last = last_start(s);
    int64_t shown;

    if (s->previous_spec == NULL ||
        (restart_is_interval(s) && s->spec.task.restart->condition == RESTART_ANY))
        return 0;
    shown = run_shown(p, s, first);
    return shown > 0 || first.revision == last.revision ? shown : run_shown(p, s, last);
}

/* A new task counts against the update if it fails within the monitor time, or if it exits with
 * status 0 sooner than expected. */
static bool has_failed(const struct task *t, int64_t monitor, int64_t run_expected)
{
    if (task_has_failed(&t->status))
        return task_run_time(t) <= monitor;
    return task_completed_within(t, run_expected);
}

/* What all tasks of a slot, including those that have ended, show about the update. */
struct record {
    wall_ns failed_at; /* of the first new task that has failed */
    bool has_failed;
    bool has_succeeded; /* a new task has exited with 0, as it should */
    bool had_node;      /* an old task occupied a node when the update began */
    bool ever_had_node; /* an old task was assigned to a node at any time */
    bool takes_part;    /* it is being replaced; a restart of one replica ignores the other slots */
};

static int compare_with_slot(const void *task, const void *slot)
{
    const struct task *t = task;
    const struct slot *at = slot;

    if (t->slot != at->number)
        return t->slot < at->number ? -1 : 1;
    return t->slot != 0 ? 0 : id_cmp(&t->node_id, &at->node_id);
}

/* Returns one record for each slot, allocated in the plan's arena, or NULL if memory runs out. */
static struct record *read_records(struct plan *p, const struct service *s,
                                   const struct slots *slots)
{
    struct record *all = arena_alloc(&p->arena, slots->count + 1, sizeof(*all));
    struct tasks_view tasks = plan_tasks_in_focus(p, &s->id);
    wall_ns started = s->update_status == NULL ? 0 : s->update_status->started_at;
    int64_t run_expected = tasks_have_completed(tasks) ? update_run_expected(p, s) : 0;

    if (all == NULL) {
        p->err = -ENOMEM;
        return NULL;
    }
    for (size_t i = 0; i < tasks.count && slots->count > 0; i++) {
        const struct task *t = tasks.items[i];
        const struct slot *slot =
            bsearch(t, slots->items, slots->count, sizeof(*slot), compare_with_slot);
        struct record *r;

        if (slot == NULL)
            continue;
        r = &all[slot - slots->items];
        r->takes_part |=
            (t->is_restart_wanted && (task_is_live(t) || update_began_with(p, s, t))) ||
            (t->succession.cause == REPLACE_UPDATE &&
             (task_is_live(t) || t->spec_version == s->spec_version));
        if (t->spec_version != s->spec_version) {
            r->had_node = r->had_node || update_began_with(p, s, t);
            r->ever_had_node = r->ever_had_node || !id_is_none(&t->node_id);
        } else if (t->created_at >= started && has_failed(t, update_monitor(s), run_expected)) {
            r->failed_at =
                r->has_failed ? MIN(r->failed_at, t->status.timestamp) : t->status.timestamp;
            r->has_failed = true;
        } else if (t->status.state == TASK_COMPLETE) {
            r->has_succeeded = true;
        }
    }
    return all;
}

/* Returns whether a ready task proves that some node meets the new spec's placement and
 * resources. Without that proof, the new spec may fit no node, and a slot may be pending only
 * because an earlier attempt at this update has stopped its task. If such slots released their
 * permits, the update would stop the tasks of the other slots too. */
static bool is_known_to_fit(struct plan *p, const struct service *s)
{
    const struct task_spec wanted = { .placement = s->spec.task.placement,
                                      .resources = s->spec.task.resources };
    struct tasks_view tasks = plan_tasks_of_service(p, &s->id);

    for (size_t i = 0; i < tasks.count; i++) {
        const struct task *t = tasks.items[i];
        const struct task_spec has = { .placement = t->spec.placement,
                                       .resources = t->spec.resources };
        const struct node *n = plan_get_node(p, &t->node_id);

        if (n != NULL && task_is_live(t) && task_is_ready(t) &&
            fields_equal(&task_spec_type, &has, &wanted))
            return true;
    }
    return false;
}

static void note_stalled(struct plan *p, const struct service *s, const struct task *t,
                         struct update_stalled *out)
{
    wall_ns since = t->succession.since != 0 ? t->succession.since : t->created_at;

    if (t->status.state == TASK_PENDING)
        out->unplaced += !str_is_empty(t->status.err) && !schedule_is_waiting(t);
    else if (t->status.state >= TASK_ASSIGNED && task_is_unready(t) && update_deadline(s) != 0)
        out->overdue += plan_is_due(p, update_later(since, update_deadline(s)));
}

/* Keeps a slot busy until the update's delay, counted from `from`, has passed. */
static void note_delay(struct plan *p, const struct service *s, wall_ns from,
                       struct update_progress *out)
{
    wall_ns until = update_later(from, update_delay(s));

    if (update_config_of(s)->delay == 0)
        return;
    out->busy += !plan_is_due(p, until);
    out->resumes_at = MAX(out->resumes_at, until);
}

static wall_ns earlier(wall_ns a, wall_ns b)
{
    return a == 0 || b == 0 ? MAX(a, b) : MIN(a, b);
}

/* Adds one slot to the counts in `out` and `stalled`. */
static void measure_slot(struct plan *p, const struct service *s, const struct slot *slot,
                         const struct record *r, struct update_progress *out,
                         struct update_stalled *stalled)
{
    const struct task *t = plan_get_task(p, &slot->live);

    if (!r->takes_part && revision_restarts_one_replica(s) && !update_slot_is_dirty(p, s, slot)) {
        out->total += t != NULL;
        return;
    }
    out->failed += r->has_failed;
    if (t == NULL || !is_available(p, s, slot))
        return;
    out->total++;
    if (update_slot_is_dirty(p, s, slot)) {
        out->dirty++;
        out->serving += task_is_ready(t);
        return;
    }
    if (task_is_ready(t)) /* one that the update leaves alone needs no proof */
        out->proven_at =
            earlier(out->proven_at,
                    update_later(t->running_since,
                                 t->spec_version == s->spec_version ? update_monitor(s) : 0));
    if (t->spec_version != s->spec_version) {
        /* This update need not replace the task, but the previous update may have just started it.
         * The slot then counts as busy until that earlier replacement is over, or too many tasks
         * could be down at once. */
        const struct task *old = plan_get_task(p, &slot->older);

        out->busy += (task_is_unready(t) && t->status.state >= TASK_ASSIGNED) ||
                     (old != NULL && update_is_dirty(s, old, plan_get_node(p, &old->node_id)));
        return;
    }
    stalled->never_placed += !r->had_node && !r->ever_had_node;
    stalled->displaced += !r->had_node && r->ever_had_node;
    /* The failure has been counted. Release the permit after the delay, or a task that keeps crashing
     * would block an update that tolerates failures. */
    if (r->has_failed && (t->restart_count > 0 || slot->live_is_dead)) {
        note_delay(p, s, r->failed_at, out);
        return;
    }
    /* One successful run proves a periodic task. Its next run may be hours away. */
    if (r->has_succeeded && restart_is_interval(s) && id_is_none(&slot->older))
        return;
    /* The new task is still starting, or the old task is still being replaced. */
    if (task_is_unready(t) || !id_is_none(&slot->older)) {
        out->busy++;
        out->settles_at = MAX(out->settles_at, replace_state(p, s, slot).proven_at);
        if (!r->has_failed)
            note_stalled(p, s, t, stalled);
        return;
    }
    if (t->status.state != TASK_RUNNING)
        return;
    out->unrouted += !task_serves(p, t);
    /* With start-first, the old task is kept for the monitor time, and the delay begins
     * afterwards. */
    note_delay(p, s, t->running_since + (t->sharing == TASK_SHARING_BESIDE ? update_monitor(s) : 0),
               out);
    out->settles_at = MAX(out->settles_at, t->running_since + update_monitor(s));
}

bool update_is_within_ratio(const struct service *s, size_t failed, size_t total)
{
    return failed == 0 ||
           (double)failed <= update_config_of(s)->max_failure_ratio * (double)MAX(total, 1u);
}

struct update_counts update_count(struct plan *p, const struct service *s,
                                  const struct slots *slots)
{
    const struct record *records = read_records(p, s, slots);
    struct update_counts sum = other_slots_of(p)->update;

    for (size_t i = 0; records != NULL && i < slots->count; i++)
        measure_slot(p, s, &slots->items[i], &records[i], &sum.progress, &sum.stalled);
    return sum;
}

void update_counts_add(struct update_counts *sum, const struct update_counts *more)
{
    sum->progress.dirty += more->progress.dirty;
    sum->progress.busy += more->progress.busy;
    sum->progress.unrouted += more->progress.unrouted;
    sum->progress.failed += more->progress.failed;
    sum->progress.total += more->progress.total;
    sum->progress.serving += more->progress.serving;
    sum->progress.proven_at = earlier(sum->progress.proven_at, more->progress.proven_at);
    sum->progress.settles_at = MAX(sum->progress.settles_at, more->progress.settles_at);
    sum->progress.resumes_at = MAX(sum->progress.resumes_at, more->progress.resumes_at);
    sum->stalled.unplaced += more->stalled.unplaced;
    sum->stalled.never_placed += more->stalled.never_placed;
    sum->stalled.displaced += more->stalled.displaced;
    sum->stalled.overdue += more->stalled.overdue;
}

struct update_progress update_measure(struct plan *p, const struct service *s,
                                      const struct slots *slots)
{
    const struct update_counts counts = update_count(p, s, slots);
    const struct update_stalled stalled = counts.stalled;
    struct update_progress out = counts.progress;

    /* A service with more replicas than fit into the cluster always has slots without a node. Those
     * slots release their permits, or the service could never be updated. But if no slot at all
     * finds a node, the new spec may be the cause, so the slots stay busy until the progress
     * deadline. */
    if (stalled.unplaced > 0 && stalled.unplaced < out.total)
        out.busy -=
            MIN(stalled.unplaced,
                stalled.never_placed +
                    (stalled.displaced > 0 && is_known_to_fit(p, s) ? stalled.displaced : 0));
    /* Overdue tasks count as failed, and release their permits, if the failure ratio tolerates them.
     * Otherwise they stay busy, and the progress deadline fails the update. */
    if (update_is_within_ratio(s, out.failed + stalled.overdue, out.total)) {
        out.failed += stalled.overdue;
        out.busy -= stalled.overdue;
    }
    return out;
}
