/* Judges a change of a service by the state of its update, its tasks and its later revisions. */
#include "node/manager/orchestrator/outcome.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "node/manager/orchestrator/allow.h"
#include "node/manager/orchestrator/canary.h"
#include "node/manager/orchestrator/periodic.h"
#include "node/manager/orchestrator/prepull.h"
#include "node/manager/orchestrator/replace.h"
#include "node/manager/orchestrator/revisions.h"
#include "node/manager/orchestrator/slot_facts.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/work.h"

/* This many failures of one slot in a row are a crash loop. They take 15 s with the default
 * restart delay. */
#define CRASHES_MAX 3

static void conclude(struct change_outcome *v, enum outcome_state state, const char *format, ...)
    PRINTF_LIKE(3, 4);

static void conclude(struct change_outcome *v, enum outcome_state state, const char *format, ...)
{
    va_list args;

    v->state = state;
    v->may_recover = false;
    va_start(args, format);
    (void)vsnprintf(v->reason, sizeof(v->reason), format, args);
    va_end(args);
    revision_mend_text(v->reason);
}

struct errmsg outcome_error_of(const struct task *t)
{
    const char *words = str_or_empty(t->status.last_words);
    struct errmsg text;

    if (t->status.state == TASK_COMPLETE)
        errmsg_set(&text, 0, "the task exited with status 0 instead of continuing to run");
    else
        errmsg_set(&text, 0, "%s%s%s",
                   str_or(t->status.err, enum_text(&task_state_names, (int)t->status.state)),
                   words[0] == '\0' ? "" : "; ", words);
    return text;
}

void outcome_blame(struct plan *p, const struct service *s, const char *cause,
                   struct change_outcome *out)
{
    struct tasks_view tasks = plan_tasks_of_service(p, &s->id);
    int64_t run_expected = update_run_expected(p, s);
    const struct task *last = NULL;

    for (size_t i = 0; i < tasks.count; i++) {
        const struct task *t = tasks.items[i];

        if (t->spec_version == s->spec_version &&
            (!str_is_empty(t->status.err) || task_completed_within(t, run_expected)) &&
            (last == NULL || t->status.timestamp > last->status.timestamp))
            last = t;
    }
    if (last == NULL)
        conclude(out, out->state, "%s", str_or_empty(cause));
    else
        conclude(out, out->state, "%s: %s", str_or_empty(cause), outcome_error_of(last).text);
}

/* --- The tasks */

struct census {
    const struct service *s;
    wall_ns since;         /* when the change began */
    wall_ns progressed_at; /* when the change last made progress */
    int64_t run_expected;  /* update_run_expected() */
    uint64_t wanted, live, done;
    uint64_t settled;   /* done, and have run for the monitor time; or have ended as they should */
    bool skips_monitor; /* tasks need no monitor time, unless they were restarted */
    uint64_t working;   /* tasks of a job that run, and tasks whose node has yet to report */
    const struct task *given_up, *crashed, *waiting; /* an example of each; NULL: none */
};

static bool is_current(struct plan *p, const struct service *s, const struct task *t)
{
    if (service_is_job(&s->spec))
        return t->job_iteration != NULL && t->job_iteration->index == service_iteration(s);
    return !update_is_dirty(s, t, plan_get_node(p, &t->node_id));
}

/* Returns the slot's last failed task if the slot is in a crash loop, and otherwise NULL.
 * Failures from before the change count if those tasks had the same spec. But at least one
 * failure must be newer than the change, because the cause may be gone. */
static const struct task *last_crash(struct plan *p, const struct census *c, struct tasks_view slot,
                                     const struct task *live)
{
    const struct task *last = NULL;
    /* `brief` counts quick exits with status 0 in a row. `restart_count` misses those, because a
     * success resets it. */
    size_t count = 0, brief = 0;

    for (size_t i = 0; i < slot.count; i++) {
        const struct task *t = slot.items[i];

        if (task_state_is_terminal(t->status.state) && !task_was_interrupted(&t->status) &&
            is_current(p, c->s, t)) {
            last = t;
            count++;
            brief = task_completed_within(t, update_monitor(c->s)) ? brief + 1 : 0;
        }
    }
    if (live->restart_count + task_state_is_terminal(live->status.state) < CRASHES_MAX &&
        (brief < CRASHES_MAX || restart_is_interval(c->s)))
        return NULL;
    return count >= CRASHES_MAX && last->status.timestamp >= c->since ? last : NULL;
}

/* Returns whether a health or readiness check makes the monitor time unnecessary. A monitor time
 * that the user has set explicitly is never skipped. */
static bool check_stands_for_monitor(const struct service_spec *spec)
{
    const struct task_container *c = spec->task.container;

    if (c == NULL || (spec->update != NULL && spec->update->monitor != NULL))
        return false;
    return !str_is_empty(str_map_get(&c->labels, LABEL_READINESS_CMD)) ||
           (c->health != NULL && c->health->test.count > 1 &&
            strcmp(str_or_empty(c->health->test.items[0]), "NONE") != 0);
}

static bool only_scaled_since_done(const struct service *s)
{
    for (size_t i = s->revisions.count; i-- > 1 && s->revisions.items[i].cause == REVISION_SCALE;)
        if (s->revisions.items[i - 1].outcome == OUTCOME_DONE)
            return true;
    return false;
}

/* Returns whether a task of the current spec has run for the monitor time. The outcome "done" of
 * an earlier revision does not prove that, since a service without replicas is done at once. */
static bool has_proven_task(struct plan *p, const struct service *s, struct tasks_view tasks)
{
    for (size_t i = 0; i < tasks.count; i++) {
        wall_ns at = replace_proven_at(p, s, tasks.items[i]);

        if (at != 0 && at <= p->now.wall && is_current(p, s, tasks.items[i]))
            return true;
    }
    return false;
}

/* Returns whether new tasks count as working without the monitor time. That time only serves to
 * show that a spec works. A check may show that instead, and after mere scaling the older tasks
 * have shown it. */
static bool skips_monitor(struct plan *p, const struct service *s, struct tasks_view tasks)
{
    const struct revision *now = revision_present(s);

    if (now == NULL)
        return false;
    if (now->cause == REVISION_CREATE)
        return check_stands_for_monitor(&s->spec);
    return only_scaled_since_done(s) &&
           (check_stands_for_monitor(&s->spec) || other_slots_of(p)->outcome.has_proven_task ||
            has_proven_task(p, s, tasks));
}

/* Counts a ready task of a service that is not a job. True if it needs no further monitoring. */
static bool has_settled(struct plan *p, struct census *c, const struct task *t)
{
    wall_ns at = replace_proven_at(p, c->s, t);

    c->done++;
    if (t->restart_count == 0 && at != 0)
        c->progressed_at = MAX(c->progressed_at, MIN(at, p->now.wall));
    return at != 0 && ((c->skips_monitor && t->restart_count == 0) || plan_is_due(p, at));
}

static bool has_succeeded(const struct census *c, const struct task *t)
{
    return t->status.state == TASK_COMPLETE && !task_completed_within(t, c->run_expected);
}

/* The slot's last run has succeeded, and the next one waits for its time. */
static bool is_between_runs(struct plan *p, const struct census *c, struct tasks_view slot,
                            const struct task *live)
{
    if (live->desired_state != TASK_READY || !restart_is_interval(c->s))
        return false;
    for (size_t i = slot.count; i-- > 0;) {
        const struct task *t = slot.items[i];

        if (task_state_is_terminal(t->status.state) && !task_was_interrupted(&t->status))
            return has_succeeded(c, t) && is_current(p, c->s, t);
    }
    return false;
}

static void count_slot(struct plan *p, struct census *c, const struct slot *slot,
                       struct tasks_view tasks)
{
    const struct task *t = plan_get_task(p, &slot->live), *crashed;
    const struct task *old = plan_get_task(p, &slot->older);
    const struct node *node = plan_get_node(p, &t->node_id);
    bool is_replaced = old == NULL || is_current(p, c->s, old);
    bool is_job = service_is_job(&c->s->spec), has_ended;

    c->live++;
    if (!is_current(p, c->s, t))
        return;
    has_ended = slot->live_is_dead && !restart_decide(p, c->s, t).allowed;
    if (slot->is_done || (has_ended && has_succeeded(c, t)) || is_between_runs(p, c, tasks, t)) {
        c->done++;
        c->settled += is_replaced;
        c->progressed_at = MAX(c->progressed_at, t->status.timestamp);
        return;
    }
    if (!slot->live_is_dead && node_is_unconfirmed(node) && node_is_fit(node)) {
        /* Do not judge the task until its node reports, or is found to be down or faulty. */
        c->working++;
        return;
    }
    if (!is_job && !slot->live_is_dead && task_is_ready(t) && !node_is_unconfirmed(node) &&
        has_settled(p, c, t)) {
        c->settled += is_replaced;
        return;
    }
    c->working += is_job && !slot->live_is_dead && t->status.state == TASK_RUNNING;
    crashed = last_crash(p, c, tasks, t);
    if (has_ended)
        c->given_up = t;
    else if (crashed != NULL)
        c->crashed = crashed;
    else if (c->waiting == NULL || !str_is_empty(t->status.err))
        c->waiting = t;
}

/* A global service does not wait for nodes that are away. */
static bool is_wanted_on(const struct service *s, const struct node *n)
{
    return n != NULL && node_takes_tasks(n) && node_is_fit(n) && service_suits_node(s, n);
}

static uint64_t count_wanted(struct plan *p, const struct service *s)
{
    const struct replicated_job *job = s->spec.mode.replicated_job;
    struct objects_view nodes;
    uint64_t count = 0;

    if (job != NULL)
        return job->total_completions != NULL ? *job->total_completions
               : job->max_concurrent != NULL  ? *job->max_concurrent
                                              : 1;
    if (!service_is_global(&s->spec))
        return service_replicas(&s->spec);
    nodes = plan_all(p, OBJECT_NODE);
    for (size_t i = 0; i < nodes.count; i++)
        count += is_wanted_on(s, object_node(nodes.items[i]));
    return count;
}

static void count_slots(struct plan *p, struct census *c, struct tasks_view tasks)
{
    const struct service *s = c->s;
    const struct slots slots = slots_of_sorted(p, s, tasks);
    size_t next = 0;

    for (size_t i = 0, end; i < tasks.count && next < slots.count; i = end) {
        const struct slot *slot = &slots.items[next];
        const struct task *first = tasks.items[i];

        end = slot_end(&tasks, i);
        if (first->slot != slot->number ||
            (service_is_global(&s->spec) && !id_equal(&first->node_id, &slot->node_id)))
            continue; /* all its tasks are being removed */
        next++;
        if (!id_is_none(&slot->live) &&
            (!service_is_global(&s->spec) || is_wanted_on(s, plan_get_node(p, &slot->node_id))))
            count_slot(p, c, slot, (struct tasks_view){ tasks.items + i, end - i });
    }
}

struct outcome_counts outcome_count(struct plan *p, const struct service *s)
{
    const struct tasks_view tasks = tasks_sort_by_slot(p, plan_tasks_in_focus(p, &s->id));
    struct census monitored = { .s = s }, unmonitored = { .s = s, .skips_monitor = true };

    count_slots(p, &monitored, tasks);
    count_slots(p, &unmonitored, tasks);
    return (struct outcome_counts){ .done = monitored.done,
                                    .working = monitored.working,
                                    .settled = monitored.settled,
                                    .settled_unmonitored = unmonitored.settled,
                                    .has_proven_task = has_proven_task(p, s, tasks),
                                    .progressed_at = monitored.progressed_at };
}

void outcome_counts_add(struct outcome_counts *sum, const struct outcome_counts *more)
{
    sum->done += more->done;
    sum->working += more->working;
    sum->settled += more->settled;
    sum->settled_unmonitored += more->settled_unmonitored;
    sum->has_proven_task = sum->has_proven_task || more->has_proven_task;
    sum->progressed_at = MAX(sum->progressed_at, more->progressed_at);
}

/* In a partial pass, the census lacks the examples of failures in the other slots. */
static struct census take_census(struct plan *p, const struct service *s)
{
    const struct revision *now = revision_present(s);
    const struct other_slots *others = other_slots_of(p);
    const struct tasks_view tasks = tasks_sort_by_slot(p, plan_tasks_in_focus(p, &s->id));
    struct census c = { .s = s,
                        .since = now != NULL ? now->made_at : s->updated_at,
                        .live = others->live,
                        .done = others->outcome.done,
                        .working = others->outcome.working };

    c.run_expected = tasks_have_completed(tasks) ? update_run_expected(p, s) : 0;
    c.wanted = count_wanted(p, s);
    c.skips_monitor = skips_monitor(p, s, tasks);
    c.settled = c.skips_monitor ? others->outcome.settled_unmonitored : others->outcome.settled;
    c.progressed_at = MAX(c.since, s->update_status == NULL ? 0 : s->update_status->progressed_at);
    c.progressed_at = MAX(c.progressed_at, others->outcome.progressed_at);
    count_slots(p, &c, tasks);
    return c;
}

static bool is_overdue(struct plan *p, const struct census *c)
{
    wall_ns at =
        update_later(update_later(c->progressed_at, update_deadline(c->s)), update_pause(c->s));

    return update_deadline(c->s) != 0 && c->working == 0 && plan_is_due(p, at);
}

static const char *what_is_awaited(struct plan *p, const struct census *c,
                                   char text[PREPULL_TEXT_MAX])
{
    struct slots slots;
    struct prepull prepull;

    if (c->waiting != NULL) {
        (void)snprintf(text, PREPULL_TEXT_MAX, "%.*s", OUTCOME_REASON_LEN_MAX,
                       outcome_error_of(c->waiting).text);
        return text;
    }
    if (p->focus != NULL) /* a partial pass only asks whether the change is done */
        return "";
    slots = slots_of(p, c->s);
    prepull = prepull_read(p, c->s, &slots);
    if (prepull.awaited == NULL)
        return "the leader has not created or replaced the service's tasks";
    prepull_describe(p, c->s, prepull.awaited, text);
    return text;
}

static void evaluate_tasks(struct plan *p, const struct census *c, struct change_outcome *v)
{
    /* A global job that has run nowhere has not done its work. */
    bool lacks_nodes = c->wanted == 0 && c->s->spec.mode.global_job != NULL;
    char text[PREPULL_TEXT_MAX];

    if (c->settled == c->wanted && c->live == c->wanted && !lacks_nodes)
        v->state = OUTCOME_DONE;
    else if (c->given_up != NULL && !task_state_is_terminal(c->given_up->status.state))
        conclude(v, OUTCOME_FAILED, "a task has ended and is not restarted: its node was lost");
    else if (c->given_up != NULL)
        conclude(v, OUTCOME_FAILED, "a task has ended and is not restarted: %s",
                 outcome_error_of(c->given_up).text);
    else if (c->crashed != NULL)
        conclude(v, OUTCOME_FAILED, "a task has failed %d times in a row: %s", CRASHES_MAX,
                 outcome_error_of(c->crashed).text);
    else if (is_overdue(p, c))
        conclude(v, OUTCOME_FAILED, "no progress within the deadline: %s",
                 lacks_nodes ? "no node is suitable for the job" : what_is_awaited(p, c, text));
    else
        conclude(v, OUTCOME_IN_PROGRESS, "%" PRIu64 " of %" PRIu64 " tasks %s", c->settled,
                 c->wanted,
                 service_is_job(&c->s->spec) ? "have completed" : "have run for the monitor time");
    v->may_recover = v->state == OUTCOME_FAILED && c->given_up == NULL;
}

/* --- The change */

/* Returns whether the present revision is an automatic rollback. If the revision has no record,
 * the sign is that the service has no previous spec. */
static bool is_revert(const struct service *s)
{
    const struct revision *now = revision_present(s);

    if (now != NULL)
        return now->cause == REVISION_REVERT;
    return s->previous_spec == NULL && s->update_status != NULL &&
           s->update_status->state == UPDATE_ROLLBACK_COMPLETED;
}

static void conclude_reverted(const struct service *s, uint64_t revert, struct change_outcome *v)
{
    const struct revision *failed = revision_find(s, revert - 1);

    conclude(v, OUTCOME_ROLLED_BACK, "%s",
             str_or(failed == NULL ? NULL : failed->reason, "the update failed"));
}

/* Returns whether a completed update may have left slots without a working task. An update that tolerates
 * failures moves on past such slots, so their tasks must be checked before the change is reported as done. */
static bool may_have_left_slots(const struct census *c)
{
    if (revision_present(c->s) == NULL || is_revert(c->s))
        return update_ignores_failures(c->s);
    return update_tolerates_failures(c->s) ||
           (c->done < c->wanted && !revision_restarts_one_replica(c->s));
}

static void evaluate_update(struct plan *p, const struct census *c, struct change_outcome *v)
{
    const struct update_status *u = c->s->update_status;

    if (canary_is_active(c->s) &&
        (u == NULL || u->state == UPDATE_UPDATING)) { /* canary.c decides the end */
        bool awaits_promotion = c->s->canary->is_proven && !canary_has_check(&c->s->spec);

        v->wanted = canary_count(&c->s->spec);
        conclude(v, awaits_promotion ? OUTCOME_AWAITING_PROMOTION : OUTCOME_IN_PROGRESS, "%s",
                 u == NULL ? "the canaries are starting" : str_or_empty(u->message));
        return;
    }
    switch ((enum update_state)(u == NULL ? UPDATE_NONE : u->state)) {
    case UPDATE_NONE:
        evaluate_tasks(p, c, v);
        return;
    case UPDATE_PAUSED:
    case UPDATE_ROLLBACK_PAUSED:
        v->state = u->state == UPDATE_PAUSED ? OUTCOME_PAUSED : OUTCOME_FAILED;
        outcome_blame(p, c->s, u->message, v);
        return;
    case UPDATE_UPDATING:
    case UPDATE_ROLLBACK_STARTED:
        /* An update that ignores failures never fails by itself, so look for a failure in its
         * tasks. */
        if (update_ignores_failures(c->s))
            evaluate_tasks(p, c, v);
        if (v->state != OUTCOME_FAILED)
            conclude(v, OUTCOME_IN_PROGRESS, "%s", str_or_empty(u->message));
        return;
    case UPDATE_COMPLETED:
    case UPDATE_ROLLBACK_COMPLETED:
        v->state = OUTCOME_DONE;
        if (may_have_left_slots(c))
            evaluate_tasks(p, c, v);
        return;
    }
}

static void evaluate_skipped_run(struct plan *p, const struct service *s, struct change_outcome *v)
{
    struct tasks_view tasks = plan_tasks_of_service(p, &s->id);

    v->state = OUTCOME_DONE;
    for (size_t i = 0; i < tasks.count; i++)
        if (tasks.items[i]->status.state >= TASK_ASSIGNED && !task_is_dead(p, tasks.items[i]))
            conclude(v, OUTCOME_IN_PROGRESS, "%s", "its last run is being stopped");
}

struct change_outcome service_outcome(struct plan *p, const struct service *s)
{
    const struct revision *now = revision_present(s);
    struct census c = take_census(p, s);
    struct change_outcome v = { .revision = s->spec_version, .done = c.done, .wanted = c.wanted };

    if ((now != NULL && now->outcome == OUTCOME_DONE) || periodic_is_wanted(&s->spec)) {
        conclude(&v, OUTCOME_DONE, "%s", now == NULL ? "" : str_or_empty(now->reason));
    } else if (s->skips_run) {
        evaluate_skipped_run(p, s, &v);
    } else {
        evaluate_update(p, &c, &v);
        if (v.state == OUTCOME_DONE && now != NULL && !allow_is_in_force(p, s))
            conclude(&v, OUTCOME_IN_PROGRESS, "%s", "the nodes are applying its network rules");
    }
    if (s->skips_run)
        v.wanted = v.done;
    if (v.state == OUTCOME_DONE && is_revert(s))
        conclude_reverted(s, s->spec_version, &v);
    return v;
}

/* Returns whether `revision` has been dropped from the history, and its outcome cannot be
 * inferred. It can be inferred in two cases. If the next revision is an automatic rollback,
 * `revision` was rolled back. If `revision` is newer than the two oldest kept revisions, it was
 * an automatic change, because revisions.c drops only automatic changes from the middle of the
 * history. */
static bool is_forgotten(const struct service *s, uint64_t revision)
{
    const struct revision *next = revision_find(s, revision + 1);

    if (revision >= s->spec_version || revision_find(s, revision) != NULL)
        return false;
    if (next != NULL ? next->cause == REVISION_REVERT
                     : revision + 1 == s->spec_version && is_revert(s))
        return false;
    return s->revisions.count < 2 || s->revisions.items[1].number > revision;
}

struct change_outcome outcome_of_revision(struct plan *p, const struct service *s,
                                          uint64_t revision)
{
    struct change_outcome v = service_outcome(p, s);

    if (is_forgotten(s, revision)) {
        conclude(&v, OUTCOME_UNKNOWN, "revision %" PRIu64 " is no longer in the history", revision);
        return v;
    }
    for (size_t i = 0; i < s->revisions.count; i++) {
        const struct revision *r = &s->revisions.items[i];
        bool is_later = r->number > revision, is_past = r->number != s->spec_version;

        if (r->number < revision)
            continue;
        if (r->cause == REVISION_REVERT && is_past)
            conclude_reverted(s, r->number, &v);
        else if (is_later && r->cause == REVISION_ROLLBACK)
            conclude(&v, OUTCOME_ROLLED_BACK, "a user asked for the rollback");
        else if (is_later && !r->carries_on && r->cause != REVISION_REVERT)
            conclude(&v, OUTCOME_REPLACED, "revision %" PRIu64 " took its place", r->number);
        else if (is_past && r->outcome == OUTCOME_DONE)
            conclude(&v, OUTCOME_DONE, "%s", str_or_empty(r->reason));
        else
            continue;
        break;
    }
    return v;
}

int outcome_read(const struct store *store, wall_ns now, const struct service *s, uint64_t revision,
                 struct change_outcome *out)
{
    struct plan p;
    int rc;

    plan_init(&p, store, (struct control_time){ .wall = now }, NULL); /* only for reading */
    *out = (struct change_outcome){ .revision = s->spec_version };
    if (work_begin(WORK_EXPLAIN, &s->id, s->spec_version))
        *out = outcome_of_revision(&p, s, revision == 0 ? s->spec_version : revision);
    else
        conclude(out, OUTCOME_FAILED, "%s", work_quarantine_text(WORK_EXPLAIN));
    work_end();
    rc = p.err;
    plan_deinit(&p);
    return rc;
}

bool outcome_is_open(const struct service *s)
{
    const struct revision *now = revision_present(s);
    const enum update_state state =
        s->update_status == NULL ? UPDATE_NONE : s->update_status->state;

    return now != NULL && now->outcome != OUTCOME_DONE &&
           (state == UPDATE_NONE || state == UPDATE_COMPLETED ||
            state == UPDATE_ROLLBACK_COMPLETED || s->skips_run || periodic_is_wanted(&s->spec));
}

void outcome_record(struct plan *p, const struct id *service_id)
{
    const struct service *s = plan_get_service(p, service_id);
    char warning[OUTCOME_REASON_LEN_MAX + 1];
    enum outcome_state state;
    struct service *edited;
    struct revision *last;

    if (!outcome_is_open(s))
        return;
    state = service_outcome(p, s).state;
    if (p->err != 0 || (state != OUTCOME_DONE && state != OUTCOME_ROLLED_BACK))
        return;
    allow_name_unconfirmed(p, s, warning, sizeof(warning));
    revision_mend_text(warning);
    edited = plan_edit_service(p, service_id);
    if (edited == NULL)
        return;
    last = &edited->revisions.items[edited->revisions.count - 1];
    last->outcome = OUTCOME_DONE;
    if (warning[0] != '\0' && str_set(&last->reason, warning) < 0)
        p->err = -ENOMEM;
}
