/* node/agent/runner.c - Implements the task runner, which takes one task through the steps listed in
 * runner.h. Everything here is a function of the runner's fields, so any step may be the first one
 * after a restart. */
#include "node/agent/runner.h"

#include <errno.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "node/agent/runner_status.h"

#define RETRY_FIRST_NS       (200 * NS_PER_MS)
#define RETRY_MAX_NS         (30 * NS_PER_S)
#define PREPARE_ATTEMPTS_MAX 10 /* then a temporary error counts as permanent */

static enum task_state desired(const struct unit *u)
{
    return u->task == NULL ? TASK_REMOVE : u->task->desired_state;
}

static bool has_started(const struct unit *u)
{
    return u->containers[sidecars_start_order(&u->sidecars, 0)].started;
}

static bool is_unwanted(const struct unit *u)
{
    return desired(u) >= TASK_SHUTDOWN || u->cut_off != NULL;
}

/* --- One writer */

bool unit_may_start(const struct unit *u)
{
    return u->token == 0 && desired(u) >= TASK_RUNNING && !is_unwanted(u) && !unit_is_ending(u) &&
           u->containers[MAIN_CONTAINER].exists && !has_started(u);
}

bool unit_waits_for(const struct unit *u, const struct unit *other)
{
    bool stops = is_unwanted(other) || !task_is_live(other->task) || unit_is_ending(other);

    return other != u &&
           exclusive_resources_must_wait(u->task, &u->resources, &other->resources,
                                         stops ? RIVAL_STOPS : RIVAL_STAYS) &&
           unit_is_active(other);
}

/* --- What next */

static int choose(struct unit *u, enum agent_operation_kind kind, unsigned number)
{
    u->current = number;
    return (int)kind;
}

/* The main container is created first, because the sidecars get its anonymous volumes. */
static int next_preparation(struct unit *u, wall_ns wall)
{
    status_advance(u, TASK_PREPARING, "preparing", wall);
    for (unsigned i = 0; i <= u->sidecars.count; i++)
        if (!u->containers[i].has_image)
            return choose(u, AGENT_IMAGE_ENSURE, i);
    if (!u->has_sandbox)
        return choose(u, AGENT_SANDBOX_CREATE, MAIN_CONTAINER);
    for (unsigned i = 0; i <= u->sidecars.count; i++)
        if (!u->containers[i].exists)
            return choose(u, AGENT_CONTAINER_CREATE, i);
    status_advance(u, TASK_READY, "prepared", wall);
    return UNIT_NOTHING;
}

static int next_towards_running(struct unit *u, wall_ns wall)
{
    if (!has_started(u)) {
        int op = next_preparation(u, wall);

        if (op != UNIT_NOTHING || desired(u) < TASK_RUNNING)
            return op;
        if (!id_is_none(&u->rival)) {
            status_waiting(u);
            return UNIT_NOTHING;
        }
        status_advance(u, TASK_STARTING, "starting", wall);
    }
    if (!u->has_sandbox) /* adopted: the overlay must know it again */
        return choose(u, AGENT_SANDBOX_CREATE, MAIN_CONTAINER);
    for (unsigned position = 0; position <= u->sidecars.count; position++) {
        unsigned number = sidecars_start_order(&u->sidecars, position);

        if (!u->containers[number].started)
            return choose(u, AGENT_CONTAINER_START, number);
        if (u->containers[number].awaits_health)
            break;
    }
    return UNIT_NOTHING;
}

/* Looks at all numbers: of a task whose row is gone, only the containers are known. */
static int next_release(struct unit *u)
{
    for (unsigned position = TASK_CONTAINERS_MAX; position-- > 0;) {
        unsigned number = sidecars_start_order(&u->sidecars, position);

        if (unit_container_runs(&u->containers[number]))
            return choose(u, AGENT_CONTAINER_STOP, number);
    }
    for (unsigned i = TASK_CONTAINERS_MAX; i-- > 0;) /* one that ran has logs */
        if (u->containers[i].exists && (u->task == NULL || !u->containers[i].started))
            return choose(u, AGENT_CONTAINER_REMOVE, i);
    if (u->has_sandbox)
        return choose(u, AGENT_SANDBOX_DESTROY, MAIN_CONTAINER);
    return UNIT_NOTHING;
}

/* Compares a task with what was observed at start. One that ran before and does not any more has
 * failed; it is not started again. False: no memory. */
static bool settle(struct unit *u, wall_ns wall)
{
    struct fault why = { "" };
    int rc = sidecars_read(&u->task->spec, &u->sidecars, &why);

    if (rc == -ENOMEM)
        return false;
    u->settled = true;
    for (unsigned i = 0; i < TASK_CONTAINERS_MAX; i++) /* the last daemon may have stopped it */
        if (u->containers[i].exited && desired(u) >= TASK_SHUTDOWN)
            u->stopping = true;
    if (rc < 0)
        status_fail(u, MAIN_CONTAINER, TASK_CAUSE_UNKNOWN, why.text);
    if (has_started(u))
        status_advance(u, TASK_STARTING, "adopted", wall);
    status_update(u, wall); /* an exit explains more than a missing container */
    for (unsigned i = 0; i <= u->sidecars.count && u->status.state >= TASK_STARTING; i++)
        if (!u->containers[i].exists)
            status_fail(u, i, TASK_CAUSE_UNKNOWN, "its container is no longer on this host");
    return true;
}

int unit_next(struct unit *u, mono_ns now, wall_ns wall)
{
    bool unwanted = is_unwanted(u);

    if (!u->settled && u->task != NULL && !settle(u, wall))
        u->retry_at = mono_after(now, RETRY_FIRST_NS);
    if (u->token != 0) {
        bool pulls = u->operation == AGENT_IMAGE_ENSURE;

        return unwanted && pulls && !u->stopping ? AGENT_IMAGE_PULL_CANCEL : UNIT_NOTHING;
    }
    if (now < u->retry_at)
        return UNIT_NOTHING;
    if (unwanted && !unit_is_active(u))
        status_shut_down(u);
    status_update(u, wall);
    if (unwanted || unit_is_ending(u))
        return next_release(u);
    return next_towards_running(u, wall);
}

bool unit_is_gone(const struct unit *u)
{
    for (unsigned i = 0; i < TASK_CONTAINERS_MAX; i++)
        if (u->containers[i].exists)
            return false;
    return u->task == NULL && u->token == 0 && !u->has_sandbox;
}

/* --- What happened */

static bool is_temporary(int err)
{
    return err == ERR_UNAVAILABLE || err == ERR_TIMEOUT || err == ERR_FULL || err == -EAGAIN ||
           err == -ENOMEM || err == -ETIMEDOUT || err == -ECONNREFUSED || err == -ENETUNREACH;
}

bool unit_tries_again(int err, unsigned attempts)
{
    return is_temporary(err) && attempts < PREPARE_ATTEMPTS_MAX;
}

mono_ns unit_back_off(unsigned attempts)
{
    mono_ns delay = RETRY_FIRST_NS << MIN(attempts, 10u);

    return MIN(delay, RETRY_MAX_NS);
}

static void set_exit(struct unit_container *c, int64_t exit_code, bool oom_killed, wall_ns when)
{
    c->started = c->exited = true; /* the exit can arrive before the result of the start */
    c->exit_code = exit_code;
    c->oom_killed = oom_killed;
    c->exited_at = when;
}

/* The status describes the main container. */
static void take_container(struct unit *u, unsigned number, const struct container_status *c)
{
    struct container_status *copy;

    if (c == NULL || number != MAIN_CONTAINER)
        return;
    copy = calloc(1, sizeof(*copy));
    if (copy == NULL || fields_copy(&container_status_type, c, copy) < 0) {
        free(copy);
        return; /* only for show */
    }
    if (u->status.container != NULL)
        fields_deinit(&container_status_type, u->status.container);
    free(u->status.container);
    u->status.container = copy;
}

static void operation_failed(struct unit *u, const struct agent_result *r, mono_ns now)
{
    bool towards_running =
        u->operation == AGENT_IMAGE_ENSURE || u->operation == AGENT_SANDBOX_CREATE ||
        u->operation == AGENT_CONTAINER_CREATE || u->operation == AGENT_CONTAINER_START;

    if (u->stopping && towards_running)
        return; /* a cancelled pull: what it was for is not wanted any more */
    u->attempts++;
    if (towards_running) {
        const char *why = r->message == NULL ? err_text(r->err) : r->message;
        enum task_cause cause =
            u->operation == AGENT_IMAGE_ENSURE ? TASK_CAUSE_IMAGE : TASK_CAUSE_UNKNOWN;

        if (!unit_tries_again(r->err, u->attempts)) {
            u->attempts = 0;
            status_fail(u, u->current, cause, why);
            return;
        }
        status_retrying(u, cause, why);
    }
    u->retry_at = mono_after(now, unit_back_off(u->attempts));
}

static void operation_succeeded(struct unit *u, const struct agent_result *r, wall_ns wall)
{
    struct unit_container *c = &u->containers[u->current];

    switch (u->operation) {
    case AGENT_IMAGE_ENSURE:
        c->has_image = true;
        break;
    case AGENT_SANDBOX_CREATE:
        u->has_sandbox = true;
        break;
    case AGENT_CONTAINER_CREATE:
        c->exists = true;
        take_container(u, u->current, r->container);
        break;
    case AGENT_CONTAINER_START:
        take_container(u, u->current, r->container);
        c->started = true;
        c->awaits_health = r->awaits_health;
        if (r->awaits_readiness)
            u->readiness = UNIT_UNCHECKED;
        break;
    case AGENT_CONTAINER_STOP:
        if (!c->exited)
            set_exit(c, 0, /*oom_killed=*/false, wall);
        break;
    case AGENT_CONTAINER_REMOVE:
        c->exists = false;
        break;
    case AGENT_SANDBOX_DESTROY:
        u->has_sandbox = false;
        break;
    case AGENT_NETWORK_SET:
    case AGENT_NETWORK_REMOVE:
    case AGENT_IMAGE_PULL_CANCEL:
    case AGENT_IMAGE_PREPULL:
        UNREACHABLE("no operation of a unit");
    }
}

/* Operations that have succeeded when there was nothing to do. */
static bool is_release(enum agent_operation_kind kind)
{
    return kind == AGENT_CONTAINER_STOP || kind == AGENT_CONTAINER_REMOVE ||
           kind == AGENT_SANDBOX_DESTROY;
}

void unit_begin(struct unit *u, enum agent_operation_kind kind, uint64_t token)
{
    if (kind == AGENT_CONTAINER_STOP || kind == AGENT_IMAGE_PULL_CANCEL)
        u->stopping = true;
    if (kind == AGENT_IMAGE_PULL_CANCEL)
        return; /* the pull itself stays the operation in progress */
    CHECK(u->token == 0);
    u->token = token;
    u->operation = kind;
}

void unit_result(struct unit *u, const struct agent_result *r, mono_ns now, wall_ns wall)
{
    CHECK(r->token == u->token);
    u->token = 0;
    if (r->err < 0 && !(r->err == ERR_NOT_FOUND && is_release(u->operation))) {
        operation_failed(u, r, now);
    } else {
        u->attempts = 0;
        u->retry_at = 0;
        operation_succeeded(u, r, wall);
    }
    status_update(u, wall);
}

void unit_event(struct unit *u, const struct agent_event *e, wall_ns wall)
{
    struct unit_container *c = &u->containers[e->container];

    switch (e->kind) {
    case AGENT_EXITED:
        set_exit(c, e->exit_code, e->oom_killed, wall);
        break;
    case AGENT_HEALTHY:
        c->awaits_health = false;
        break;
    case AGENT_UNHEALTHY:
        c->unhealthy = unit_container_runs(c) && !u->stopping;
        break;
    case AGENT_READY:
    case AGENT_NOT_READY:
        u->readiness = e->kind == AGENT_READY ? UNIT_READY : UNIT_NOT_READY;
        status_note_output(u, e->output);
        status_changed(u); /* after a restart, the managers' status may not be the saved one */
        break;
    }
    status_update(u, wall);
}

void unit_progress(struct unit *u, const char *message)
{
    if (u->token == 0 || u->operation != AGENT_IMAGE_ENSURE || u->status.state != TASK_PREPARING ||
        str_set(&u->status.message, message) < 0)
        return;
    status_changed(u);
}

/* --- At start */

void unit_observe(struct unit *u, const struct agent_observed *o, wall_ns wall)
{
    struct unit_container *c = &u->containers[o->number];

    *c = (struct unit_container){ .has_image = true,
                                  .exists = true,
                                  .started = o->started || o->running,
                                  .awaits_health = o->awaits_health };
    if (o->awaits_readiness)
        u->readiness = UNIT_UNCHECKED;
    take_container(u, o->number, o->container);
    if (o->started && !o->running)
        set_exit(c, o->exit_code, o->oom_killed, o->finished != 0 ? o->finished : wall);
}

void unit_cut_off(struct unit *u, const char *why)
{
    if (!unit_is_ending(u) && u->cut_off == NULL)
        u->cut_off = why;
}

void unit_deinit(struct unit *u)
{
    fields_deinit(&task_status_type, &u->status);
    sidecars_clear(&u->sidecars);
    exclusive_resources_deinit(&u->resources);
    str_clear(&u->outcome.err);
}
