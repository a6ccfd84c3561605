/* node/worker/local/local_restart.c - Does for standalone containers what happens without a request, such
 * as a restart by their policy: after an exit, after a removal, and when the daemon starts. */
#include "base/err.h"
#include "base/log.h"
#include "node/worker/local/local_impl.h"
#include "node/worker/local/policy.h"

/* Returns when it is due again. */
static mono_ns turn(struct standalone *c, mono_ns now)
{
    if (c->awaiting != NULL)
        return cluster_turn(c, now);
    if (c->local->phase != LOCAL_RUNNING)
        return MONO_NEVER;
    if (c->restart_at <= now) {
        c->restart_at = MONO_NEVER;
        standalone_restart(c);
    } else if (list_is_empty(&c->calls) && cluster_is_refused(c)) {
        standalone_adopt(c);
    } else {
        return c->restart_at;
    }
    return MONO_NEVER;
}

static void on_timer(uv_timer_t *timer)
{
    struct local *l = timer->data;
    mono_ns now = uv_hrtime(), next = MONO_NEVER;
    struct map_iter it = { 0 };

    while (map_next(&l->containers, &it)) {
        mono_ns due = turn(it.value, now);

        next = MIN(next, due);
    }
    if (next != MONO_NEVER && uv_is_active((uv_handle_t *)timer) == 0) /* active: woken meanwhile */
        (void)uv_timer_start(timer, on_timer, (next - now) / NS_PER_MS + 1, 0); /* it is open */
}

/* Not at once: a timer that restarts itself without a delay would stall the loop. */
void local_wake(struct local *l)
{
    if (l->phase != LOCAL_CLOSING)
        (void)uv_timer_start(&l->timer, on_timer, 1, 0); /* it is open */
}

static void restart_after(struct standalone *c, uint64_t delay_ns)
{
    c->is_restarting = true;
    c->restart_at = uv_hrtime() + delay_ns;
    local_wake(c->local);
}

static void cancel_restart(struct standalone *c)
{
    c->is_restarting = false;
    c->restart_at = MONO_NEVER;
}

static void apply_policy(struct standalone *c)
{
    const struct container_info *info = standalone_info(c);

    c->has_exited = false;
    if (info == NULL || c->local->phase != LOCAL_RUNNING ||
        !policy_restarts(&c->record, POLICY_AT_EXIT, info->exit_code)) {
        cancel_restart(c);
        return;
    }
    c->record.restart_count++;
    c->delay_ns = policy_delay(c->delay_ns, c->ran_ns);
    restart_after(c, c->delay_ns);
}

void standalone_reconcile(struct standalone *c)
{
    struct local *l = c->local;

    if (l->phase == LOCAL_CLOSING)
        return;
    if (c->record.is_connected && !standalone_is_running(c))
        sandbox_release(c);
    if (cluster_has_endpoints(&c->record))
        local_wake(l); /* a refusal may have come during a call */
    if (c->has_exited)
        apply_policy(c);
    if (c->is_removed && list_is_empty(&c->calls)) {
        standalone_free(c);
        local_changed(l);
    }
}

/* A container that runs once tells its failure to whoever has started it, so only those count that start again. */
static void note_failure(struct standalone *c, const struct container_info *info)
{
    bool was_ended = c->record.is_stopped || info->is_restart_due || info->was_shut_down ||
                     !str_is_empty(info->error);
    bool crashes = info->exit_code != 0 && !was_ended &&
                   policy_restarts(&c->record, POLICY_AT_EXIT, info->exit_code);
    bool has_new_kill = info->oom_kills > c->oom_kills_told;

    if ((crashes || has_new_kill) &&
        crashed_containers_add(&c->local->failures.crashed,
                               str_or(info->spec->name, info->spec->id), info->finished,
                               info->exit_code, has_new_kill) < 0)
        log_warn("local", "container %s: cannot report its failure: out of memory", info->spec->id);
}

void local_report_oom_kill(struct local *l, const char *name, wall_ns at)
{
    if (crashed_containers_add(&l->failures.crashed, name, at, 0, /*is_out_of_memory=*/true) < 0)
        log_warn("local", "container %s: cannot report a killed process: out of memory", name);
}

void local_set_oom_kills_told(struct local *l, const char *id, uint64_t count)
{
    struct standalone *c = standalone_find(l, id);

    if (c != NULL)
        c->oom_kills_told = count;
}

const struct crashed_container_list *local_crashed(const struct local *l)
{
    return &l->failures.crashed;
}

void local_on_container(struct local *l, enum container_event_kind kind,
                        const struct container_info *info)
{
    struct standalone *c = standalone_find(l, info->spec->id);

    if (c == NULL || l->phase == LOCAL_OPEN)
        return; /* local_start() looks at each */
    if (kind == CONTAINER_EVENT_STARTED) {
        cancel_restart(c);
        str_clear(&c->start_error);
    } else if (kind == CONTAINER_EVENT_EXITED) {
        note_failure(c, info);
        c->oom_kills_told = 0;
        c->has_exited = true;
        c->ran_ns = info->finished - info->started;
    } else if (kind == CONTAINER_EVENT_REMOVED) {
        cancel_restart(c);
        c->is_removed = true;
    }
    if (list_is_empty(&c->calls))
        standalone_reconcile(c);
    else if (c->awaiting != NULL)
        local_wake(l);
}

/* --- Users */

void local_container_stopping(struct local *l, const char *id)
{
    struct standalone *c = standalone_find(l, id);

    if (c == NULL || c->record.is_stopped || l->phase == LOCAL_CLOSING)
        return;
    c->record.is_stopped = true;
    cancel_restart(c);
    local_changed(l);
}

int local_container_check_restart(const struct local *l, const char *id,
                                  const struct local_restart *restart, struct errmsg *why)
{
    const struct local_record *r = local_record(l, id);

    if (r == NULL)
        return errmsg_set(why, ERR_INVALID, LOCAL_NO_RECORD);
    if (r->auto_remove && restart->policy != LOCAL_NEVER)
        return errmsg_set(why, ERR_CONFLICT,
                          "Restart policy cannot be updated because AutoRemove is enabled for the "
                          "container; create it again without --rm");
    return policy_check(r, restart, why);
}

void local_container_set_restart(struct local *l, const char *id,
                                 const struct local_restart *restart, runtime_done done,
                                 void *owner)
{
    struct standalone *c = standalone_find(l, id);
    struct errmsg why = { "" };

    if (local_container_check_restart(l, id, restart, &why) < 0 || c == NULL) {
        done(owner, ERR_INVALID, why.text);
        return;
    }
    c->record.restart = *restart;
    if (restart->policy == LOCAL_NEVER)
        cancel_restart(c);
    local_save(l, done, owner);
}

/* --- The daemon */

static void on_removed(UNUSED void *owner, int err, const char *message)
{
    if (err < 0 && err != ERR_NOT_FOUND && err != ERR_CLOSED)
        log_warn("local", "%s", message);
}

static void take_over(struct standalone *c)
{
    const struct container_info *info = standalone_info(c);
    bool has_exited = info != NULL && info->state == CONTAINER_EXITED;

    c->is_removed = info == NULL;
    if (has_exited && c->record.auto_remove && !info->is_restart_due)
        runtime_container_remove(c->local->cfg.runtime, c->record.id, REMOVE_FORCE_VOLUMES,
                                 on_removed, NULL);
    if (has_exited && info->started != 0 &&
        policy_restarts(&c->record, POLICY_AT_DAEMON_START, info->exit_code)) {
        c->record.is_stopped = false;
        restart_after(c, 0);
    }
    standalone_adopt(c);
}

void local_start(struct local *l)
{
    struct map_iter it = { 0 };

    if (l->phase != LOCAL_OPEN)
        return;
    l->phase = LOCAL_RUNNING;
    while (map_next(&l->containers, &it))
        take_over(it.value);
}

void local_shut_down(struct local *l)
{
    l->phase = MAX(l->phase, LOCAL_SHUTTING_DOWN);
}
