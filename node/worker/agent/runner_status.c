/* node/worker/agent/runner_status.c - Derives a task's reported status from the state of its containers. */
#include "node/worker/agent/runner_status.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/invariant.h"
#include "base/slice.h"
#include "base/utf8.h"

#define TEXT_MAX 1024

void status_changed(struct runner *tr)
{
    tr->dirty = true;
    tr->acknowledged = false;
}

/* A text that cannot be encoded would hold back the reports of all tasks. */
void status_set_text(struct runner *tr, char **member, const char *raw)
{
    char text[TEXT_MAX];

    (void)snprintf(text, sizeof(text), "%s", str_or_empty(raw));
    utf8_repair(text);
    if (strcmp(str_or_empty(*member), text) == 0)
        return;
    status_changed(tr);
    if (str_set(member, text) < 0)
        str_clear(member); /* an old text would be wrong */
}

/* A running task is healthy unless there is a cause. */
static void set_details(struct runner *tr, enum task_cause cause, const char *message,
                        const char *err)
{
    if (tr->status.cause != (uint32_t)cause)
        status_changed(tr);
    tr->status.cause = cause;
    tr->status.healthy = tr->status.state == TASK_RUNNING && cause == TASK_CAUSE_UNKNOWN;
    status_set_text(tr, &tr->status.message, message);
    status_set_text(tr, &tr->status.err, err);
}

void status_advance(struct runner *tr, enum task_state state, const char *message, wall_ns wall)
{
    if (state <= tr->status.state)
        return;
    /* After a final state, the managers give away the task's addresses and start its successor. */
    DCHECK(IMPLIES(task_state_is_terminal(state), !runner_is_active(tr)));
    tr->status.state = state;
    tr->status.timestamp = wall;
    set_details(tr, TASK_CAUSE_UNKNOWN, message, NULL);
    status_changed(tr);
}

/* `err`, with the name of the container if that is a sidecar. */
static const char *blame(const struct runner *tr, unsigned number, const char *err,
                         char out[TEXT_MAX])
{
    const struct sidecar *s = sidecars_get(&tr->sidecars, number);

    if (s == NULL || err == NULL)
        return err;
    (void)snprintf(out, TEXT_MAX, "sidecar %s: %s", s->name, err);
    return out;
}

void status_retrying(struct runner *tr, enum task_cause cause, const char *err)
{
    char text[TEXT_MAX];

    status_set_text(tr, &tr->status.err, blame(tr, tr->current, err, text));
    if (tr->status.state < TASK_STARTING) /* later ones belong to status_update() */
        tr->status.cause = cause;
}

void status_waiting(struct runner *tr)
{
    char text[TEXT_MAX];

    if (tr->status.state >= TASK_STARTING) /* later ones belong to status_update() */
        return;
    (void)snprintf(text, sizeof(text), "waiting for task %.12s to stop", tr->blocker.text);
    set_details(tr, TASK_CAUSE_RIVAL, text, NULL);
}

void status_resume_preparing(struct runner *tr)
{
    if (tr->status.cause == TASK_CAUSE_RIVAL)
        set_details(tr, TASK_CAUSE_UNKNOWN, "preparing", NULL);
}

/* --- The end */

static void decide(struct runner *tr, struct runner_outcome outcome, unsigned number,
                   const char *err)
{
    char text[TEXT_MAX];

    if (runner_is_ending(tr))
        return;
    tr->outcome = outcome;
    status_set_text(tr, &tr->outcome.err, blame(tr, number, err, text));
}

void status_fail(struct runner *tr, unsigned number, enum task_cause cause, const char *err)
{
    struct runner_outcome outcome = { .state = TASK_FAILED, .message = "failed", .cause = cause };

    if (tr->status.state < TASK_STARTING && !tr->containers[number].started) {
        outcome.state = TASK_REJECTED;
        outcome.message = "preparing";
    } else if (tr->containers[number].exists && !tr->containers[number].started) {
        outcome.message = "starting";
    }
    decide(tr, outcome, number, err);
}

void status_shut_down(struct runner *tr)
{
    const char *message = tr->cut_off != NULL ? tr->cut_off : "shutdown";

    decide(tr, (struct runner_outcome){ .state = TASK_SHUTDOWN, .message = message },
           MAIN_CONTAINER, NULL);
}

void status_note_hook_error(struct runner *tr, unsigned number, const char *err)
{
    char text[TEXT_MAX];

    if (!str_is_empty(err) && str_is_empty(tr->hook_error))
        status_set_text(tr, &tr->hook_error, blame(tr, number, err, text));
}

static void decide_by_exit(struct runner *tr, unsigned number)
{
    const struct runner_container *c = &tr->containers[number];
    char err[128];

    if (tr->stopping || tr->cut_off != NULL) {
        status_shut_down(tr);
    } else if (c->is_lost && !c->oom_killed) {
        status_fail(tr, number, TASK_CAUSE_MACHINE,
                    "non-zero exit (255): its host or its monitor went down");
    } else if (c->exit_code != 0 || c->oom_killed) {
        (void)snprintf(err, sizeof(err), "non-zero exit (%" PRId64 ")%s", c->exit_code,
                       c->oom_killed ? ": killed, out of memory" : "");
        status_fail(tr, number, c->oom_killed ? TASK_CAUSE_MEMORY : TASK_CAUSE_UNKNOWN, err);
    } else if (number != MAIN_CONTAINER) {
        status_fail(tr, number, TASK_CAUSE_UNKNOWN, "exited (0) before the main container");
    } else {
        decide(tr, (struct runner_outcome){ .state = TASK_COMPLETE, .message = "finished" }, number,
               NULL);
    }
}

/* A new daemon may find several exits; the earliest caused the others. */
static void find_outcome(struct runner *tr)
{
    const struct runner_container *first = NULL;

    for (unsigned i = 0; i <= tr->sidecars.count; i++) {
        const struct runner_container *c = &tr->containers[i];

        if (c->unhealthy)
            status_fail(tr, i, TASK_CAUSE_UNKNOWN,
                        "dockerexec: unhealthy container"); /* as Swarm */
        if (c->exited && !runner_restarts_alone(tr, i) &&
            (first == NULL || c->exited_at < first->exited_at))
            first = c;
    }
    if (first != NULL)
        decide_by_exit(tr, (unsigned)(first - tr->containers));
}

bool runner_is_active(const struct runner *tr)
{
    for (unsigned i = 0; i < TASK_CONTAINERS_MAX; i++)
        if (runner_container_runs(&tr->containers[i]))
            return true;
    return tr->token != 0 && tr->operation == AGENT_CONTAINER_START &&
           !tr->containers[tr->current].exited;
}

static void report_outcome(struct runner *tr, wall_ns wall)
{
    const struct runner_container *c = &tr->containers[MAIN_CONTAINER];

    if (runner_is_active(tr)) {
        set_details(tr, TASK_CAUSE_STOPPING, "stopping the task", tr->outcome.err);
        return;
    }
    if (c->exited && tr->status.container != NULL) {
        tr->status.container->exit_code = c->exit_code;
        tr->status.container->pid = 0;
    }
    status_advance(tr, tr->outcome.state, tr->outcome.message, wall);
    set_details(tr, tr->outcome.cause, tr->outcome.message,
                str_or(tr->outcome.err, tr->hook_error));
}

/* --- While it starts and runs */

/* Copies the beginning of a program's output as one line of printable ASCII. */
static void quote(const char *output, char out[RUNNER_OUTPUT_MAX + 1])
{
    size_t len = 0;

    for (; output != NULL && output[len] != '\0' && len < RUNNER_OUTPUT_MAX; len++) {
        unsigned char c = (unsigned char)output[len];

        out[len] = (char)(c < ' ' ? ' ' : c > '~' ? '?' : c);
    }
    while (len > 0 && out[len - 1] == ' ')
        len--;
    out[len] = '\0';
}

void status_note_output(struct runner *tr, const char *output)
{
    quote(output, tr->readiness_output);
}

void status_note_last_words(struct runner *tr, const char *source, const char *output)
{
    char line[RUNNER_OUTPUT_MAX + 1], text[TEXT_MAX];

    quote(output, line);
    if (line[0] == '\0' || !str_is_empty(tr->status.last_words) ||
        task_state_is_terminal(tr->status.state))
        return;
    (void)snprintf(text, sizeof(text), "%s: %s", source, line);
    status_set_text(tr, &tr->status.last_words, text);
}

/* A program that has served may exchange one port for another, as many do after their first setup. */
static uint64_t first_deaf_port(const struct runner *tr, const struct u64_list *open)
{
    const struct u64_list *owed = &tr->task->owed_ports;

    if ((tr->status.state == TASK_RUNNING || tr->task->may_exchange_ports) &&
        open->count >= owed->count)
        return 0;
    for (size_t i = 0; i < owed->count; i++)
        if (!port_numbers_have(open, owed->items[i]))
            return owed->items[i];
    return 0;
}

void status_note_ports(struct runner *tr, const struct u64_list *open)
{
    struct u64_list *known = &tr->status.listened;
    const size_t before = known->count;
    size_t kept = 0, early = 0;
    uint64_t *added;

    if (tr->task == nullptr || task_state_is_terminal(tr->status.state))
        return;
    tr->deaf_port = first_deaf_port(tr, open);
    for (size_t i = 0; i < before && tr->deaf_port == 0; i++)
        if (port_numbers_have(open, known->items[i])) {
            known->items[kept++] = known->items[i];
            early += i < tr->status.early_ports;
        }
    known->count = kept;
    for (size_t i = 0; i < open->count && tr->deaf_port == 0; i++)
        if (!port_numbers_have(known, open->items[i]) && (added = LIST_ADD(known)) != nullptr)
            *added = open->items[i];
    tr->status.early_ports = (uint32_t)(tr->status.state < TASK_RUNNING ? known->count : early);
    /* An earlier change is reported with that state. */
    if (tr->status.state == TASK_RUNNING && (kept != before || kept != known->count))
        status_changed(tr);
}

static bool reports_deaf_port(struct runner *tr)
{
    uint64_t port = tr->deaf_port;
    char text[TEXT_MAX];

    if (port == 0 && tr->task != nullptr && tr->status.listened.count == 0)
        port = first_deaf_port(tr, &tr->status.listened); /* before the first look */
    if (port == 0)
        return false;
    (void)snprintf(
        text, sizeof(text),
        "its program does not listen on port %" PRIu64
        ", as its predecessor did; make it listen on 0.0.0.0, or stop publishing that port",
        port);
    set_details(tr, TASK_CAUSE_READINESS, "not ready", text);
    return true;
}

static void report_start(struct runner *tr, wall_ns wall)
{
    char text[TEXT_MAX];

    for (unsigned position = 0; position <= tr->sidecars.count; position++) {
        unsigned number = sidecars_start_order(&tr->sidecars, position);
        const struct runner_container *c = &tr->containers[number];

        if (c->started && !c->awaits_health && !c->awaits_hooks)
            continue;
        if (c->started && c->awaits_hooks) {
            set_details(tr, TASK_CAUSE_HOOKS,
                        blame(tr, number, "running its post_start hooks", text), NULL);
        } else if (c->started && number != MAIN_CONTAINER) {
            (void)snprintf(text, sizeof(text), "waiting for sidecar %s to become healthy",
                           sidecars_get(&tr->sidecars, number)->name);
            set_details(tr, TASK_CAUSE_SIDECAR, text, NULL);
        } else if (tr->status.cause != TASK_CAUSE_UNKNOWN) {
            set_details(tr, TASK_CAUSE_UNKNOWN, "starting", NULL);
        }
        return;
    }
    if (tr->readiness == RUNNER_READY && !reports_deaf_port(tr))
        status_advance(tr, TASK_RUNNING, "started", wall);
}

static void report_not_ready(struct runner *tr)
{
    char text[TEXT_MAX];

    (void)snprintf(text, sizeof(text), "readiness check fails%s%s",
                   tr->readiness_output[0] == '\0' ? "" : ": ", tr->readiness_output);
    set_details(tr, TASK_CAUSE_READINESS, "not ready", text);
}

/* While readiness or role is unchecked, the status stays what the previous daemon reported. */
void status_update(struct runner *tr, wall_ns wall)
{
    if (!tr->settled || task_state_is_terminal(tr->status.state))
        return;
    if (tr->knows_role && tr->status.primary != tr->is_primary) {
        tr->status.primary = tr->is_primary;
        status_changed(tr);
    }
    find_outcome(tr);
    if (runner_is_ending(tr)) {
        report_outcome(tr, wall);
    } else if (tr->readiness == RUNNER_NOT_READY) {
        /* The saved assignment may be older than the last report, and managers ignore a lower state. */
        if (tr->task != NULL && tr->task->status.state == TASK_RUNNING)
            status_advance(tr, TASK_RUNNING, "adopted", wall);
        report_not_ready(tr);
    } else if (tr->status.state == TASK_STARTING) {
        report_start(tr, wall);
    } else if (tr->status.state == TASK_RUNNING && tr->readiness == RUNNER_READY &&
               (tr->stopping || !reports_deaf_port(tr)) && tr->status.cause != TASK_CAUSE_UNKNOWN) {
        set_details(tr, TASK_CAUSE_UNKNOWN, "started", NULL);
    }
}
