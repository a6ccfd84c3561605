/* node/worker/agent/agent_driver_observe.c - Translates what the runtime reports about containers into
 * inputs for the agent. */
#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "base/unconst.h"
#include "node/worker/agent/agent_driver_impl.h"

/* The task of a container, and the container's number in it. False: it is not a task's. */
static bool identify(const struct container_spec *spec, struct id *out_task, unsigned *out_number)
{
    const char *label = str_map_get(&spec->labels, "com.docker.swarm.task.id");
    struct id id;

    if (id_parse(slice_of_str(spec->id), &id) < 0)
        return false;
    if (label == NULL || id_parse(slice_of_str(label), out_task) < 0)
        *out_task = id;
    for (*out_number = 0; *out_number < TASK_CONTAINERS_MAX; ++*out_number) {
        struct id expected = task_container_id(out_task, *out_number);

        if (id_equal(&expected, &id))
            return true;
    }
    return false;
}

/* Borrows from `info`. */
static struct container_status status_of(const struct container_info *info)
{
    struct str_map volumes = info->volumes == NULL ? (struct str_map){ 0 } : *info->volumes;

    volumes.count = MIN(volumes.count, (size_t)STATUS_VOLUMES_MAX);
    return (struct container_status){ .container_id = unconst(info->spec->id),
                                      .pid = info->pid,
                                      .has_volumes = volumes.count > 0,
                                      .volumes = volumes,
                                      .exposed = unconst(info->exposed),
                                      .exit_code = info->exit_code };
}

static bool is_decided(enum container_health h)
{
    return h == HEALTH_HEALTHY || h == HEALTH_UNHEALTHY;
}

/* A program may exit with the same code, but then the runtime has no error. */
static bool is_lost(const struct container_info *info)
{
    return info->exit_code == CONTAINER_EXIT_UNKNOWN && !str_is_empty(info->error);
}

static const char *output_of(enum container_event_kind kind, const struct container_info *info)
{
    if (kind == CONTAINER_EVENT_EXITED)
        return info->last_lines;
    if (kind == CONTAINER_EVENT_HEALTH && info->health_log_count > 0)
        return info->health_log[info->health_log_count - 1].output;
    if (kind == CONTAINER_EVENT_POST_START || kind == CONTAINER_EVENT_PRE_STOP)
        return info->hook_error;
    return kind == CONTAINER_EVENT_READINESS ? info->readiness_output : NULL;
}

static void pass_event(struct agent_driver *d, enum container_event_kind kind,
                       const struct container_info *info)
{
    struct agent_event e = { .exit_code = info->exit_code,
                             .oom_killed = info->oom_killed,
                             .is_lost = is_lost(info),
                             .output = output_of(kind, info) };

    if (!identify(info->spec, &e.task_id, &e.container))
        return;
    if (kind == CONTAINER_EVENT_EXITED)
        e.kind = AGENT_EXITED;
    else if (kind == CONTAINER_EVENT_HEALTH && is_decided(info->health))
        e.kind = info->health == HEALTH_HEALTHY ? AGENT_HEALTHY : AGENT_UNHEALTHY;
    else if (kind == CONTAINER_EVENT_READINESS && is_decided(info->readiness))
        e.kind = info->readiness == HEALTH_HEALTHY ? AGENT_READY : AGENT_NOT_READY;
    else if (kind == CONTAINER_EVENT_PRIMARY && is_decided(info->primary))
        e.kind = info->primary == HEALTH_HEALTHY ? AGENT_PRIMARY : AGENT_NOT_PRIMARY;
    else if (kind == CONTAINER_EVENT_POST_START && is_decided(info->post_start))
        e.kind = AGENT_POST_START;
    else if (kind == CONTAINER_EVENT_PRE_STOP)
        e.kind = AGENT_PRE_STOP;
    else
        return;
    agent_event(d->agent, &e, uv_hrtime(), clock_wall());
    d->awake = true;
}

void agent_driver_container_event(struct agent_driver *d, enum container_event_kind kind,
                                  const struct container_info *info)
{
    if (d->phase != AGENT_OPEN)
        pass_event(d, kind, info);
}

void agent_driver_container_found(struct agent_driver *d, const struct container_info *info)
{
    struct container_status status = status_of(info);
    struct agent_observed o = {
        .running = info->state == CONTAINER_RUNNING || info->state == CONTAINER_PAUSED,
        .started = info->state != CONTAINER_CREATED,
        .exit_code = info->exit_code,
        .oom_killed = info->oom_killed,
        .is_lost = is_lost(info),
        .was_shut_down = info->was_shut_down,
        .awaits_readiness = info->readiness != HEALTH_NONE,
        .awaits_hooks = info->post_start == HEALTH_STARTING,
        .finished = info->finished,
        .container = &status,
    };
    const struct task *task;

    if (!identify(info->spec, &o.task_id, &o.number))
        return;
    task = agent_driver_task(d, o.task_id.text);
    o.awaits_health = (task != NULL && listen_await(d, task, o.number, info)) ||
                      info->health == HEALTH_STARTING || info->health == HEALTH_UNHEALTHY;
    if (agent_observe(d->agent, &o, clock_wall()) < 0)
        log_error("agent", "cannot take over container %s: out of memory", info->spec->id);
    pass_event(d, CONTAINER_EVENT_READINESS, info); /* checks also run while a manager is locked */
    pass_event(d, CONTAINER_EVENT_PRIMARY, info);
    pass_event(d, CONTAINER_EVENT_POST_START, info);
}

static void name_start_fault(const struct container_info *info, struct agent_result *r)
{
    switch (info->start_fault.kind) {
    case START_FAULT_BIND_SOURCE:
        r->cause = TASK_CAUSE_BIND_SOURCE;
        r->cause_path = info->spec->mounts.items[info->start_fault.mount].source;
        break;
    case START_FAULT_PROGRAM:
        const struct str_list *words = info->command->count > 0 ? info->command : info->args;

        r->cause = TASK_CAUSE_PROGRAM;
        r->cause_path = words->count > 0 ? words->items[0] : NULL;
        break;
    case START_FAULT_ACCOUNT:
        r->cause = TASK_CAUSE_ACCOUNT;
        break;
    case START_FAULT_OTHER:
        break;
    }
}

void operation_report(struct agent_driver *d, const struct driver_operation *op, int err,
                      const char *message)
{
    const struct container_info *info =
        runtime_container_inspect(d->cfg.runtime, op->container_id.text);
    struct container_status status = { 0 };
    struct agent_result r = { .token = op->token, .err = err, .retry_after = op->retry_after };

    if (err < 0) {
        r.message = message == NULL || message[0] == '\0' ? err_text(err) : message;
        log_warn("agent", "task %s: %s%s", op->task_id.text,
                 op->kind == AGENT_IMAGE_PREPULL ? "cannot fetch the image of its update: " : "",
                 r.message);
        if (info != NULL && op->kind == AGENT_CONTAINER_START)
            name_start_fault(info, &r);
    } else if (info != NULL &&
               (op->kind == AGENT_CONTAINER_CREATE || op->kind == AGENT_CONTAINER_START)) {
        status = status_of(info);
        r.container = &status;
        r.awaits_hooks = info->post_start == HEALTH_STARTING;
        r.awaits_readiness = info->readiness == HEALTH_STARTING;
        r.awaits_health = (op->kind == AGENT_CONTAINER_START &&
                           listen_await(d, &op->task, op->container, info)) ||
                          info->health == HEALTH_STARTING;
    }
    agent_result(d->agent, &r, uv_hrtime(), clock_wall());
}
