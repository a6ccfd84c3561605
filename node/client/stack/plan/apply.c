/* Deploys a single service from the client. A task that crashes at its start runs for a moment too. The
 * managers monitor an update for that; a new service is monitored here. */
#include "node/client/stack/plan/apply.h"

#include "base/sys/clock.h"
#include "node/client/cli/client/wait.h"
#include "node/client/stack/plan/progress.h"
#include "node/shared/object/stack_steps.h"

#define MONITOR_NS (5 * NS_PER_S) /* as the default of updates */

struct rollout {
    struct stack_api *api;
    struct stack_step *step;
    int64_t timeout;
    mono_ns monitor_time, started_at, ready_at, explain_at;
};

static bool has_code(const json_t *reason, const char *code)
{
    return text_is(reason, "Code", code);
}

static void judge_reason(const json_t *reason, bool is_fatal, struct stack_outcome *v)
{
    if (v->obstacles++ == 0 || (is_fatal && !v->has_failed))
        v->message = text_at(reason, "Message");
    else if (!v->has_failed && has_code(reason, "updating") && at(reason, "Err") != NULL)
        v->message = text_at(reason, "Err"); /* a member holds the update */
    v->has_failed |= is_fatal;
}

struct stack_outcome stack_judge(const json_t *why)
{
    struct stack_outcome v = { .message = "waiting for its tasks" };

    EACH_ITEM (slot, at(why, "Places")) {
        bool has_ended = has_code(slot.value, "given_up");
        bool is_on_lost_node =
            has_code(slot.value, "node_lost") && at(slot.value, "Slot") == NULL; /* global */

        if (!is_on_lost_node && !(has_ended && text_is(slot.value, "State", "complete")))
            judge_reason(slot.value, has_ended, &v);
    }
    EACH_ITEM (reason, at(why, "Reasons")) {
        bool is_paused =
            has_code(reason.value, "update_paused") || has_code(reason.value, "rollback_paused");
        bool is_reverted =
            has_code(reason.value, "rolling_back") || has_code(reason.value, "rolled_back");

        if (is_paused || is_reverted)
            judge_reason(reason.value, /*is_fatal=*/true, &v);
        else if (has_code(reason.value, "waits_for_managers") ||
                 has_code(reason.value, "updating") || has_code(reason.value, "update_monitored"))
            judge_reason(reason.value, /*is_fatal=*/false, &v);
    }
    v.obstacles += (size_t)number_at(why, "PlacesLeftOut");
    return v;
}

/* --- Waiting */

/* Until the leader has acted on a new spec, `why` may describe a task of the previous one that has
 * ended. That task neither fails the deploy nor completes it. */
static bool mark_outdated(struct stack_api *api, const struct stack_step *s, json_t *why)
{
    json_auto_t *outdated = NULL;

    EACH_ITEM (slot, at(why, "Places")) {
        if (!has_code(slot.value, "given_up"))
            continue;
        if (outdated == NULL)
            outdated = stack_api_filter(
                api, "tasks",
                json_pack("{s:[s], s:[s]}", "service", s->name, "_up-to-date", "false"));
        if (outdated == NULL)
            return false;
        EACH_ITEM (task, outdated) {
            if (text_is(task.value, "ID", text_at(slot.value, "TaskID")))
                spec_put(slot.value, "Code", json_string("outdated"));
        }
    }
    return true;
}

static int look(struct waiter *w)
{
    struct rollout *r = w->ctx;
    struct stack_step *s = r->step;
    json_auto_t *why = stack_api_get(r->api, "services", s->name, "/why");

    if (why == NULL || !mark_outdated(r->api, s, why))
        return EXIT_ERROR;

    const struct stack_outcome v = stack_judge(why);
    const mono_ns now = clock_mono();
    struct step_news news = { STEP_WAITING, v.obstacles, v.message };
    struct errmsg failure;

    if (s->state == STEP_WAITING)
        r->ready_at = now;
    if (v.has_failed)
        news.state = STEP_FAILED;
    else if (v.obstacles == 0)
        news.state = now - r->ready_at < r->monitor_time ? STEP_READY : STEP_DONE;
    if (!step_observe(s, &news, r->timeout, (wall_ns)now, &failure)) {
        (void)stack_report("%s", failure.text);
        return EXIT_ERROR;
    }
    if (s->state == STEP_DONE) {
        stack_say_ready(s->name, /*is_job=*/false);
        return EXIT_OK;
    }
    if (s->state == STEP_WAITING && now > r->explain_at) {
        r->explain_at = now + (now - r->started_at);
        stack_say(s->name, v.message);
    }
    return WAIT_AGAIN;
}

bool stack_apply_service(struct stack_api *api, const json_t *spec, bool is_new, int64_t timeout)
{
    const json_t *monitor = at(spec, "UpdateConfig.Monitor");
    const mono_ns now = clock_mono();
    struct stack_deploy deploy = { 0 };
    struct rollout r = { .api = api,
                         .step = steps_add(&deploy.steps, text_at(spec, "Name")),
                         .timeout = timeout,
                         .started_at = now,
                         .explain_at = now + STACK_EXPLAIN_NS };
    bool is_good = r.step != NULL || stack_report("out of memory");

    if (is_new)
        r.monitor_time = monitor == NULL ? MONITOR_NS : (mono_ns)json_integer_value(monitor);
    if (r.step != NULL) {
        r.step->is_changed = true;
        r.step->is_new = is_new;
        step_start(r.step, /*is_awaited=*/true, (wall_ns)now);
        stack_say_started(r.step->name, is_new);
        is_good = stack_api_put_service(api, spec) &&
                  wait_without_id(&(struct waiter){ .look = look, .ctx = &r }) == EXIT_OK;
    }
    fields_deinit(&stack_deploy_type, &deploy);
    return is_good;
}
