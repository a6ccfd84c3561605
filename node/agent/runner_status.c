/* node/agent/runner_status.c - Derives a task's reported status from the state of its containers. */
#include "node/agent/runner_status.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/slice.h"
#include "base/utf8.h"

#define TEXT_MAX 1024

void status_changed(struct unit *u)
{
    u->dirty = true;
    u->acknowledged = false;
}

/* A text that cannot be encoded would hold back the reports of all tasks. */
void status_set_text(struct unit *u, char **member, const char *raw)
{
    char text[TEXT_MAX];

    (void)snprintf(text, sizeof(text), "%s", str_or_empty(raw));
    utf8_repair(text);
    if (strcmp(str_or_empty(*member), text) == 0)
        return;
    status_changed(u);
    if (str_set(member, text) < 0)
        str_clear(member); /* an old text would be wrong */
}

/* A running task is healthy unless there is a cause. */
static void set_details(struct unit *u, enum task_cause cause, const char *message, const char *err)
{
    if (u->status.cause != (uint32_t)cause)
        status_changed(u);
    u->status.cause = cause;
    u->status.healthy = u->status.state == TASK_RUNNING && cause == TASK_CAUSE_UNKNOWN;
    status_set_text(u, &u->status.message, message);
    status_set_text(u, &u->status.err, err);
}

void status_advance(struct unit *u, enum task_state state, const char *message, wall_ns wall)
{
    if (state <= u->status.state)
        return;
    u->status.state = state;
    u->status.timestamp = wall;
    set_details(u, TASK_CAUSE_UNKNOWN, message, NULL);
    status_changed(u);
}

/* `err`, with the name of the container if that is a sidecar. */
static const char *blame(const struct unit *u, unsigned number, const char *err, char out[TEXT_MAX])
{
    const struct sidecar *s = sidecars_get(&u->sidecars, number);

    if (s == NULL || err == NULL)
        return err;
    (void)snprintf(out, TEXT_MAX, "sidecar %s: %s", s->name, err);
    return out;
}

void status_retrying(struct unit *u, enum task_cause cause, const char *err)
{
    char text[TEXT_MAX];

    status_set_text(u, &u->status.err, blame(u, u->current, err, text));
    if (u->status.state < TASK_STARTING) /* later ones belong to status_update() */
        u->status.cause = cause;
}

void status_waiting(struct unit *u)
{
    char text[TEXT_MAX];

    if (u->status.state >= TASK_STARTING) /* later ones belong to status_update() */
        return;
    (void)snprintf(text, sizeof(text), "waiting for task %.12s to stop", u->rival.text);
    set_details(u, TASK_CAUSE_RIVAL, text, NULL);
}

/* --- The end */

static void decide(struct unit *u, struct unit_outcome outcome, unsigned number, const char *err)
{
    char text[TEXT_MAX];

    if (unit_is_ending(u))
        return;
    u->outcome = outcome;
    status_set_text(u, &u->outcome.err, blame(u, number, err, text));
}

void status_fail(struct unit *u, unsigned number, enum task_cause cause, const char *err)
{
    struct unit_outcome outcome = { .state = TASK_FAILED, .message = "failed", .cause = cause };

    if (u->status.state < TASK_STARTING && !u->containers[number].started) {
        outcome.state = TASK_REJECTED;
        outcome.message = "preparing";
    } else if (u->containers[number].exists && !u->containers[number].started) {
        outcome.message = "starting";
    }
    decide(u, outcome, number, err);
}

void status_shut_down(struct unit *u)
{
    const char *message = u->cut_off != NULL ? u->cut_off : "shutdown";

    decide(u, (struct unit_outcome){ .state = TASK_SHUTDOWN, .message = message }, MAIN_CONTAINER,
           NULL);
}

static void decide_by_exit(struct unit *u, unsigned number)
{
    const struct unit_container *c = &u->containers[number];
    char err[128];

    if (u->stopping || u->cut_off != NULL) {
        status_shut_down(u);
    } else if (c->exit_code != 0 || c->oom_killed) {
        (void)snprintf(err, sizeof(err), "non-zero exit (%" PRId64 ")%s", c->exit_code,
                       c->oom_killed ? ": killed, out of memory" : "");
        status_fail(u, number, TASK_CAUSE_UNKNOWN, err);
    } else if (number != MAIN_CONTAINER) {
        status_fail(u, number, TASK_CAUSE_UNKNOWN, "exited (0) before the main container");
    } else {
        decide(u, (struct unit_outcome){ .state = TASK_COMPLETE, .message = "finished" }, number,
               NULL);
    }
}

/* A new daemon may find several exits; the earliest caused the others. */
static void find_outcome(struct unit *u)
{
    const struct unit_container *first = NULL;

    for (unsigned i = 0; i <= u->sidecars.count; i++) {
        const struct unit_container *c = &u->containers[i];

        if (c->unhealthy)
            status_fail(u, i, TASK_CAUSE_UNKNOWN, "dockerexec: unhealthy container"); /* as Swarm */
        if (c->exited && (first == NULL || c->exited_at < first->exited_at))
            first = c;
    }
    if (first != NULL)
        decide_by_exit(u, (unsigned)(first - u->containers));
}

bool unit_is_active(const struct unit *u)
{
    for (unsigned i = 0; i < TASK_CONTAINERS_MAX; i++)
        if (unit_container_runs(&u->containers[i]))
            return true;
    return u->token != 0 && u->operation == AGENT_CONTAINER_START &&
           !u->containers[u->current].exited;
}

static void report_outcome(struct unit *u, wall_ns wall)
{
    const struct unit_container *c = &u->containers[MAIN_CONTAINER];

    if (unit_is_active(u)) {
        set_details(u, TASK_CAUSE_STOPPING, "stopping the task", u->outcome.err);
        return;
    }
    if (c->exited && u->status.container != NULL) {
        u->status.container->exit_code = c->exit_code;
        u->status.container->pid = 0;
    }
    status_advance(u, u->outcome.state, u->outcome.message, wall);
    set_details(u, u->outcome.cause, u->outcome.message, u->outcome.err);
}

/* --- While it starts and runs */

void status_note_output(struct unit *u, const char *output)
{
    size_t len = 0;

    for (; output != NULL && output[len] != '\0' && len < UNIT_OUTPUT_MAX; len++) {
        unsigned char c = (unsigned char)output[len];

        u->readiness_output[len] = (char)(c < ' ' ? ' ' : c > '~' ? '?' : c);
    }
    while (len > 0 && u->readiness_output[len - 1] == ' ')
        len--;
    u->readiness_output[len] = '\0';
}

static void report_start(struct unit *u, wall_ns wall)
{
    char text[TEXT_MAX];

    for (unsigned position = 0; position <= u->sidecars.count; position++) {
        unsigned number = sidecars_start_order(&u->sidecars, position);
        const struct unit_container *c = &u->containers[number];

        if (c->started && !c->awaits_health)
            continue;
        if (c->started && number != MAIN_CONTAINER) {
            (void)snprintf(text, sizeof(text), "waiting for sidecar %s to become healthy",
                           sidecars_get(&u->sidecars, number)->name);
            set_details(u, TASK_CAUSE_SIDECAR, text, NULL);
        } else if (u->status.cause != TASK_CAUSE_UNKNOWN) {
            set_details(u, TASK_CAUSE_UNKNOWN, "starting", NULL);
        }
        return;
    }
    if (u->readiness == UNIT_READY)
        status_advance(u, TASK_RUNNING, "started", wall);
}

static void report_not_ready(struct unit *u)
{
    char text[TEXT_MAX];

    (void)snprintf(text, sizeof(text), "readiness check fails%s%s",
                   u->readiness_output[0] == '\0' ? "" : ": ", u->readiness_output);
    set_details(u, TASK_CAUSE_READINESS, "not ready", text);
}

/* While readiness is unchecked, the status stays what the previous daemon reported. */
void status_update(struct unit *u, wall_ns wall)
{
    if (!u->settled || task_state_is_terminal(u->status.state))
        return;
    find_outcome(u);
    if (unit_is_ending(u)) {
        report_outcome(u, wall);
    } else if (u->readiness == UNIT_NOT_READY) {
        /* The saved assignment may be older than the last report, and managers ignore a lower state. */
        if (u->task != NULL && u->task->status.state == TASK_RUNNING)
            status_advance(u, TASK_RUNNING, "adopted", wall);
        report_not_ready(u);
    } else if (u->status.state == TASK_STARTING) {
        report_start(u, wall);
    } else if (u->status.state == TASK_RUNNING && u->readiness == UNIT_READY &&
               u->status.cause != TASK_CAUSE_UNKNOWN) {
        set_details(u, TASK_CAUSE_UNKNOWN, "started", NULL);
    }
}
