/* This file deploys a stack from the client, for managers that are too old to do it. Each look polls all
 * services that are on their way. A task that crashes at its start runs for a moment too. Managers monitor an
 * update for that; a new service is monitored here. */
#include "node/client/stack/plan/apply.h"

#include <stdlib.h>
#include <string.h>

#include "base/sys/clock.h"
#include "node/client/cli/client/service_progress.h"
#include "node/client/cli/client/wait.h"
#include "node/client/stack/plan/progress.h"
#include "node/client/stack/plan/record.h"
#include "node/shared/object/stack_steps.h"

#define MONITOR_NS (5 * NS_PER_S) /* as the default of updates */

struct step_times {
    mono_ns started_at, ready_at, explain_at;
};

struct rollout {
    struct stack_api *api;
    const struct stack_plan *plan;
    const struct stack_settings *settings;
    bool restores; /* a rollback: a failed service does not hold up the others */
    struct stack_deploy deploy;
    struct step_times *times; /* of each step */
};

static bool has_code(const json_t *reason, const char *code)
{
    return text_is(reason, "Code", code);
}

static void judge_reason(const json_t *reason, bool is_fatal, struct stack_outcome *v)
{
    if (v->obstacles++ == 0 || (is_fatal && !v->has_failed))
        v->message = text_at(reason, "Message");
    v->has_failed |= is_fatal;
}

struct stack_outcome stack_judge(const json_t *why, bool was_changed)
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

        if (is_paused || (is_reverted && was_changed))
            judge_reason(reason.value, /*is_fatal=*/true, &v);
        else if (has_code(reason.value, "waits_for_managers") ||
                 has_code(reason.value, "updating") || has_code(reason.value, "update_monitored"))
            judge_reason(reason.value, /*is_fatal=*/false, &v);
    }
    v.obstacles += (size_t)number_at(why, "PlacesLeftOut");
    return v;
}

/* --- Waiting */

/* `why` is satisfied with a job that runs; we wait until it has completed. */
static bool count_unfinished(struct stack_api *api, const struct stack_step *s, size_t *count)
{
    json_auto_t *service = stack_api_get(api, "services", s->name, "");
    json_auto_t *tasks =
        service == NULL ? NULL
                        : stack_api_filter(api, "tasks", json_pack("{s:[s]}", "service", s->name));
    struct service_progress p = service_progress_of(service, tasks);
    bool is_known = tasks != NULL;

    if (!p.is_over)
        *count += p.wanted > p.done ? p.wanted - p.done : 1;
    return is_known;
}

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

static const json_t *spec_of(const struct rollout *r, const struct stack_step *s)
{
    return stack_get(r->plan->wanted, "services", s->name);
}

static mono_ns monitor_time(const struct rollout *r, const struct stack_step *s)
{
    const json_t *given = at(spec_of(r, s), "UpdateConfig.Monitor");

    if (r->settings->detaches || s->is_job || !s->is_new)
        return 0;
    return given == NULL ? MONITOR_NS : (mono_ns)json_integer_value(given);
}

static bool act_on(const struct rollout *r, struct stack_step *s, const struct stack_outcome *v)
{
    struct step_times *t = &r->times[s - r->deploy.steps.items];
    struct step_news news = { STEP_WAITING, v->obstacles, v->message };
    mono_ns now = clock_mono();
    struct errmsg why;

    if (s->state == STEP_WAITING)
        t->ready_at = now;
    if (v->has_failed)
        news.state = STEP_FAILED;
    else if (v->obstacles == 0)
        news.state = now - t->ready_at < monitor_time(r, s) ? STEP_READY : STEP_DONE;
    if (!step_observe(s, &news, r->settings->timeout, (wall_ns)now, &why))
        return stack_report("%s", why.text);
    if (s->state == STEP_DONE) {
        stack_say_ready(s->name, s->is_job);
    } else if (s->state == STEP_WAITING && now > t->explain_at) {
        t->explain_at = now + (now - t->started_at);
        stack_say(s->name, v->message);
    }
    return true;
}

static bool poll_step(const struct rollout *r, struct stack_step *s)
{
    json_auto_t *why = stack_api_get(r->api, "services", s->name, "/why");
    bool is_good = why != NULL && mark_outdated(r->api, s, why);
    struct stack_outcome v = stack_judge(why, s->is_changed);

    return is_good && (!s->is_job || count_unfinished(r->api, s, &v.obstacles)) && act_on(r, s, &v);
}

/* --- The steps */

static bool start_step(const struct rollout *r, struct stack_step *s)
{
    bool is_awaited = s->is_changed ? s->is_needed || !r->settings->detaches : !r->restores;
    mono_ns now = clock_mono();

    step_start(s, is_awaited && stack_get(spec_of(r, s), "Labels", LABEL_SCHEDULE) == NULL,
               (wall_ns)now);
    r->times[s - r->deploy.steps.items] =
        (struct step_times){ .started_at = now, .explain_at = now + STACK_EXPLAIN_NS };
    if (!s->is_changed)
        return true;
    stack_say_started(s->name, s->is_new);
    return stack_api_put_service(r->api, spec_of(r, s));
}

static int roll_out(struct waiter *w)
{
    const struct rollout *r = w->ctx;
    const struct stack_step_list *steps = &r->deploy.steps;
    bool is_busy = false;

    for (size_t i = 0; i < steps->count; i++) {
        struct stack_step *s = &steps->items[i];

        if (!step_is_watched(s) && !steps_may_start(steps, s))
            continue;
        is_busy = true;
        if (step_is_watched(s) ? poll_step(r, s) : start_step(r, s))
            continue;
        if (!r->restores)
            return EXIT_ERROR;
        s->state = STEP_FAILED;
    }
    if (is_busy)
        return WAIT_AGAIN;
    return steps_count(steps, STEP_FAILED) == 0 ? EXIT_OK : EXIT_ERROR;
}

static bool list_steps(struct rollout *r)
{
    struct stack_step_list *steps = &r->deploy.steps;

    EACH_FIELD (m, at(r->plan->wanted, "services")) {
        struct stack_step *s = steps_add(steps, m.key);

        if (s == NULL)
            return false;
        s->is_changed = json_object_get(r->plan->changed, m.key) != NULL;
        s->is_new = stack_get(r->plan->current, "services", m.key) == NULL;
        s->is_job = stack_is_job(m.value);
    }
    for (size_t i = 0; i < steps->count; i++)
        EACH_FIELD (m, stack_get(r->plan->wanted, "After", steps->items[i].name)) {
            if (steps_order(steps, &steps->items[i], m.key) < 0)
                return false;
        }
    for (size_t i = 0; i < steps->count; i++)
        if (steps->items[i].is_changed)
            steps_include(steps, &steps->items[i]);
    r->times = calloc(steps->count + 1, sizeof(*r->times));
    return r->times != NULL;
}

static bool apply(struct stack_api *api, const struct stack_plan *plan,
                  const struct stack_settings *settings, bool restores)
{
    struct rollout r = { .api = api, .plan = plan, .settings = settings, .restores = restores };
    bool is_good = list_steps(&r) || stack_report("out of memory");

    EACH_FIELD (objects, plan->created) {
        EACH_FIELD (m, objects.value)
            is_good = is_good && stack_api_create(api, objects.key, m.value);
    }
    EACH_FIELD (m, plan->removed) /* first: a renamed service needs the ports */
        is_good = is_good && stack_api_remove(api, "services", m.key);
    is_good =
        is_good && wait_without_id(&(struct waiter){ .look = roll_out, .ctx = &r }) == EXIT_OK;
    fields_deinit(&stack_deploy_type, &r.deploy);
    free(r.times);
    return is_good;
}

bool stack_apply(struct stack_api *api, const struct stack_plan *plan,
                 const struct stack_settings *settings)
{
    return apply(api, plan, settings, /*restores=*/false);
}

/* --- Afterwards */

static bool is_obsolete(const struct stack_plan *plan, const char *collection, const json_t *spec)
{
    if (*stack_label(spec, LABEL_STACK_RECORD) != '\0')
        return true;
    if (stack_get(plan->wanted, collection, text_at(spec, "Name")) != NULL)
        return false;
    EACH_FIELD (successor, at(plan->wanted, collection)) {
        if (strcmp(stack_plan_base_name(successor.value), stack_plan_base_name(spec)) == 0)
            return true;
    }
    return plan->prunes;
}

/* Older records, and what neither the stack nor its rollback needs. */
static void clean(struct stack_api *api, const struct stack_plan *plan)
{
    json_auto_t *recorded = stack_plan_references(plan->current),
                *used = stack_plan_references(plan->wanted);

    EACH_FIELD (names, used) {
        EACH_FIELD (m, at(plan->current, names.key)) {
            if (stack_get(recorded, names.key, m.key) == NULL &&
                stack_get(used, names.key, m.key) == NULL && is_obsolete(plan, names.key, m.value))
                (void)stack_api_remove(api, names.key, m.key); /* the next change tries again */
        }
    }
}

/* Returns to the state before `failed`, without what it created and without its record. */
static bool undo(struct stack_api *api, const struct stack_plan *failed,
                 const struct stack_settings *settings)
{
    struct stack_plan plan = { .wanted = stack_record_of(failed), .prunes = true };
    bool is_good = stack_plan_make(api, &plan) && apply(api, &plan, settings, /*restores=*/true);

    EACH_FIELD (objects, plan.current) {
        EACH_FIELD (m, objects.value) {
            if (stack_get(plan.wanted, objects.key, m.key) == NULL)
                is_good = is_good && stack_api_remove(api, objects.key, m.key);
        }
    }
    stack_plan_deinit(&plan);
    return is_good;
}

/* The record comes first, so that a deploy that is interrupted can be rolled back too. */
bool stack_apply_deploy(struct stack_api *api, const struct stack_plan *plan,
                        const struct stack_settings *settings)
{
    const char *name = text_at(plan->wanted, "Name");

    if (!stack_record_write(api, plan))
        return false;
    if (stack_apply(api, plan, settings)) {
        clean(api, plan);
        return true;
    }
    if (!settings->keeps_failure) {
        (void)puts("rolling back");
        if (undo(api, plan, settings))
            return stack_report_rolled_back(name);
    }
    return stack_report_partial(name, json_object_size(at(plan->current, "services")) == 0);
}

/* The record comes last, so that a rollback that is interrupted can be repeated. */
bool stack_apply_rollback(struct stack_api *api, const struct stack_plan *plan,
                          const struct stack_settings *settings)
{
    if (!apply(api, plan, settings, /*restores=*/true) || !stack_record_write(api, plan))
        return false;
    clean(api, plan);
    return true;
}
