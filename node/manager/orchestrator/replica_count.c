/* Computes how many replicas an autoscaled service needs. */
#include "node/manager/orchestrator/replica_count.h"

#include "base/err.h"
#include "node/manager/orchestrator/service.h"

/* Replicas are added only if the load exceeds the target by this factor, so that their number does
 * not go up and down while the load is near the target. */
#define TOLERANCE 1.1
/* One step up may double the replicas or add this many, whichever is more. */
#define STEP_MIN 4

bool autoscale_is_wanted(const struct service_spec *spec)
{
    return labels_first_of(&spec->labels, LABEL_AUTOSCALE) != NULL;
}

int autoscale_read(const struct service_spec *spec, struct autoscale_rule *out, struct errmsg *why)
{
    const struct str_map *labels = &spec->labels;

    *out = (struct autoscale_rule){
        .min = (uint64_t)label_number(labels, LABEL_AUTOSCALE_MIN),
        .max = (uint64_t)label_number(labels, LABEL_AUTOSCALE_MAX),
        .target[LOAD_CPU] = label_amount(labels, LABEL_AUTOSCALE_CPU),
        .target[LOAD_REQUESTS] = label_amount(labels, LABEL_AUTOSCALE_REQUESTS),
        .down_delay = (mono_ns)label_number(labels, LABEL_AUTOSCALE_DOWN_DELAY),
        .warm_up = (mono_ns)label_number(labels, LABEL_AUTOSCALE_WARM_UP),
    };
    if (labels_check_values(labels, LABEL_ON_SERVICE, LABEL_AUTOSCALE, why) < 0)
        return ERR_INVALID;
    if (service_is_global(spec) || service_is_job(spec) || spec->mode.replicated == NULL ||
        spec->mode.replicated->replicas == NULL)
        return errmsg_set(why, ERR_INVALID, "autoscaling needs the mode replicated");
    if (out->max < out->min)
        return errmsg_set(why, ERR_INVALID,
                          "autoscaling needs a maximum that is not below the minimum: "
                          "--autoscale-max, or the label " LABEL_AUTOSCALE_MAX);
    if (out->target[LOAD_CPU] <= 0 && out->target[LOAD_REQUESTS] <= 0)
        return errmsg_set(why, ERR_INVALID,
                          "autoscaling needs a target: --autoscale-cpu or --autoscale-requests, "
                          "or the label " LABEL_AUTOSCALE_CPU " or " LABEL_AUTOSCALE_REQUESTS);
    if (out->target[LOAD_REQUESTS] > 0 && service_uses_host_network(spec))
        return errmsg_set(why, ERR_INVALID,
                          "cannot count a task's requests on the host's network; scale by CPU");
    return 0;
}

static uint64_t bounded(const struct autoscale_rule *rule, uint64_t replicas)
{
    return MIN(MAX(replicas, rule->min), rule->max);
}

void autoscale_keep_replicas(const struct service_spec *from, struct service_spec *to)
{
    struct autoscale_rule rule;
    struct errmsg why;

    if (autoscale_read(to, &rule, &why) == 0)
        *to->mode.replicated->replicas = bounded(&rule, service_replicas(from));
}

/* Returns how many tasks the load needs, and sets *out_by to the kind of load that needs the
 * most. */
static double need_of(const struct autoscale_rule *rule, const struct autoscale_load *load,
                      enum load_kind *out_by)
{
    double need = 0;

    for (enum load_kind k = LOAD_CPU; k < LOAD_KINDS; k++)
        if (rule->target[k] > 0 && load->sum[k] / rule->target[k] >= need) {
            need = load->sum[k] / rule->target[k];
            *out_by = k;
        }
    return MIN(need, 2.0 * SERVICE_TASKS_MAX);
}

struct autoscale_decision autoscale_decide(const struct autoscale_rule *rule,
                                           const struct autoscale_load *load,
                                           struct autoscale_trend *trend, mono_ns now)
{
    uint64_t current = load->replicas, unknown = current - MIN(load->measured, current);
    struct autoscale_decision d = { .replicas = current };
    struct autoscale_trend before =
        trend->replicas == current ? *trend : (struct autoscale_trend){ 0 };
    double need = need_of(rule, load, &d.by);
    uint64_t tasks = (uint64_t)need + (need > (double)(uint64_t)need);

    *trend = (struct autoscale_trend){ .replicas = current };
    if (need > TOLERANCE * (double)current) {
        trend->higher = MIN(tasks, MAX(2 * current, current + STEP_MIN));
        if (before.higher != 0)
            d.replicas = MIN(before.higher, trend->higher);
    } else if (tasks + unknown < current) {
        trend->lower = MAX(bounded(rule, tasks + unknown), before.lower);
        trend->low_since = before.lower == 0 ? now : before.low_since;
        if (now - trend->low_since >= rule->down_delay)
            d.replicas = trend->lower;
    }
    d.limited = d.replicas > rule->max;
    d.replicas = bounded(rule, d.replicas);
    return d;
}
