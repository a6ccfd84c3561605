/* Explains what the leader does to a service by itself: rebalancing, scheduled runs, autoscaling and following a tag. */
#include <inttypes.h>
#include <stdio.h>

#include "node/manager/explain/impl.h"
#include "node/manager/orchestrator/followed.h"
#include "node/manager/orchestrator/periodic.h"
#include "node/manager/orchestrator/replace.h"
#include "node/manager/orchestrator/replica_count.h"
#include "node/manager/policy/rebalance.h"

#define RUNS_SHOWN 5 /* `service inspect` has more */

/* Such labels were stored without a check. */
#define INVALID_LABELS "%s; update the service"

static const char *node_of(const struct explainer *e, const struct id *task)
{
    return explain_node_name(plan_get_node(&e->p, &plan_get_task(&e->p, task)->node_id));
}

static void explain_moves(struct explainer *e, const struct slots *slots)
{
    wall_ns resumes = e->s->move_failed_at + REBALANCE_PAUSE_NS;
    char left[DURATION_TEXT_MAX];
    struct why_reason *r;

    for (size_t i = 0; i < slots->count; i++) {
        const struct slot *slot = &slots->items[i];

        if (replace_state(&e->p, e->s, slot).cause == REPLACE_REBALANCE)
            explain_reason(e, WHY_REBALANCING,
                           "moving task %" PRIu64 " from %s to %s to even out the spread",
                           slot->number, node_of(e, &slot->older), node_of(e, &slot->live));
    }
    if (resumes <= e->p.now.wall)
        return;
    r = explain_service_reason(e, WHY_REBALANCING);
    r->since = e->s->move_failed_at;
    r->until = resumes;
    explain_duration(resumes - e->p.now.wall, left);
    explain_text(e, &r->message,
                 "a moved task did not start or failed soon after (see `service ps`); rebalancing "
                 "pauses for %s",
                 left);
}

static void explain_run(struct explainer *e, const struct job_run *run)
{
    struct why_reason *r = explain_service_reason(e, WHY_RUN);
    bool active = run->state == RUN_ACTIVE;
    char took[DURATION_TEXT_MAX], skipped[80] = "";

    r->since = run->started_at;
    explain_duration((active ? e->p.now.wall : run->finished_at) - run->started_at, took);
    if (run->skipped > 0)
        (void)snprintf(skipped, sizeof(skipped), "; %" PRIu64 " later run%s skipped meanwhile",
                       run->skipped, run->skipped == 1 ? "" : "s");
    explain_text(e, &r->message, "%s %s %s%s", enum_text(&run_state_names, (int)run->state),
                 active ? "for" : "after", took, skipped);
}

static void explain_schedule(struct explainer *e, const struct schedule_status *status)
{
    struct slice zone = cron_zone(str_or_empty(str_map_get(&e->s->spec.labels, LABEL_SCHEDULE)));
    char left[DURATION_TEXT_MAX], local[TIME_TEXT_MAX];
    const int64_t second = (int64_t)NS_PER_S;
    struct periodic when;
    struct why_reason *r;
    struct errmsg why;

    if (periodic_read(&e->s->spec, &when, &why) < 0) {
        explain_reason(e, WHY_OTHER, INVALID_LABELS, why.text);
        return;
    }
    if (status->next_run == 0)
        return;
    r = explain_service_reason(e, WHY_SCHEDULED);
    if (zone.len == 0)
        zone =
            slice_of_str(str_or(str_map_get(&e->s->spec.labels, LABEL_SCHEDULE_TIMEZONE), "UTC"));
    r->until = status->next_run;
    explain_duration(r->until - e->p.now.wall, left);
    time_format(r->until + time_zone_offset(&when.zone, r->until / second) * second, local);
    explain_text(e, &r->message, "next run in %s, at %.10s %.8s %.*s", left, local, local + 11,
                 (int)zone.len, (const char *)zone.ptr);
    for (size_t i = 0; i < status->runs.count && i < RUNS_SHOWN; i++)
        explain_run(e, &status->runs.items[i]);
}

static void explain_autoscale(struct explainer *e, const struct autoscale_status *status)
{
    struct autoscale_rule rule;
    struct why_reason *r;
    struct errmsg why;

    if (autoscale_read(&e->s->spec, &rule, &why) < 0) {
        explain_reason(e, WHY_OTHER, INVALID_LABELS, why.text);
        return;
    }
    r = explain_service_reason(e, WHY_AUTOSCALED);
    r->since = status->scaled_at;
    explain_text(
        e, &r->message, "%s; minimum %" PRIu64 ", maximum %" PRIu64 "%s%s",
        str_or(status->message, "not scaled yet"), rule.min, rule.max,
        status->limited ? "; the load needs more than the maximum" : "",
        status->unmeasured
            ? "; some tasks report no load: check that their nodes are reachable and upgraded"
            : "");
}

static void explain_follow(struct explainer *e)
{
    const char *news = e->s->follow == NULL ? "" : str_or_empty(e->s->follow->message);
    struct follow_rule rule;
    struct errmsg why;

    if (follow_read(&e->s->spec, &rule, &why) < 0)
        explain_reason(e, WHY_OTHER, INVALID_LABELS, why.text);
    else
        explain_reason(e, WHY_FOLLOWING, "checking %s every %s%s%s", reference_familiar(rule.tag),
                       str_map_get(&e->s->spec.labels, LABEL_FOLLOW), news[0] == '\0' ? "" : ": ",
                       news);
}

void explain_policies(struct explainer *e, const struct slots *slots)
{
    explain_moves(e, slots);
    if (e->s->schedule != NULL && periodic_is_wanted(&e->s->spec))
        explain_schedule(e, e->s->schedule);
    if (e->s->autoscale != NULL && autoscale_is_wanted(&e->s->spec))
        explain_autoscale(e, e->s->autoscale);
    if (follow_is_wanted(&e->s->spec))
        explain_follow(e);
}
