/* This file follows a change of a service. For managers that report no outcome, it counts the tasks itself. */
#include "node/client/cli/client/service_progress.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/sys/clock.h"
#include "node/client/cli/client/wait.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/output/progress_display.h"
#include "node/client/cli/output/terminal.h"

#define QUIET_NS    NS_PER_S /* a shorter wait needs no explanation */
#define REASONS_MAX 8        /* lines; `service why` has all */

static bool is_job(const json_t *service)
{
    return at(service, "Spec.Mode.ReplicatedJob") != NULL ||
           at(service, "Spec.Mode.GlobalJob") != NULL;
}

/* Belongs to the current iteration and should run. */
static bool counts(const json_t *service, const json_t *task)
{
    if (is_job(service) &&
        number_at(task, "JobIteration.Index") != number_at(service, "JobStatus.JobIteration.Index"))
        return false;
    return text_is(task, "DesiredState", "running") || text_is(task, "DesiredState", "ready") ||
           text_is(task, "DesiredState", "complete");
}

struct service_progress service_progress_of(const json_t *service, const json_t *tasks)
{
    const json_t *replicas = at(service, "Spec.Mode.Replicated.Replicas");
    const json_t *completions = at(service, "Spec.Mode.ReplicatedJob.TotalCompletions");
    struct service_progress out = { .reached = is_job(service) ? "completed" : "running" };
    const char *aim = is_job(service) ? "complete" : "running";

    EACH_ITEM (t, tasks) {
        out.wanted += counts(service, t.value);
        out.done += counts(service, t.value) && text_is(t.value, "Status.State", aim);
    }
    if (replicas != NULL)
        out.wanted = (size_t)json_integer_value(replicas);
    if (completions != NULL)
        out.wanted = (size_t)json_integer_value(completions);
    /* A global job has no number of its own: until its tasks are there, it is not done. */
    out.is_over = out.done >= out.wanted &&
                  (out.wanted > 0 || at(service, "Spec.Mode.GlobalJob") == NULL) &&
                  (text_is(service, "UpdateStatus.State", "") ||
                   text_is(service, "UpdateStatus.State", "completed") ||
                   text_is(service, "UpdateStatus.State", "paused") ||
                   text_is(service, "UpdateStatus.State", "rollback_completed") ||
                   text_is(service, "UpdateStatus.State", "rollback_paused"));
    (void)snprintf(out.next_run, sizeof(out.next_run), "%s",
                   text_at(service, "ScheduleStatus.NextRun"));
    out.is_over = out.is_over || out.next_run[0] != '\0';
    return out;
}

static bool is_same_reason(const json_t *a, const json_t *b)
{
    return text_is(a, "Code", text_at(b, "Code")) && text_is(a, "Err", text_at(b, "Err"));
}

json_t *service_progress_reasons(const json_t *why)
{
    const json_t *slots = at(why, "Places");
    json_t *lines = json_object();

    for (size_t i = 0; i < json_array_size(slots) && json_object_size(lines) < REASONS_MAX; i++) {
        const json_t *first = json_array_get(slots, i);
        size_t count = 0;
        char key[512];

        (void)snprintf(key, sizeof(key), "%s %s", text_at(first, "Code"), text_at(first, "Err"));
        if (json_object_get(lines, key) != NULL)
            continue;
        for (size_t k = i; k < json_array_size(slots); k++)
            count += is_same_reason(first, json_array_get(slots, k));
        (void)json_object_set_new_nocheck(lines, key,
                                          json_sprintf("%zu %s: %s", count,
                                                       count == 1 ? "task" : "tasks",
                                                       text_at(first, "Message")));
    }
    return lines;
}

#define ONLY_OUTDATED "%2C%22_up-to-date%22%3A%7B%22false%22%3Atrue%7D"

static json_t *fetch_tasks(struct waiter *w, const char *id, const char *filter)
{
    return wait_get(w, "/tasks?filters=%%7B%%22service%%22%%3A%%7B%%22%s%%22%%3Atrue%%7D%s%%7D", id,
                    filter);
}

static bool takes_tasks(const json_t *nodes, const char *id)
{
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *n = json_array_get(nodes, i);

        if (text_is(n, "ID", id))
            return text_is(n, "Status.State", "ready") &&
                   text_is(n, "Spec.Availability", "active") &&
                   !json_is_true(at(n, "Description.Problems.DiskFull"));
    }
    return false;
}

/* Those that an update will replace. That of a global service skips nodes that take no tasks. */
static json_t *fetch_outdated(struct waiter *w, const json_t *service)
{
    json_t *tasks = fetch_tasks(w, text_at(service, "ID"), ONLY_OUTDATED), *nodes;

    if (at(service, "Spec.Mode.Global") == NULL || json_array_size(tasks) == 0)
        return tasks;
    nodes = wait_get(w, "/nodes");
    if (nodes == NULL) {
        json_decref(tasks);
        return NULL;
    }
    for (size_t i = json_array_size(tasks); i-- > 0;) {
        if (!takes_tasks(nodes, text_at(json_array_get(tasks, i), "NodeID")))
            (void)json_array_remove(tasks, i); /* it is there */
    }
    json_decref(nodes);
    return tasks;
}

/* Until the leader has begun an update, the previous tasks must not count as its result. */
static void discount(const json_t *service, const json_t *outdated, struct service_progress *p)
{
    size_t running = service_progress_of(service, outdated).done;

    p->done -= MIN(p->done, running);
    p->is_over = p->is_over && running == 0;
}

/* --- The wait */

struct change {
    struct waiter wait;
    struct url_part name;
    json_t *service; /* as the first look found it */
    const char *id;
    json_int_t revision; /* 0: the first that a manager names */
    bool lacks_outcomes; /* the manager is of 0.2.0 or earlier */
    mono_ns began;
    struct progress_display display;
    struct service_progress progress;
    enum outcome_state state;
    char reason[OUTCOME_REASON_LEN_MAX + 1];
};

/* What an older manager's UpdateStatus amounts to. Only an automatic rollback leaves no previous spec. */
static enum outcome_state state_without_outcome(const json_t *service, bool is_over)
{
    if (text_is(service, "UpdateStatus.State", "paused"))
        return OUTCOME_PAUSED;
    if (text_is(service, "UpdateStatus.State", "rollback_paused"))
        return OUTCOME_FAILED;
    if (text_is(service, "UpdateStatus.State", "rollback_completed") &&
        at(service, "PreviousSpec") == NULL)
        return OUTCOME_ROLLED_BACK;
    return is_over ? OUTCOME_DONE : OUTCOME_IN_PROGRESS;
}

/* False: the error was printed. */
static bool fetch_progress(struct change *c)
{
    json_auto_t *service = wait_get(&c->wait, "/services/%s", c->id), *outdated = NULL,
                *tasks = NULL;

    if (service == NULL)
        return false;
    outdated = !is_job(service) && text_is(service, "UpdateStatus.State", "")
                   ? fetch_outdated(&c->wait, service)
                   : json_array();
    tasks = outdated != NULL ? fetch_tasks(&c->wait, c->id, "") : NULL;
    c->progress = service_progress_of(service, tasks);
    discount(service, outdated, &c->progress);
    c->state = state_without_outcome(service, c->progress.is_over);
    (void)snprintf(c->reason, sizeof(c->reason), "%s", text_at(service, "UpdateStatus.Message"));
    return tasks != NULL;
}

/* False: the error was printed. */
static bool fetch_outcome(struct change *c)
{
    json_auto_t *v = NULL;
    char path[160], query[32] = "";
    int status, state;

    if (c->revision != 0)
        (void)snprintf(query, sizeof(query), "?revision=%lld", (long long)c->revision);
    (void)snprintf(path, sizeof(path), "/services/%s/verdict%s", c->id, query);
    status = wait_try(&c->wait, path, 404, &v);
    if (status != 200 && status != 404)
        return false;
    if (enum_parse(&outcome_state_names, text_at(v, "State"), &state) < 0 ||
        at(v, "State") == NULL) {
        c->lacks_outcomes = true;
        return fetch_progress(c); /* which says so if it is the service that is missing */
    }
    c->state = (enum outcome_state)state;
    c->revision = number_at(v, "Revision");
    c->progress.done = (size_t)number_at(v, "Done");
    c->progress.wanted = (size_t)number_at(v, "Wanted");
    (void)snprintf(c->reason, sizeof(c->reason), "%s", text_at(v, "Reason"));
    return true;
}

static void show(struct change *c)
{
    const struct service_progress *p = &c->progress;
    mono_ns now = clock_mono();
    bool explains = c->state == OUTCOME_IN_PROGRESS && now >= c->began + QUIET_NS;
    json_auto_t *why = explains ? wait_get(&c->wait, "/services/%s/why", c->id) : NULL;
    json_auto_t *reasons = service_progress_reasons(why);
    char headline[96];

    if (p->next_run[0] != '\0')
        (void)snprintf(headline, sizeof(headline), "next scheduled run: %.19sZ", p->next_run);
    else
        (void)snprintf(headline, sizeof(headline), "%zu of %zu tasks %s", p->done, p->wanted,
                       p->reached);
    c->display.columns = terminal_columns(STDOUT_FILENO);
    progress_display_show(&c->display, headline, reasons, now);
}

static void report(const struct change *c, const char *name)
{
    FILE *out = c->state == OUTCOME_AWAITING_PROMOTION ? stdout : stderr;

    if (c->state == OUTCOME_DONE && !c->lacks_outcomes && c->reason[0] != '\0') {
        printable_printf(stderr, "shoal: warning: service %s: ", name);
        printable_put(c->reason, stderr);
        (void)fputc('\n', stderr);
    }
    if (c->state == OUTCOME_DONE || c->state == OUTCOME_IN_PROGRESS)
        return;
    printable_printf(out, "%sservice %s: the change %s: ", out == stderr ? "shoal: " : "", name,
                     outcome_phrase(c->state));
    printable_put(c->reason, out);
    if (c->state == OUTCOME_AWAITING_PROMOTION)
        printable_printf(out, "; run `shoal service promote %s` or `shoal service rollback %s`\n",
                         name, name);
    else
        printable_printf(out, "; see `shoal service why %s`\n", name);
}

static int look(struct waiter *w)
{
    struct change *c = w->ctx;

    if (c->service == NULL) {
        c->service = wait_get(w, "/services/%s", c->name.text);
        c->id = text_at(c->service, "ID");
        c->progress = service_progress_of(c->service, NULL);
    }
    if (c->service == NULL || !(c->lacks_outcomes ? fetch_progress(c) : fetch_outcome(c)))
        return EXIT_ERROR;
    show(c);
    report(c, text_at(c->service, "Spec.Name"));
    return wait_exit_status(c->state);
}

int service_progress_wait(struct invocation *in, const char *name, json_int_t revision)
{
    struct change c = { .wait = { .client = in->client,
                                  .look = look,
                                  .ctx = &c,
                                  .detaches = args_flag(&in->args, "detach") },
                        .name = in_url(in, name),
                        .revision = revision,
                        .began = clock_mono(),
                        .display.out = stdout };
    int status =
        wait_for(&c.wait, "update:%s%s%.0lld", name, revision == 0 ? "" : ":", (long long)revision);

    progress_display_deinit(&c.display);
    json_decref(c.service);
    return status;
}
