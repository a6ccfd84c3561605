/* node/worker/agent/runner.c - Implements the task runner, which takes one task through the steps listed in
 * runner.h. Everything here is a function of the runner's fields, so any step may be the first one
 * after a restart. */
#include "node/worker/agent/runner.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/time/backoff.h"
#include "node/shared/object/compose_view.h"
#include "node/shared/object/labels.h"
#include "node/worker/agent/runner_lease.h"
#include "node/worker/agent/runner_status.h"

#define RETRY_FIRST_NS       (200 * NS_PER_MS)
#define RETRY_AFTER_MAX_NS   (300 * NS_PER_S) /* half the default deadline of an update */
#define LATE_FIRST_NS        (300 * NS_PER_S)
#define LATE_MAX_NS          (3600 * NS_PER_S)
#define RETRY_MAX_NS         (30 * NS_PER_S)
#define SHORT_RUN_NS         (10 * (wall_ns)NS_PER_S)
#define SHORT_RUNS_MAX       3
#define PREPARE_ATTEMPTS_MAX 10 /* then a temporary error counts as permanent */

static enum task_state desired(const struct runner *tr)
{
    if (tr->task == NULL)
        return TASK_REMOVE;
    return tr->task->order != TASK_ORDER_NONE && tr->task->desired_state < TASK_SHUTDOWN
               ? TASK_SHUTDOWN
               : tr->task->desired_state;
}

static bool has_started(const struct runner *tr)
{
    return tr->containers[sidecars_start_order(&tr->sidecars, 0)].started;
}

static bool is_unwanted(const struct runner *tr)
{
    return desired(tr) >= TASK_SHUTDOWN || tr->cut_off != NULL;
}

/* --- Sidecars that restart alone */

static unsigned short_runs_of(const struct runner_container *c)
{
    return c->exited_at - c->started_at < SHORT_RUN_NS ? c->short_runs + 1 : 0;
}

bool runner_restarts_alone(const struct runner *tr, unsigned number)
{
    const struct runner_container *c = &tr->containers[number];
    const char *policy;

    if (!c->exited || c->is_lost || tr->stopping || is_unwanted(tr) ||
        tr->status.state != TASK_RUNNING)
        return false;
    policy = compose_restart_of(tr->task, sidecars_get(&tr->sidecars, number));
    return (strcmp(policy, "always") == 0 || (policy[0] != '\0' && c->exit_code != 0)) &&
           short_runs_of(c) <= SHORT_RUNS_MAX;
}

static void forget_exits(struct runner *tr)
{
    for (unsigned i = 1; i <= tr->sidecars.count; i++) {
        struct runner_container *c = &tr->containers[i];

        if (!runner_restarts_alone(tr, i))
            continue;
        c->short_runs = short_runs_of(c);
        c->started = c->exited = c->awaits_health = false;
    }
}

/* --- Waiting for other tasks */

bool runner_may_be_blocked(const struct runner *tr)
{
    if (tr->token != 0 || is_unwanted(tr) || runner_is_ending(tr) || has_started(tr))
        return false;
    if (tr->sandbox != RUNNER_SANDBOX_READY)
        return tr->resources.host_ports.count > 0;
    return desired(tr) >= TASK_RUNNING && tr->containers[MAIN_CONTAINER].exists;
}

bool runner_waits_for(const struct runner *tr, const struct runner *other)
{
    bool is_being_released = is_unwanted(other) || runner_is_ending(other);
    bool stops = is_being_released || !task_is_live(other->task);

    if (other == tr)
        return false;
    /* Wait for `other` to release any host port that this task needs. The leader reassigns a port
     * as soon as its task has ended. But the port stays bound until that task's sandbox (its
     * network namespace) is destroyed.
     *
     * Wait only for a task that is shutting down. Such a task never waits for another, so this
     * cannot deadlock. */
    if (tr->sandbox != RUNNER_SANDBOX_READY)
        return is_being_released && other->sandbox != RUNNER_SANDBOX_NONE &&
               task_ports_find_clash(&tr->resources.host_ports, &other->resources.host_ports) !=
                   NULL;
    return exclusive_resources_must_wait(tr->task, &tr->resources, &other->resources,
                                         stops ? OTHER_TASK_STOPS : OTHER_TASK_STAYS) &&
           runner_is_active(other);
}

/* --- What next */

static int choose(struct runner *tr, enum agent_operation_kind kind, unsigned number)
{
    tr->current = number;
    return (int)kind;
}

static int await_blocker(struct runner *tr)
{
    status_waiting(tr);
    return RUNNER_NOTHING;
}

/* The main container is created first, because the sidecars get its anonymous volumes. */
static int next_preparation(struct runner *tr, wall_ns wall)
{
    status_advance(tr, TASK_PREPARING, "preparing", wall);
    for (unsigned i = 0; i <= tr->sidecars.count; i++)
        if (!tr->containers[i].has_image)
            return choose(tr, AGENT_IMAGE_ENSURE, i);
    if (tr->sandbox != RUNNER_SANDBOX_READY) {
        if (!id_is_none(&tr->blocker))
            return await_blocker(tr);
        status_resume_preparing(tr);
        return choose(tr, AGENT_SANDBOX_CREATE, MAIN_CONTAINER);
    }
    for (unsigned i = 0; i <= tr->sidecars.count; i++)
        if (!tr->containers[i].exists)
            return choose(tr, AGENT_CONTAINER_CREATE, i);
    status_advance(tr, TASK_READY, "prepared", wall);
    return RUNNER_NOTHING;
}

static int next_towards_running(struct runner *tr, mono_ns now, wall_ns wall)
{
    if (!has_started(tr)) {
        int op = next_preparation(tr, wall);

        if (op != RUNNER_NOTHING || desired(tr) < TASK_RUNNING || runner_lacks_lease(tr, now))
            return op;
        if (!id_is_none(&tr->blocker))
            return await_blocker(tr);
        status_advance(tr, TASK_STARTING, "starting", wall);
    }
    /* If the task was taken over after a daemon restart, register its sandbox with the overlay
     * network again. */
    if (tr->sandbox != RUNNER_SANDBOX_READY)
        return choose(tr, AGENT_SANDBOX_CREATE, MAIN_CONTAINER);
    for (unsigned position = 0; position <= tr->sidecars.count; position++) {
        unsigned number = sidecars_start_order(&tr->sidecars, position);

        if (!tr->containers[number].started)
            return choose(tr, AGENT_CONTAINER_START, number);
        if (tr->containers[number].awaits_health || tr->containers[number].awaits_hooks)
            break;
    }
    return RUNNER_NOTHING;
}

/* Looks at all numbers: of a task whose row is gone, only the containers are known. */
static int next_release(struct runner *tr)
{
    for (unsigned position = TASK_CONTAINERS_MAX; position-- > 0;) {
        unsigned number = sidecars_start_order(&tr->sidecars, position);

        if (runner_container_runs(&tr->containers[number]))
            return choose(tr, AGENT_CONTAINER_STOP, number);
    }
    for (unsigned i = TASK_CONTAINERS_MAX; i-- > 0;) /* one that ran has logs */
        if (tr->containers[i].exists && (tr->task == NULL || !tr->containers[i].started))
            return choose(tr, AGENT_CONTAINER_REMOVE, i);
    if (tr->sandbox != RUNNER_SANDBOX_NONE)
        return choose(tr, AGENT_SANDBOX_DESTROY, MAIN_CONTAINER);
    return RUNNER_NOTHING;
}

/* Compares a task with what was observed at start. One that ran before and does not any more has
 * failed; it is not started again. False: no memory. */
static bool settle(struct runner *tr, wall_ns wall)
{
    struct errmsg why = { "" };
    int rc = sidecars_read(&tr->task->spec, &tr->sidecars, &why);

    if (rc == -ENOMEM)
        return false;
    tr->settled = true;
    for (unsigned i = 0; i < TASK_CONTAINERS_MAX; i++) /* the last daemon may have stopped it */
        if (tr->containers[i].exited && desired(tr) >= TASK_SHUTDOWN)
            tr->stopping = true;
    if (rc < 0)
        status_fail(tr, MAIN_CONTAINER, TASK_CAUSE_UNKNOWN, why.text);
    if (has_started(tr))
        status_advance(tr, TASK_STARTING, "adopted", wall);
    status_update(tr, wall); /* an exit explains more than a missing container */
    for (unsigned i = 0; i <= tr->sidecars.count && tr->status.state >= TASK_STARTING; i++)
        if (!tr->containers[i].exists)
            status_fail(tr, i, TASK_CAUSE_MACHINE, "its container is no longer on this host");
    return true;
}

/* Marks slowly starting containers as unhealthy once the task's grace period is over. The period
 * begins when the first of them fails its health check during startup (`is_late`). A slow start
 * cannot be told from a hang. So the period is limited, but doubles with each restart of the task,
 * up to LATE_MAX_NS. */
static void limit_late_start(struct runner *tr, mono_ns now)
{
    for (unsigned i = 0; i < TASK_CONTAINERS_MAX && tr->task != NULL; i++) {
        struct runner_container *c = &tr->containers[i];

        if (!c->is_late || !c->awaits_health || !runner_container_runs(c) || tr->stopping)
            continue;
        if (tr->late_until == 0)
            tr->late_until = mono_after(
                now, backoff_doubling(LATE_FIRST_NS, LATE_MAX_NS, tr->task->restart_count));
        c->unhealthy = now >= tr->late_until;
    }
}

int runner_next(struct runner *tr, mono_ns now, wall_ns wall)
{
    bool unwanted = is_unwanted(tr);

    limit_late_start(tr, now);
    if (!tr->settled && tr->task != NULL && !settle(tr, wall))
        tr->retry_at = mono_after(now, RETRY_FIRST_NS);
    if (tr->token != 0) {
        bool pulls = tr->operation == AGENT_IMAGE_ENSURE;

        return unwanted && pulls && !tr->stopping ? AGENT_IMAGE_PULL_CANCEL : RUNNER_NOTHING;
    }
    if (now < tr->retry_at)
        return RUNNER_NOTHING;
    if (unwanted && !runner_is_active(tr))
        status_shut_down(tr);
    status_update(tr, wall);
    if (unwanted || runner_is_ending(tr))
        return next_release(tr);
    forget_exits(tr);
    return next_towards_running(tr, now, wall);
}

bool runner_is_gone(const struct runner *tr)
{
    for (unsigned i = 0; i < TASK_CONTAINERS_MAX; i++)
        if (tr->containers[i].exists)
            return false;
    return tr->task == NULL && tr->token == 0 && tr->sandbox == RUNNER_SANDBOX_NONE;
}

/* --- What happened */

static bool is_temporary(int err)
{
    return err == ERR_UNAVAILABLE || err == ERR_TIMEOUT || err == ERR_FULL || err == -EAGAIN ||
           err == -ENOMEM || err == -ETIMEDOUT || err == -ECONNREFUSED || err == -ENETUNREACH;
}

bool runner_tries_again(int err, unsigned attempts)
{
    return is_temporary(err) && attempts < PREPARE_ATTEMPTS_MAX;
}

/* A long pause counts as several attempts, so that a task is still given up within minutes. */
mono_ns runner_back_off(unsigned *attempts, mono_ns retry_after)
{
    mono_ns own = backoff_doubling(RETRY_FIRST_NS, RETRY_MAX_NS, (uint64_t)*attempts + 1);
    mono_ns asked = MIN(retry_after, RETRY_AFTER_MAX_NS);

    *attempts += (unsigned)(asked / RETRY_MAX_NS);
    return MAX(own, asked);
}

static void set_exit(struct runner_container *c, int64_t exit_code, bool oom_killed, wall_ns when)
{
    c->started = c->exited = true; /* the exit can arrive before the result of the start */
    c->exit_code = exit_code;
    c->oom_killed = oom_killed;
    c->exited_at = when;
}

static void replace_container_status(struct runner *tr, const struct container_status *c)
{
    struct container_status *copy = calloc(1, sizeof(*copy));

    if (copy == NULL || fields_copy(&container_status_type, c, copy) < 0) {
        free(copy);
        return; /* only for show */
    }
    if (tr->status.container != NULL)
        fields_deinit(&container_status_type, tr->status.container);
    free(tr->status.container);
    tr->status.container = copy;
}

/* Records the status of one of the task's containers. The task's status gets the main container's
 * status in full. About sidecars, it only says whether any of them has volumes. */
static void take_container(struct runner *tr, unsigned number, const struct container_status *c)
{
    if (c == NULL)
        return;
    tr->containers[number].has_volumes = c->has_volumes;
    if (number == MAIN_CONTAINER)
        replace_container_status(tr, c);
    for (unsigned i = 1; i < TASK_CONTAINERS_MAX && tr->status.container != NULL; i++)
        if (tr->containers[i].has_volumes)
            tr->status.container->sidecar_has_volumes = true;
}

static void operation_failed(struct runner *tr, const struct agent_result *r, mono_ns now)
{
    bool towards_running =
        tr->operation == AGENT_IMAGE_ENSURE || tr->operation == AGENT_SANDBOX_CREATE ||
        tr->operation == AGENT_CONTAINER_CREATE || tr->operation == AGENT_CONTAINER_START;

    if (tr->stopping && towards_running)
        return; /* a cancelled pull: what it was for is not wanted any more */
    tr->attempts++;
    if (towards_running) {
        const char *why = r->message == NULL ? err_text(r->err) : r->message;
        enum task_cause cause = tr->operation == AGENT_IMAGE_ENSURE ? TASK_CAUSE_IMAGE : r->cause;

        if (!runner_tries_again(r->err, tr->attempts)) {
            tr->attempts = 0;
            if (!runner_is_ending(tr))
                status_set_text(tr, &tr->status.cause_path, r->cause_path);
            status_fail(tr, tr->current, cause, why);
            return;
        }
        status_retrying(tr, cause, why);
    }
    tr->retry_at = mono_after(now, runner_back_off(&tr->attempts, r->retry_after));
}

static void operation_succeeded(struct runner *tr, const struct agent_result *r, wall_ns wall)
{
    struct runner_container *c = &tr->containers[tr->current];

    switch (tr->operation) {
    case AGENT_IMAGE_ENSURE:
        c->has_image = true;
        break;
    case AGENT_SANDBOX_CREATE:
        tr->sandbox = RUNNER_SANDBOX_READY;
        break;
    case AGENT_CONTAINER_CREATE:
        c->exists = true;
        take_container(tr, tr->current, r->container);
        break;
    case AGENT_CONTAINER_START:
        take_container(tr, tr->current, r->container);
        c->started = true;
        c->started_at = wall;
        if (tr->status.state == TASK_STARTING) /* the error of an earlier attempt */
            status_set_text(tr, &tr->status.err, NULL);
        c->awaits_health = r->awaits_health;
        c->awaits_hooks = r->awaits_hooks;
        if (r->awaits_readiness)
            tr->readiness = RUNNER_UNCHECKED;
        break;
    case AGENT_CONTAINER_STOP:
        if (!c->exited)
            set_exit(c, 0, /*oom_killed=*/false, wall);
        break;
    case AGENT_CONTAINER_REMOVE:
        c->exists = false;
        break;
    case AGENT_SANDBOX_DESTROY:
        tr->sandbox = RUNNER_SANDBOX_NONE;
        break;
    case AGENT_NETWORK_SET:
    case AGENT_NETWORK_REMOVE:
    case AGENT_IMAGE_PULL_CANCEL:
    case AGENT_IMAGE_PREPULL:
        UNREACHABLE("no operation of a task runner");
    }
}

/* Operations that have succeeded when there was nothing to do. */
static bool is_release(enum agent_operation_kind kind)
{
    return kind == AGENT_CONTAINER_STOP || kind == AGENT_CONTAINER_REMOVE ||
           kind == AGENT_SANDBOX_DESTROY;
}

void runner_begin(struct runner *tr, enum agent_operation_kind kind, uint64_t token)
{
    if (kind == AGENT_CONTAINER_STOP || kind == AGENT_IMAGE_PULL_CANCEL)
        tr->stopping = true;
    if (kind == AGENT_IMAGE_PULL_CANCEL)
        return; /* the pull itself stays the operation in progress */
    CHECK(tr->token == 0);
    tr->token = token;
    tr->operation = kind;
    if (kind == AGENT_SANDBOX_CREATE)
        tr->sandbox = RUNNER_SANDBOX_PARTIAL;
}

void runner_result(struct runner *tr, const struct agent_result *r, mono_ns now, wall_ns wall)
{
    CHECK(r->token == tr->token);
    tr->token = 0;
    if (r->err < 0 && !(r->err == ERR_NOT_FOUND && is_release(tr->operation))) {
        operation_failed(tr, r, now);
    } else {
        tr->attempts = 0;
        tr->retry_at = 0;
        operation_succeeded(tr, r, wall);
    }
    status_update(tr, wall);
}

/* Returns whether a starting container gets extra time after it fails its health check. Two
 * conditions must hold:
 *   - Its stack was deployed with Compose semantics. Docker Compose leaves unhealthy containers
 *     running, so slow applications written for Compose may need the time.
 *   - Its task has been restarted. The first attempt gets no extra time, so that a bad update still
 *     fails quickly. */
static bool may_start_slowly(const struct runner *tr, const struct runner_container *c)
{
    return c->awaits_health && tr->status.state <= TASK_STARTING && tr->task != NULL &&
           tr->task->restart_count > 0 &&
           str_map_get(&tr->task->labels, LABEL_STACK_READING) != NULL;
}

void runner_event(struct runner *tr, const struct agent_event *e, wall_ns wall)
{
    struct runner_container *c = &tr->containers[e->container];

    switch (e->kind) {
    case AGENT_EXITED:
        /* The last lines of a container that was told to stop explain no failure. */
        set_exit(c, e->exit_code, e->oom_killed, wall);
        c->is_lost = e->is_lost;
        if (c->unhealthy ||
            !(tr->stopping || runner_is_ending(tr) || runner_restarts_alone(tr, e->container)))
            status_note_last_words(tr, "last lines", e->output);
        break;
    case AGENT_HEALTHY:
        c->awaits_health = false;
        break;
    case AGENT_UNHEALTHY:
        c->is_late = may_start_slowly(tr, c);
        c->unhealthy = runner_container_runs(c) && !tr->stopping && !c->is_late;
        if (c->unhealthy)
            status_note_last_words(tr, "health check", e->output);
        break;
    case AGENT_READY:
    case AGENT_NOT_READY:
        tr->readiness = e->kind == AGENT_READY ? RUNNER_READY : RUNNER_NOT_READY;
        status_note_output(tr, e->output);
        status_changed(tr); /* after a restart, the managers' status may not be the saved one */
        break;
    case AGENT_PRIMARY:
    case AGENT_NOT_PRIMARY:
        tr->knows_role = true;
        tr->is_primary = e->kind == AGENT_PRIMARY;
        status_changed(tr);
        break;
    case AGENT_LISTENS:
        status_note_ports(tr, &e->ports);
        break;
    case AGENT_POST_START:
        c->awaits_hooks = !str_is_empty(e->output);
        if (c->awaits_hooks && !is_unwanted(tr))
            status_fail(tr, e->container, TASK_CAUSE_UNKNOWN, e->output);
        break;
    case AGENT_PRE_STOP:
        status_note_hook_error(tr, e->container, e->output);
        break;
    }
    status_update(tr, wall);
}

void runner_progress(struct runner *tr, const char *message)
{
    if (tr->token == 0 || tr->operation != AGENT_IMAGE_ENSURE ||
        tr->status.state != TASK_PREPARING || str_set(&tr->status.message, message) < 0)
        return;
    status_changed(tr);
}

/* --- At start */

void runner_observe(struct runner *tr, const struct agent_observed *o, wall_ns wall)
{
    struct runner_container *c = &tr->containers[o->number];

    *c = (struct runner_container){ .has_image = true,
                                    .exists = true,
                                    .started = o->started || o->running,
                                    .is_lost = o->is_lost,
                                    .awaits_health = o->awaits_health,
                                    .awaits_hooks = o->awaits_hooks };
    if (o->was_shut_down) /* the managers may have been gone before they could store that */
        tr->stopping = true;
    if (o->awaits_readiness)
        tr->readiness = RUNNER_UNCHECKED;
    take_container(tr, o->number, o->container);
    if (o->started && !o->running)
        set_exit(c, o->exit_code, o->oom_killed, o->finished != 0 ? o->finished : wall);
}

void runner_cut_off(struct runner *tr, const char *why)
{
    if (!runner_is_ending(tr) && tr->cut_off == NULL)
        tr->cut_off = why;
}

void runner_deinit(struct runner *tr)
{
    fields_deinit(&task_status_type, &tr->status);
    sidecars_clear(&tr->sidecars);
    exclusive_resources_deinit(&tr->resources);
    str_clear(&tr->outcome.err);
    str_clear(&tr->hook_error);
}
