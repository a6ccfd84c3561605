/* This file admits requests for rebalancing, schedules, autoscaling and following a tag. */
#include <inttypes.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/orchestrator/followed.h"
#include "node/manager/orchestrator/periodic.h"
#include "node/manager/orchestrator/replica_count.h"
#include "node/manager/policy/rebalance.h"

static int check_rebalance(struct admit *a, const struct service_spec *spec)
{
    const char *obstacle = rebalance_obstacle(spec);

    if (obstacle != NULL &&
        strcmp(str_or_empty(str_map_get(&spec->labels, LABEL_REBALANCE)), "true") == 0)
        return refuse(a, ERR_INVALID,
                      "cannot rebalance this service: %s; remove the label " LABEL_REBALANCE,
                      obstacle);
    return 0;
}

static int admit_schedule(struct admit *a, struct service *s)
{
    struct periodic when;
    int rc;

    if (str_map_get(&s->spec.labels, LABEL_SCHEDULE) == NULL)
        return str_map_get(&s->spec.labels, LABEL_SCHEDULE_TIMEZONE) == NULL
                   ? 0
                   : refuse(a, ERR_INVALID, "label " LABEL_SCHEDULE_TIMEZONE ": needs a schedule");
    if (!service_is_job(&s->spec))
        return refuse(a, ERR_INVALID, "a schedule needs the mode replicated-job or global-job");
    rc = periodic_read(&s->spec, &when, a->err);
    if (rc == 0 && s->schedule->next_run == 0)
        rc = refuse(a, ERR_INVALID,
                    "label " LABEL_SCHEDULE ": no date matches; check the day and the month");
    if (rc == 0 && s->previous_spec != NULL &&
        s->spec.task.force_update > s->previous_spec->task.force_update)
        rc = periodic_force(s, a->wall);
    return rc;
}

/* A request that names no number, or sends back the present one, leaves it to the autoscaler. */
static int admit_autoscale(struct admit *a, const struct service_spec *asked, struct service *s)
{
    const struct service_spec *old = s->previous_spec;
    uint64_t replicas = service_replicas(asked);
    struct autoscale_rule rule;
    int rc = autoscale_read(&s->spec, &rule, a->err);

    if (rc < 0)
        return rc;
    if (asked->mode.replicated == NULL || asked->mode.replicated->replicas == NULL ||
        (old != NULL && replicas == service_replicas(old)))
        autoscale_keep_replicas(old != NULL ? old : asked, &s->spec);
    else if (replicas < rule.min || replicas > rule.max)
        return refuse(a, ERR_INVALID,
                      "replicas must be %" PRIu64 " to %" PRIu64 " while the service is "
                      "autoscaled; change these bounds, or use --no-autoscale",
                      rule.min, rule.max);
    return 0;
}

static int check_follow(struct admit *a, const struct service_spec *spec)
{
    struct follow_rule rule;

    if (!follow_is_wanted(spec))
        return str_map_get(&spec->labels, LABEL_FOLLOW_WINDOW) == NULL
                   ? 0
                   : refuse(a, ERR_INVALID,
                            "label " LABEL_FOLLOW_WINDOW ": needs " LABEL_FOLLOW " (--follow)");
    if (follow_read(spec, &rule, a->err) < 0)
        return ERR_INVALID;
    if (follow_opens_at(&rule, a->wall) == 0)
        return refuse(a, ERR_INVALID,
                      "label " LABEL_FOLLOW_WINDOW
                      ": no date matches; check the day and the month");
    return 0;
}

int admit_policies(struct admit *a, const struct service_spec *asked, struct service *s)
{
    int rc = check_rebalance(a, &s->spec);

    if (rc == 0)
        rc = admit_schedule(a, s);
    if (rc == 0)
        rc = check_protection_labels(a, s);
    if (rc == 0)
        rc = check_follow(a, &s->spec);
    if (rc == 0 && autoscale_is_wanted(&s->spec))
        rc = admit_autoscale(a, asked, s);
    return rc;
}
