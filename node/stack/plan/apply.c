/* One loop polls all services that are on their way:
 *
 *     BLOCKED --its dependencies are ready; the spec is sent--> WAITING <--> READY --> DONE
 *
 * A task that crashes at its start runs for a moment too. Managers monitor an update for that; a new
 * service is monitored here, in READY, while the services that depend on it proceed.
 *
 * A service without changes takes part only if a changed one depends on it. */
#include "node/stack/plan/apply.h"

#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "node/cli/client/service_progress.h"
#include "node/cli/output/printable.h"
#include "node/control/explain/explain.h"
#include "node/object/policy.h"
#include "node/stack/plan/record.h"

#define EXPLAIN_NS (5 * NS_PER_S) /* until the first line about a service; then ever longer */
#define MONITOR_NS (5 * NS_PER_S) /* as the default of updates */

enum step_state { STEP_DONE, STEP_BLOCKED, STEP_WAITING, STEP_READY };

struct step {
    const char *name;
    const json_t *spec;
    enum step_state state;
    bool is_changed, is_needed;
    size_t most, fewest; /* obstacles: the peak, and the low after it; a new record is progress */
    mono_ns started_at, progressed_at, ready_at, explain_at;
};

struct rollout {
    struct stack_api *api;
    const struct stack_plan *plan;
    const struct stack_pace *pace;
    struct step *steps;
    size_t count;
};

static enum why_code code_of(const json_t *reason)
{
    int code;

    if (enum_parse(&why_code_names, text_at(reason, "Code"), &code) < 0)
        return WHY_OTHER; /* of a newer manager */
    return (enum why_code)code;
}

static void judge_reason(const json_t *reason, bool is_fatal, struct stack_verdict *v)
{
    if (v->obstacles++ == 0 || (is_fatal && !v->has_failed))
        v->message = text_at(reason, "Message");
    v->has_failed |= is_fatal;
}

struct stack_verdict stack_judge(const json_t *why, bool was_changed)
{
    struct stack_verdict v = { .message = "waiting for its tasks" };

    EACH_ITEM (slot, at(why, "Places")) {
        bool has_ended = code_of(slot.value) == WHY_GIVEN_UP;
        bool is_on_lost_node =
            code_of(slot.value) == WHY_NODE_LOST && at(slot.value, "Slot") == NULL; /* global */

        if (!is_on_lost_node && !(has_ended && stack_text_is(slot.value, "State", "complete")))
            judge_reason(slot.value, has_ended, &v);
    }
    EACH_ITEM (reason, at(why, "Reasons")) {
        enum why_code code = code_of(reason.value);
        bool is_paused = code == WHY_UPDATE_PAUSED || code == WHY_ROLLBACK_PAUSED;
        bool is_reverted = code == WHY_ROLLING_BACK || code == WHY_ROLLED_BACK;

        if (is_paused || (is_reverted && was_changed))
            judge_reason(reason.value, /*is_fatal=*/true, &v);
        else if (code == WHY_WAITS_FOR_MANAGERS || code == WHY_UPDATING ||
                 code == WHY_UPDATE_MONITORED)
            judge_reason(reason.value, /*is_fatal=*/false, &v);
    }
    v.obstacles += (size_t)number_at(why, "PlacesLeftOut");
    return v;
}

static void say(const struct step *s, const char *text)
{
    printable_put(s->name, stdout);
    (void)fputs(": ", stdout);
    printable_put(text, stdout);
    (void)putchar('\n');
}

/* --- Waiting */

/* `why` is satisfied with a job that runs; we wait until it has completed. */
static bool count_unfinished(struct stack_api *api, const struct step *s, size_t *count)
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
static bool mark_outdated(struct stack_api *api, const struct step *s, json_t *why)
{
    json_auto_t *outdated = NULL;

    EACH_ITEM (slot, at(why, "Places")) {
        if (code_of(slot.value) != WHY_GIVEN_UP)
            continue;
        if (outdated == NULL)
            outdated = stack_api_filter(
                api, "tasks",
                json_pack("{s:[s], s:[s]}", "service", s->name, "_up-to-date", "false"));
        if (outdated == NULL)
            return false;
        EACH_ITEM (task, outdated) {
            if (stack_text_is(task.value, "ID", text_at(slot.value, "TaskID")))
                spec_put(slot.value, "Code", json_string("outdated"));
        }
    }
    return true;
}

static mono_ns monitor_time(const struct rollout *r, const struct step *s)
{
    const json_t *given = at(s->spec, "UpdateConfig.Monitor");

    if (r->pace->detaches || stack_is_job(s->spec) ||
        stack_get(r->plan->current, "services", s->name) != NULL)
        return 0;
    return given == NULL ? MONITOR_NS : (mono_ns)json_integer_value(given);
}

static bool act_on(const struct rollout *r, struct step *s, const struct stack_verdict *v)
{
    mono_ns now = uv_hrtime();

    if (v->has_failed)
        return stack_report("%s failed: %s", s->name, v->message);
    if (v->obstacles > s->most || v->obstacles < s->fewest) {
        s->most = MAX(s->most, v->obstacles);
        s->fewest = v->obstacles;
        s->progressed_at = now;
    }
    if (s->state == STEP_WAITING)
        s->ready_at = now;
    s->state = v->obstacles == 0 ? STEP_READY : STEP_WAITING;
    if (s->state == STEP_READY) {
        if (now - s->ready_at < monitor_time(r, s))
            return true;
        s->state = STEP_DONE;
        say(s, stack_is_job(s->spec) ? "completed" : "ready");
    } else if (r->pace->timeout_ns > 0 && now - s->progressed_at > r->pace->timeout_ns) {
        return stack_report("%s made no progress within --timeout: %s", s->name, v->message);
    } else if (now > s->explain_at) {
        s->explain_at = now + (now - s->started_at);
        say(s, v->message);
    }
    return true;
}

static bool poll_step(const struct rollout *r, struct step *s)
{
    json_auto_t *why = stack_api_get(r->api, "services", s->name, "/why");
    bool is_good = why != NULL && mark_outdated(r->api, s, why);
    struct stack_verdict v = stack_judge(why, s->is_changed);

    return is_good && (!stack_is_job(s->spec) || count_unfinished(r->api, s, &v.obstacles)) &&
           act_on(r, s, &v);
}

/* --- Order */

static bool depends_on(const struct rollout *r, const struct step *s, const struct step *other)
{
    return json_object_get(stack_get(r->plan->wanted, "After", s->name), other->name) != NULL;
}

static void include_step(struct rollout *r, struct step *s)
{
    if (s->state == STEP_BLOCKED)
        return;
    s->state = STEP_BLOCKED;
    for (size_t i = 0; i < r->count; i++)
        if (depends_on(r, s, &r->steps[i])) {
            r->steps[i].is_needed = true;
            include_step(r, &r->steps[i]);
        }
}

static bool may_start(const struct rollout *r, const struct step *s)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->steps[i].state != STEP_DONE && r->steps[i].state != STEP_READY &&
            depends_on(r, s, &r->steps[i]))
            return false;
    return true;
}

static bool start_step(const struct rollout *r, struct step *s)
{
    bool is_awaited = s->is_changed ? s->is_needed || !r->pace->detaches : !r->pace->restores;
    bool is_scheduled = stack_get(s->spec, "Labels", LABEL_SCHEDULE) != NULL;

    s->state = is_awaited && !is_scheduled ? STEP_WAITING : STEP_DONE;
    s->started_at = uv_hrtime();
    s->explain_at = s->started_at + EXPLAIN_NS;
    if (!s->is_changed)
        return true;
    say(s, stack_get(r->plan->current, "services", s->name) == NULL ? "creating" : "updating");
    return stack_api_put_service(r->api, s->spec);
}

static bool advance_step(const struct rollout *r, struct step *s)
{
    return s->state == STEP_BLOCKED ? start_step(r, s) : poll_step(r, s);
}

static bool roll_out(struct rollout *r)
{
    bool is_good = true, is_busy = true;

    while (is_busy) {
        is_busy = false;
        for (struct step *s = r->steps; s < r->steps + r->count; s++) {
            if (s->state == STEP_DONE || (s->state == STEP_BLOCKED && !may_start(r, s)))
                continue;
            is_busy = true;
            if (!advance_step(r, s)) {
                if (!r->pace->restores)
                    return false;
                s->state = STEP_DONE;
                is_good = false;
            }
        }
        if (is_busy)
            stack_api_pause();
    }
    return is_good;
}

bool stack_apply(struct stack_api *api, const struct stack_plan *plan,
                 const struct stack_pace *pace)
{
    const json_t *services = at(plan->wanted, "services");
    struct rollout r = { api, plan, pace, calloc(json_object_size(services) + 1, sizeof(*r.steps)),
                         0 };
    bool is_good = true;

    if (r.steps == NULL)
        return stack_report("out of memory");
    EACH_MEMBER (m, services)
        r.steps[r.count++] =
            (struct step){ .name = m.key,
                           .spec = m.value,
                           .is_changed = json_object_get(plan->changed, m.key) != NULL };
    for (size_t i = 0; i < r.count; i++)
        if (r.steps[i].is_changed)
            include_step(&r, &r.steps[i]);
    EACH_MEMBER (objects, plan->created) {
        EACH_MEMBER (m, objects.value)
            is_good = is_good && stack_api_create(api, objects.key, m.value);
    }
    EACH_MEMBER (m, plan->removed) /* first: a renamed service needs the ports */
        is_good = is_good && stack_api_remove(api, "services", m.key);
    is_good = is_good && roll_out(&r);
    free(r.steps);
    return is_good;
}

/* --- Afterwards */

static bool is_obsolete(const struct stack_plan *plan, const char *collection, const json_t *spec)
{
    if (*stack_label(spec, STACK_RECORD_LABEL) != '\0')
        return true;
    if (stack_get(plan->wanted, collection, text_at(spec, "Name")) != NULL)
        return false;
    EACH_MEMBER (successor, at(plan->wanted, collection)) {
        if (strcmp(stack_plan_base_name(successor.value), stack_plan_base_name(spec)) == 0)
            return true;
    }
    return plan->prunes;
}

void stack_apply_clean(struct stack_api *api, const struct stack_plan *plan)
{
    json_auto_t *recorded = stack_plan_references(plan->current),
                *used = stack_plan_references(plan->wanted);

    EACH_MEMBER (names, used) {
        EACH_MEMBER (m, at(plan->current, names.key)) {
            if (stack_get(recorded, names.key, m.key) == NULL &&
                stack_get(used, names.key, m.key) == NULL && is_obsolete(plan, names.key, m.value))
                (void)stack_api_remove(api, names.key, m.key); /* the next change tries again */
        }
    }
}

bool stack_apply_undo(struct stack_api *api, const struct stack_plan *failed,
                      struct stack_pace pace)
{
    struct stack_plan plan = { .wanted = stack_record_of(failed), .prunes = true };
    bool is_good;

    pace.restores = true;
    is_good = stack_plan_make(api, &plan) && stack_apply(api, &plan, &pace);
    EACH_MEMBER (objects, plan.current) {
        EACH_MEMBER (m, objects.value) {
            if (stack_get(plan.wanted, objects.key, m.key) == NULL)
                is_good = is_good && stack_api_remove(api, objects.key, m.key);
        }
    }
    stack_plan_deinit(&plan);
    return is_good;
}
