/* Explains where the update or the rollback of a service stands. */

#include "base/slice.h"
#include "node/manager/explain/impl.h"
#include "node/manager/orchestrator/outcome.h"
#include "node/manager/scheduler/successor.h"

/* The newest task that failed with the spec that was rolled back; counts them all. */
static const struct task *failed_before(struct explainer *e, size_t *count)
{
    const struct task *newest = NULL;

    *count = 0;
    for (size_t i = 0; i < e->tasks.count; i++) {
        const struct task *t = e->tasks.items[i];

        if (!task_has_failed(&t->status) || t->spec_version + 1 != e->s->spec_version)
            continue;
        (*count)++;
        if (newest == NULL || t->status.timestamp > newest->status.timestamp)
            newest = t;
    }
    return newest;
}

static void explain_running(struct explainer *e, const struct slots *slots, enum why_code code)
{
    struct update_progress at = update_measure(&e->p, e->s, slots);
    /* All tasks are replaced, but a failure of a new one still counts. */
    bool is_monitored = at.dirty == 0 && at.busy == 0 && at.settles_at > e->p.now.wall;
    struct why_reason *r = explain_service_reason(e, is_monitored ? WHY_UPDATE_MONITORED : code);
    char left[DURATION_TEXT_MAX];

    r->since = e->s->update_status->started_at;
    if (update_awaits_member(e->s))
        explain_text(e, &r->err, "%s", update_obstacle(e->s));
    if (!is_monitored) {
        explain_text(
            e, &r->message, "%.*s: %zu of %zu tasks are updated, and %zu %s being replaced",
            EXPLAIN_ERR(e->s->update_status->message), at.total - MIN(at.dirty + at.busy, at.total),
            at.total, at.busy, at.busy == 1 ? "is" : "are");
        return;
    }
    r->until = at.settles_at;
    explain_duration(at.settles_at - e->p.now.wall, left);
    explain_text(e, &r->message,
                 "all tasks are updated; a failure in the next %s still counts against the update",
                 left);
}

static void explain_paused(struct explainer *e, enum why_code code, const char *what)
{
    struct why_reason *r = explain_service_reason(e, code);

    r->since = e->s->update_status->completed_at;
    explain_text(e, &r->message, "the %s is paused (%.*s); update the service or roll it back",
                 what, EXPLAIN_ERR(e->s->update_status->message));
}

static void explain_rolled_back(struct explainer *e)
{
    size_t count;
    const struct task *failed = failed_before(e, &count);
    struct why_reason *r = explain_service_reason(e, WHY_ROLLED_BACK);

    r->since = e->s->update_status->completed_at;
    if (failed == NULL) {
        explain_text(e, &r->message, "the service was rolled back to its previous spec");
        return;
    }
    r->task_id = failed->id;
    explain_text(e, &r->err, "%s", str_or_empty(failed->status.err));
    explain_text(e, &r->message,
                 "the update was rolled back after %zu failed task%s; last error: %.*s", count,
                 count == 1 ? "" : "s", EXPLAIN_ERR(str_or(failed->status.err, "none")));
}

void explain_update(struct explainer *e, const struct slots *slots)
{
    const struct update_status *u = e->s->update_status;
    struct change_outcome v = service_outcome(&e->p, e->s);

    e->out->outcome = v.state;
    explain_text(e, &e->out->outcome_reason, "%s", v.reason);
    switch ((enum update_state)(u == NULL ? UPDATE_NONE : u->state)) {
    case UPDATE_UPDATING:
        explain_running(e, slots, WHY_UPDATING);
        return;
    case UPDATE_ROLLBACK_STARTED:
        explain_running(e, slots, WHY_ROLLING_BACK);
        return;
    case UPDATE_PAUSED:
        explain_paused(e, WHY_UPDATE_PAUSED, "update");
        return;
    case UPDATE_ROLLBACK_PAUSED:
        explain_paused(e, WHY_ROLLBACK_PAUSED, "rollback");
        return;
    case UPDATE_ROLLBACK_COMPLETED:
        explain_rolled_back(e);
        return;
    case UPDATE_NONE:
    case UPDATE_COMPLETED:
        return;
    }
}
