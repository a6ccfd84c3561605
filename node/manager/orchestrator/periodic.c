/* Starts the runs of jobs that have a schedule. */
#include "node/manager/orchestrator/periodic.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"

#define SLEEP_MAX_NS (INT64_C(60) * 1000000000) /* the wall clock may be set meanwhile */
/* If the clock goes back by less than this, no run is repeated. After a larger step, the earlier
 * time counts as wrong, and the next run is planned again. cron(8) does the same. */
#define CLOCK_STEP_NS (INT64_C(3) * 3600 * 1000000000)

bool periodic_is_wanted(const struct service_spec *spec)
{
    return service_is_job(spec) && str_map_get(&spec->labels, LABEL_SCHEDULE) != NULL;
}

int periodic_read(const struct service_spec *spec, struct periodic *out, struct errmsg *why)
{
    struct errmsg cause;

    *out = (struct periodic){ 0 };
    if (cron_parse(str_map_get(&spec->labels, LABEL_SCHEDULE), &out->cron, &cause) < 0)
        return errmsg_set(why, ERR_INVALID, "label " LABEL_SCHEDULE ": %s", cause.text);
    if (cron_zone(str_map_get(&spec->labels, LABEL_SCHEDULE)).len > 0) {
        if (str_map_get(&spec->labels, LABEL_SCHEDULE_TIMEZONE) != NULL)
            return errmsg_set(
                why, ERR_INVALID,
                "label " LABEL_SCHEDULE_TIMEZONE
                ": the schedule also sets a time zone with CRON_TZ; remove one of the two");
        if (time_zone_parse(bytes_slice(&spec->time_zone), &out->zone) < 0)
            return errmsg_set(why, ERR_INVALID,
                              "label " LABEL_SCHEDULE
                              ": CRON_TZ must be a time zone such as Europe/Berlin, from the "
                              "manager's package tzdata");
    }
    if (str_map_get(&spec->labels, LABEL_SCHEDULE_TIMEZONE) != NULL &&
        time_zone_parse(bytes_slice(&spec->time_zone), &out->zone) < 0)
        return errmsg_set(why, ERR_INVALID,
                          "label " LABEL_SCHEDULE_TIMEZONE
                          ": must be a time zone such as Europe/Berlin, "
                          "from the manager's package tzdata");
    return 0;
}

/* --- The status */

/* The time of the last success is also taken from the list of runs, because a stored service
 * may have only that list, and no `succeeded_at`. */
struct periodic_summary periodic_summarize(const struct schedule_status *status)
{
    struct periodic_summary sum = { .succeeded_at = status->succeeded_at };

    for (size_t i = status->runs.count; i-- > 0;) {
        const struct job_run *run = &status->runs.items[i];

        if (run->state == RUN_COMPLETED)
            sum.succeeded_at = MAX(sum.succeeded_at, run->finished_at);
        if (run->state == RUN_COMPLETED || run->state == RUN_FAILED)
            sum.has_failed = run->state == RUN_FAILED;
        sum.skipped = run->state == RUN_ACTIVE ? run->skipped : 0;
    }
    return sum;
}

static bool is_active(const struct service *s)
{
    return s->schedule != NULL && s->schedule->runs.count > 0 &&
           s->schedule->runs.items[0].state == RUN_ACTIVE;
}

static void finish_run(struct service *s, enum run_state state, wall_ns now)
{
    if (!is_active(s))
        return;
    s->schedule->runs.items[0].state = state;
    s->schedule->runs.items[0].finished_at = now;
    s->schedule->succeeded_at = periodic_summarize(s->schedule).succeeded_at;
}

/* Records a new run, and raises the job's iteration. The first run instead uses the iteration that
 * the job got with its schedule, because Docker's client waits for that iteration. */
static int start_run(struct service *s, wall_ns now)
{
    struct job_run_list *runs = &s->schedule->runs;

    if (runs->count < JOB_RUNS_MAX && LIST_ADD(runs) == NULL)
        return -ENOMEM;
    s->job_status->iteration.index += runs->count > 1;
    s->job_status->last_execution = now;
    memmove(runs->items + 1, runs->items, (runs->count - 1) * sizeof(*runs->items));
    runs->items[0] = (struct job_run){ .iteration = service_iteration(s), .started_at = now };
    return 0;
}

static int plan_next(struct service *s, wall_ns now)
{
    struct periodic when;
    /* The error is not needed here; `service why` reports an invalid schedule. */
    struct errmsg why;

    if (s->schedule == NULL)
        s->schedule = calloc(1, sizeof(*s->schedule));
    if (s->schedule == NULL)
        return -ENOMEM;
    s->schedule->planned_at = now;
    s->schedule->next_run =
        periodic_read(&s->spec, &when, &why) < 0 ? 0 : cron_next(&when.cron, &when.zone, now);
    return 0;
}

static bool keeps_schedule(const struct service *s)
{
    const struct service_spec *old = s->previous_spec;

    return s->schedule != NULL && old != NULL && periodic_is_wanted(old) &&
           strcmp(str_map_get(&old->labels, LABEL_SCHEDULE),
                  str_map_get(&s->spec.labels, LABEL_SCHEDULE)) == 0 &&
           slice_equal(bytes_slice(&old->time_zone), bytes_slice(&s->spec.time_zone));
}

int periodic_admit(struct service *s, wall_ns now)
{
    if (periodic_is_wanted(&s->spec))
        return keeps_schedule(s) && s->schedule->next_run != 0 ? 0 : plan_next(s, now);
    if (s->schedule != NULL)
        fields_deinit(&schedule_status_type, s->schedule);
    free(s->schedule);
    s->schedule = NULL;
    return 0;
}

int periodic_force(struct service *s, wall_ns now)
{
    finish_run(s, RUN_CANCELLED, now);
    return start_run(s, now);
}

/* --- The tasks */

struct census {
    size_t stopping;                /* told to stop */
    size_t working;                 /* on a node, and not waiting for a restart */
    size_t open, completed, failed; /* of this run */
};

static struct census count_tasks(struct plan *p, const struct service *s)
{
    struct tasks_view tasks = plan_tasks_of_service(p, &s->id);
    struct census n = { 0 };

    for (size_t i = 0; i < tasks.count; i++) {
        const struct task *t = tasks.items[i];
        bool dead = task_is_dead(p, t), on_node = !dead && t->status.state >= TASK_ASSIGNED;

        n.working += on_node && t->desired_state != TASK_READY;
        if (!task_is_live(t))
            n.stopping += on_node;
        else if (t->status.state == TASK_COMPLETE)
            n.completed++;
        else if (!dead || (t->status.state == TASK_REJECTED && restart_decide(p, s, t).allowed))
            n.open++;
        else
            n.failed++;
    }
    return n;
}

bool periodic_is_waiting(struct plan *p, const struct service *s)
{
    return periodic_is_wanted(&s->spec) && (!is_active(s) || count_tasks(p, s).stopping > 0);
}

/* Starts the run that is due, or skips it if tasks of the previous run still work. A previous run
 * that only waits, for a node or for another attempt, ends as failed. */
static int start_or_skip(struct service *s, const struct census *n, wall_ns now)
{
    int rc = 0;

    if (n->working > 0 && s->schedule->runs.count > 0) {
        s->schedule->runs.items[0].skipped++;
    } else {
        finish_run(s, RUN_FAILED, now);
        rc = start_run(s, now);
    }
    return rc < 0 ? rc : plan_next(s, now);
}

void periodic_reconcile(struct plan *p, const struct service *seen)
{
    struct service *s = seen->job_status == NULL ? NULL : plan_edit_service(p, &seen->id);
    struct census n = count_tasks(p, seen);
    wall_ns now = p->now.wall;

    if (s == NULL || p->err != 0)
        return;
    if (s->schedule == NULL || s->schedule->planned_at > now + CLOCK_STEP_NS)
        p->err = plan_next(s, now);
    if (n.open == 0 && n.stopping == 0)
        finish_run(s, n.completed > 0 && n.failed == 0 ? RUN_COMPLETED : RUN_FAILED, now);
    if (p->err == 0 && s->schedule->next_run != 0 && s->schedule->next_run <= now)
        p->err = start_or_skip(s, &n, now);
    if (p->err == 0 && s->schedule->next_run != 0)
        plan_wake_at(p, MIN(s->schedule->next_run, now + SLEEP_MAX_NS));
}
