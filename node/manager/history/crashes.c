/* Records the failures of tasks and of standalone containers, and finds out from those records what keeps failing.
 *
 * The state of the cluster shows only the present moment, in which a program that crashes every
 * minute is usually running. So the times of the last failures are kept in the history, where every
 * manager has them. The finding ends only after a quiet time, whatever is deployed meanwhile. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/previous/errors.h"
#include "node/manager/history/span.h"
#include "node/manager/history/step.h"
#include "node/manager/orchestrator/outcome.h"
#include "node/manager/orchestrator/revisions.h"
#include "node/manager/orchestrator/service.h"
#include "node/manager/plan/nodes.h"

/* After a single failure, a service must run this long before its problems count as solved. */
#define PROOF_NS MINUTES(2)
/* Within this time after its return, a node has ended the tasks that did not outlast its absence. */
#define CLEAN_UP_NS SECONDS(10)

bool task_was_out_of_memory(const struct task *t)
{
    return t->status.cause == TASK_CAUSE_MEMORY ||
           previous_error_is_out_of_memory(str_or_empty(t->status.err));
}

/* Returns the last revision that did more than scale the service. Older failures may belong to
 * another spec, such as that of an update that was rolled back. */
static struct revision last_change(const struct service *service)
{
    for (size_t i = service->revisions.count; i-- > 0;)
        if (service->revisions.items[i].cause != REVISION_SCALE)
            return service->revisions.items[i];
    return (struct revision){ 0 };
}

/* --- Recording */

/* A server that exits with 0 right after its start has failed too. A longer delay between its runs shows that
 * the program is meant to exit. */
static bool has_quit(const struct service *service, const struct task *t)
{
    const struct restart_policy *policy = service->spec.task.restart;

    return t->status.state == TASK_COMPLETE && !service_is_job(&service->spec) &&
           task_completed_within(t, MINUTES(1)) &&
           (policy == NULL ||
            (policy->condition == RESTART_ANY &&
             (policy->delay == NULL || *policy->delay <= RESTART_DELAY_DEFAULT_NS)));
}

/* Such a task may have an exit code of its own: a shutdown kills it, and so does a node whose volume has
 * failed over. */
static bool was_lost(const struct store *s, const struct task *t)
{
    const struct node *n = store_node(s, &t->node_id);

    return t->status.cause == TASK_CAUSE_MACHINE ||
           (n != NULL && t->running_since != 0 && t->running_since < n->status.since &&
            t->status.timestamp - CLEAN_UP_NS < n->status.since && !task_was_out_of_memory(t));
}

static bool counts_as_crash(const struct service *service, const struct task *t)
{
    const struct revision *made_by = revision_find(service, t->spec_version);

    /* The tasks of an update that was rolled back may still fail afterwards. */
    if (!(task_has_failed(&t->status) || has_quit(service, t)) ||
        (made_by != NULL && made_by->outcome == OUTCOME_ROLLED_BACK))
        return false;
    /* A job's failures have findings of their own, which do not name a lack of memory. */
    return !service_is_job(&service->spec) || task_was_out_of_memory(t);
}

/* The tasks that have failed since the last notice become one notice. Its mark is the time of the
 * newest failure. Every failure is recorded, so the notice has only the exit code or the kind of
 * failure: a task's own words may quote a secret, and are kept for the findings. */
void crashes_note_tasks(const struct step *s, const struct service *service)
{
    struct event e = { NOTICE_TASK, NOTICE_TASK, .subject = service->id,
                       .severity = SEVERITY_WARNING, .merges_ns = HOURS(1) };
    const struct task *newest = NULL;
    const struct notice *last;
    const struct node *n;
    struct store_iter it;
    char how[40] = "could not start or failed a check";

    STORE_EACH_OF_SERVICE (&it, s->seen->store, &service->id, t) {
        if ((t->status.state != TASK_FAILED && t->status.state != TASK_REJECTED &&
             !has_quit(service, t)) ||
            t->status.timestamp < s->horizon)
            continue;
        last = history_newest(s->o->history, e.code, &e.subject);
        if (last != NULL && t->status.timestamp <= last->mark)
            continue;
        if (e.count++ == 0 && last != NULL)
            e.memo.crashes = last->memo.crashes;
        if (counts_as_crash(service, t) && !was_lost(s->seen->store, t))
            crash_times_add(&e.memo.crashes, t->status.timestamp, task_was_out_of_memory(t));
        newest = newest == NULL || t->status.timestamp > newest->status.timestamp ? t : newest;
    }
    if (newest == NULL)
        return;
    e.at = e.mark = newest->status.timestamp;
    n = store_node(s->seen->store, &newest->node_id);
    if (newest->status.state == TASK_COMPLETE)
        (void)snprintf(how, sizeof(how), "exited with 0 within a minute");
    else if (newest->status.state == TASK_FAILED && newest->status.container != NULL &&
             newest->status.container->exit_code != 0)
        (void)snprintf(how, sizeof(how), "exited with %" PRId64,
                       newest->status.container->exit_code);
    errmsg_set(&e.message, 0, "a task of service %.256s on %.256s %s", service->spec.name,
               n == NULL ? "a removed node" : node_name(n),
               task_was_out_of_memory(newest)     ? "ran out of memory"
               : was_lost(s->seen->store, newest) ? "was lost"
                                                  : how);
    step_record(s, &e);
    s->o->is_waiting = true; /* the findings of this step do not know of the failure yet */
}

/* Converts a time of the node's clock to this manager's clock; 0: the time is unset, or before the horizon. */
static wall_ns own_time(const struct step *s, const struct node_probe *answer, wall_ns at)
{
    const int64_t age = at <= 0 ? INT64_MAX : MAX(answer->report.time, at) - at;

    return age > answer->answered_at - s->horizon ? 0 : answer->answered_at - age;
}

/* The mark is the time of the newest failure by the node's clock, because that is the same in each report. */
static void note_container(const struct step *s, const struct node_probe *answer,
                           const struct crashed_container *c)
{
    const wall_ns times[] = { c->times.third, c->times.previous, c->times.last };
    struct event e = { NOTICE_CONTAINER,
                       NOTICE_CONTAINER,
                       notice_subject(&answer->node, str_or_empty(c->name)),
                       SEVERITY_WARNING,
                       .mark = MAX(c->times.last, c->times.out_of_memory),
                       .merges_ns = HOURS(1) };
    const struct notice *last = history_newest(s->o->history, e.code, &e.subject);
    const wall_ns known = last == NULL ? 0 : last->mark;
    char how[40] = "ran out of memory";

    e.at = own_time(s, answer, e.mark);
    if (e.at == 0 || e.mark <= known)
        return;
    if (last != NULL)
        e.memo.crashes = last->memo.crashes;
    for (size_t i = 0; i < ARRAY_LEN(times); i++) {
        if (times[i] <= known)
            continue;
        crash_times_add(&e.memo.crashes, own_time(s, answer, times[i]), /*is_out_of_memory=*/false);
        e.count++;
    }
    if (c->times.out_of_memory > known)
        crash_times_add(&e.memo.crashes, own_time(s, answer, c->times.out_of_memory),
                        /*is_out_of_memory=*/true);
    else
        (void)snprintf(how, sizeof(how), "exited with %" PRId64, c->exit_code);
    errmsg_set(&e.message, 0, "container %.256s on %.256s %s", str_or_empty(c->name),
               str_or(answer->name, answer->node.text), how);
    step_record(s, &e);
    s->o->is_waiting = true; /* the findings of this step do not know of the failure yet */
}

void crashes_note_containers(const struct step *s, const struct node_probe *answer)
{
    for (size_t i = 0; i < answer->report.crashed.count; i++)
        note_container(s, answer, &answer->report.crashed.items[i]);
}

/* --- Judging */

int64_t crashes_proof_ns(const struct step *s, const struct id *service)
{
    const struct service *found = store_service(s->seen->store, service);
    const struct notice *n =
        found == NULL ? NULL : history_newest(s->o->history, NOTICE_TASK, service);
    const struct crash_times *c = n == NULL ? NULL : &n->memo.crashes;

    if (c == NULL || c->last <= 0 || s->seen->now >= crash_times_quiet_at(c))
        return 0;
    if (!crash_times_repeat(c, last_change(found).made_at))
        return s->seen->now - c->last < MINUTES(15) ? PROOF_NS : 0;
    return MAX(PROOF_NS, 3 * (c->last - MIN(MAX(c->previous, c->third), c->last)));
}

/* Returns the error of the service's last failure, or the notice's text if that task is gone. */
static struct errmsg last_error(const struct store *s, const struct notice *n)
{
    const struct task *last = NULL;
    struct store_iter it;
    struct errmsg text;

    STORE_EACH_OF_SERVICE (&it, s, &n->subject, t)
        if ((task_has_failed(&t->status) || t->status.state == TASK_COMPLETE) &&
            (last == NULL || t->status.timestamp > last->status.timestamp))
            last = t;
    if (last != NULL)
        return outcome_error_of(last);
    errmsg_set(&text, 0, "%s", n->message);
    return text;
}

/* `n` is the newest notice of the failures of a container or of `service`. */
static void check_failures(const struct store *s, const struct history *h, const struct notice *n,
                           const struct service *service, struct cluster_health *out)
{
    const struct crash_times *c = &n->memo.crashes;
    const wall_ns since = service == NULL ? 0 : last_change(service).made_at;
    const bool repeats = crash_times_repeat(c, since);
    const bool lacks_memory =
        c->out_of_memory > MAX(since, c->last - MIN(c->last, CRASH_WINDOW_NS));
    const enum finding_kind kind = lacks_memory ? FINDING_OUT_OF_MEMORY : FINDING_KEEPS_FAILING;
    const struct notice *told =
        history_newest(h, enum_text(&finding_kind_names, (int)kind), &n->subject);
    char rate[80] = "", command[OBJECT_NAME_LEN_MAX + 16];

    /* Once a finding has been reported, a change of the service does not end it, because the
     * change may not have helped. */
    if (!repeats && !lacks_memory && !notice_is(told, NOTICE_BEGAN))
        return;
    if (repeats)
        (void)snprintf(rate, sizeof(rate), " keeps failing, three times in %s",
                       span_text(c->last - c->third).text);
    if (service == NULL) {
        finding_add_with(out, kind, &n->subject, PARTICULARS("logs"), "%s%s%s", n->message,
                         repeats ? ", and" : "", rate);
        return;
    }
    (void)snprintf(command, sizeof(command), "service logs %s", service->spec.name);
    finding_add_with(out, kind, &n->subject, PARTICULARS(command), "service %s%s: %s",
                     service->spec.name, repeats ? rate : " has failed", last_error(s, n).text);
}

void crashes_check(const struct store *s, const struct history *h, wall_ns now,
                   struct cluster_health *out)
{
    for (size_t i = 0; i < h->notices.count; i++) {
        const struct notice *n = &h->notices.items[i];
        const struct service *service;

        if (n->memo.crashes.last <= 0 || now >= crash_times_quiet_at(&n->memo.crashes) ||
            history_newest(h, n->code, &n->subject) != n)
            continue;
        service = store_service(s, &n->subject);
        if (service != NULL ? !service->pending_delete && id_is_none(&service->checks)
                            : notice_is(n, NOTICE_CONTAINER))
            check_failures(s, h, n, service, out);
    }
}
