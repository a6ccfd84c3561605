#include "node/cli/client/service_progress.h"

#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "node/cli/output/printable.h"
#include "node/cli/output/progress_display.h"
#include "node/object/revision.h"

#define WAIT_POLL_NS 200000000L
#define QUIET_NS     NS_PER_S /* a shorter wait needs no explanation */
#define MISSES_MAX   25       /* an election takes less; the API waits for it, too */
#define REASONS_MAX  8        /* lines; `service why` has all */

static bool is(const json_t *object, const char *path, const char *text)
{
    return strcmp(text_at(object, path), text) == 0;
}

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
    return is(task, "DesiredState", "running") || is(task, "DesiredState", "ready") ||
           is(task, "DesiredState", "complete");
}

struct service_progress service_progress_of(const json_t *service, const json_t *tasks)
{
    const json_t *replicas = at(service, "Spec.Mode.Replicated.Replicas");
    const json_t *completions = at(service, "Spec.Mode.ReplicatedJob.TotalCompletions");
    struct service_progress out = { .reached = is_job(service) ? "completed" : "running" };
    const char *aim = is_job(service) ? "complete" : "running";

    for (size_t i = 0; i < json_array_size(tasks); i++) {
        const json_t *t = json_array_get(tasks, i);

        if (!counts(service, t))
            continue;
        out.wanted++;
        out.done += is(t, "Status.State", aim);
    }
    if (replicas != NULL)
        out.wanted = (size_t)json_integer_value(replicas);
    if (completions != NULL)
        out.wanted = (size_t)json_integer_value(completions);
    /* A global job has no number of its own: until its tasks are there, it is not done. */
    out.is_over =
        out.done >= out.wanted && (out.wanted > 0 || at(service, "Spec.Mode.GlobalJob") == NULL) &&
        (is(service, "UpdateStatus.State", "") || is(service, "UpdateStatus.State", "completed") ||
         is(service, "UpdateStatus.State", "paused") ||
         is(service, "UpdateStatus.State", "rollback_completed") ||
         is(service, "UpdateStatus.State", "rollback_paused"));
    (void)snprintf(out.next_run, sizeof(out.next_run), "%s",
                   text_at(service, "ScheduleStatus.NextRun"));
    out.is_over = out.is_over || out.next_run[0] != '\0';
    return out;
}

static bool is_same_reason(const json_t *a, const json_t *b)
{
    return is(a, "Code", text_at(b, "Code")) && is(a, "Err", text_at(b, "Err"));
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

/* 0: the output is not a terminal. */
static size_t terminal_columns(void)
{
    struct winsize size;

    if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) < 0)
        return 0;
    return size.ws_col > 0 ? size.ws_col : 80;
}

#define ONLY_OUTDATED "%2C%22_up-to-date%22%3A%7B%22false%22%3Atrue%7D"

static json_t *fetch_tasks(struct invocation *in, const char *id, const char *filter)
{
    return get_json(in, "/tasks?filters=%%7B%%22service%%22%%3A%%7B%%22%s%%22%%3Atrue%%7D%s%%7D",
                    id, filter);
}

static bool takes_tasks(const json_t *nodes, const char *id)
{
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *n = json_array_get(nodes, i);

        if (is(n, "ID", id))
            return is(n, "Status.State", "ready") && is(n, "Spec.Availability", "active") &&
                   !json_is_true(at(n, "Description.Problems.DiskFull"));
    }
    return false;
}

/* Those that an update will replace. That of a global service skips nodes that take no tasks. */
static json_t *fetch_outdated(struct invocation *in, const json_t *service)
{
    json_t *tasks = fetch_tasks(in, text_at(service, "ID"), ONLY_OUTDATED), *nodes;

    if (at(service, "Spec.Mode.Global") == NULL || json_array_size(tasks) == 0)
        return tasks;
    nodes = get_json(in, "/nodes");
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

struct wait {
    struct invocation *in;
    const char *id;
    json_int_t revision; /* 0: the first that a manager names */
    bool has_verdicts;   /* false: the manager is of 0.2.0 or earlier */
    unsigned misses;     /* answers in a row that said there is no leader */
    struct service_progress progress;
    enum verdict_state state;
    char reason[VERDICT_REASON_LEN_MAX + 1];
};

/* What an older manager's UpdateStatus amounts to. Only an automatic rollback leaves no previous spec. */
static enum verdict_state state_without_verdict(const json_t *service, bool is_over)
{
    if (is(service, "UpdateStatus.State", "paused"))
        return VERDICT_PAUSED;
    if (is(service, "UpdateStatus.State", "rollback_paused"))
        return VERDICT_FAILED;
    if (is(service, "UpdateStatus.State", "rollback_completed") &&
        at(service, "PreviousSpec") == NULL)
        return VERDICT_ROLLED_BACK;
    return is_over ? VERDICT_DONE : VERDICT_IN_PROGRESS;
}

/* False: the error was printed. */
static bool fetch_progress(struct wait *w)
{
    struct invocation *in = w->in;
    json_auto_t *service = get_json(in, "/services/%s", w->id), *outdated = NULL, *tasks = NULL;
    bool fetched;

    if (service == NULL)
        return false;
    outdated = !is_job(service) && is(service, "UpdateStatus.State", "")
                   ? fetch_outdated(in, service)
                   : json_array();
    tasks = outdated != NULL ? fetch_tasks(in, w->id, "") : NULL;
    fetched = tasks != NULL;
    w->progress = service_progress_of(service, tasks);
    discount(service, outdated, &w->progress);
    w->state = state_without_verdict(service, w->progress.is_over);
    (void)snprintf(w->reason, sizeof(w->reason), "%s", text_at(service, "UpdateStatus.Message"));
    return fetched;
}

/* False: the error was printed. */
static bool fetch_verdict(struct wait *w)
{
    json_auto_t *v = NULL;
    char path[160], query[32] = "", why[512];
    int status, state;

    if (w->revision != 0)
        (void)snprintf(query, sizeof(query), "?revision=%lld", (long long)w->revision);
    (void)snprintf(path, sizeof(path), "/services/%s/verdict%s", w->id, query);
    status = client_try(w->in->client, "GET", path, NULL, &v, why, sizeof(why));
    if (status == 503 && ++w->misses < MISSES_MAX)
        return true;
    if (status != 200 && status != 404) {
        if (status > 0)
            printable_printf(stderr, "shoal: %s\n", why);
        return false;
    }
    if (enum_parse(&verdict_state_names, text_at(v, "State"), &state) < 0 ||
        at(v, "State") == NULL) {
        w->has_verdicts = false;
        return fetch_progress(w); /* which says so if it is the service that is missing */
    }
    w->misses = 0;
    w->state = (enum verdict_state)state;
    w->revision = number_at(v, "Revision");
    w->progress.done = (size_t)number_at(v, "Done");
    w->progress.wanted = (size_t)number_at(v, "Wanted");
    (void)snprintf(w->reason, sizeof(w->reason), "%s", text_at(v, "Reason"));
    return true;
}

static void show(const struct wait *w, struct progress_display *display, mono_ns start)
{
    const struct service_progress *p = &w->progress;
    mono_ns now = uv_hrtime();
    bool explains = w->state == VERDICT_IN_PROGRESS && w->misses == 0 && now >= start + QUIET_NS;
    json_auto_t *why = explains ? get_json(w->in, "/services/%s/why", w->id) : NULL;
    json_auto_t *reasons = service_progress_reasons(why);
    char headline[96];

    if (p->next_run[0] != '\0')
        (void)snprintf(headline, sizeof(headline), "next scheduled run: %.19sZ", p->next_run);
    else
        (void)snprintf(headline, sizeof(headline), "%zu of %zu tasks %s", p->done, p->wanted,
                       p->reached);
    display->columns = terminal_columns();
    progress_display_show(display, headline, reasons, now);
}

static int report(const struct wait *w, const char *name)
{
    FILE *out = w->state == VERDICT_ON_HOLD ? stdout : stderr;

    (void)fflush(stdout); /* the progress comes first */
    if (w->state == VERDICT_DONE && w->has_verdicts && w->reason[0] != '\0') {
        printable_printf(stderr, "shoal: warning: service %s: ", name);
        printable_put(w->reason, stderr);
        (void)fputc('\n', stderr);
    }
    if (w->state == VERDICT_DONE)
        return EXIT_OK;
    printable_printf(out, "%sservice %s: the change %s: ", out == stderr ? "shoal: " : "", name,
                     verdict_phrase(w->state));
    printable_put(w->reason, out);
    if (w->state == VERDICT_ON_HOLD)
        printable_printf(out, "; run `shoal service promote %s` or `shoal service rollback %s`\n",
                         name, name);
    else
        printable_printf(out, "; see `shoal service why %s`\n", name);
    return w->state == VERDICT_ON_HOLD ? EXIT_OK : EXIT_ERROR;
}

int service_progress_wait(struct invocation *in, const char *name, json_int_t revision)
{
    const struct timespec pause = { .tv_nsec = WAIT_POLL_NS };
    struct progress_display display = { .out = stdout };
    json_auto_t *service = get_json(in, "/services/%s", in_url(in, name).text);
    struct wait w = { .in = in,
                      .id = text_at(service, "ID"),
                      .revision = revision,
                      .has_verdicts = true,
                      .progress = service_progress_of(service, NULL) };
    mono_ns start = uv_hrtime();

    if (service == NULL)
        return EXIT_ERROR;
    while (w.has_verdicts ? fetch_verdict(&w) : fetch_progress(&w)) {
        show(&w, &display, start);
        if (w.state != VERDICT_IN_PROGRESS) {
            progress_display_deinit(&display);
            return report(&w, text_at(service, "Spec.Name"));
        }
        (void)nanosleep(&pause, NULL); /* a signal ends the program */
    }
    progress_display_deinit(&display);
    return EXIT_ERROR;
}
