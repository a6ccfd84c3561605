/* This file admits requests for rebalancing, schedules, autoscaling and following a tag. */
#include <inttypes.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/liveness/liveness.h"
#include "node/manager/orchestrator/followed.h"
#include "node/manager/orchestrator/periodic.h"
#include "node/manager/orchestrator/replica_count.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/policy/rebalance.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/capability.h"

int check_stores_volumes(struct admit *a, const struct node *n)
{
    const char *what = node_cannot_store(a->store, n);

    if (what == NULL)
        return 0;
    return refuse(a, ERR_CONFLICT,
                  "the version of Shoal on %s cannot store %s, so it cannot "
                  "be a manager of this cluster; upgrade the node first",
                  node_name(n), what);
}

static bool labels_ask_for(const struct service *s, enum capability c)
{
    return (labels_need(&s->spec.labels, LABEL_ON_SERVICE | LABEL_ON_PROXY) >> c & 1) != 0;
}

/* What the node would ignore as the leader; NULL: nothing. */
static const char *unsupported(const struct service *s, const struct node *n)
{
    struct periodic when;

    if (!node_has(&n->description, CAPABILITY_POLICIES)) {
        if (s->schedule != NULL)
            return "schedule";
        if (s->autoscale != NULL)
            return "autoscaling";
        if (https_is_proxy(&s->spec))
            return "HTTPS proxy";
    }
    for (enum capability c = 0; c < CAPABILITY_COUNT; c++)
        if (labels_ask_for(s, c) && !node_has(&n->description, c))
            return capability_name(c);
    if (periodic_is_wanted(&s->spec) &&
        periodic_read(&s->spec, &when, &(struct errmsg){ "" }) == 0 && when.cron.is_extended &&
        !node_has(&n->description, CAPABILITY_SCHEDULE_FORMS))
        return "schedule";
    return service_capability_missing(&s->spec, &n->description);
}

int check_may_promote(struct admit *a, const struct node *n)
{
    struct store_iter it;

    if (str_is_empty(n->description.engine.version)) /* not described yet */
        return 0;
    STORE_EACH (&it, a->store, OBJECT_SERVICE, struct service, s)
        if (unsupported(s, n) != NULL)
            return refuse(a, ERR_CONFLICT,
                          "the version of Shoal on %s does not support the %s of service %s; "
                          "upgrade the node first",
                          node_name(n), unsupported(s, n), s->spec.name);
    return check_stores_volumes(a, n);
}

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
    if (rc == 0)
        rc = check_managers_have(a, CAPABILITY_POLICIES, "a schedule");
    if (rc == 0 && when.cron.is_extended)
        rc = check_managers_have(a, CAPABILITY_SCHEDULE_FORMS, "this form of a schedule");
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
    return check_managers_have(a, CAPABILITY_POLICIES, "autoscaling");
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
    for (enum capability c = 0; c < CAPABILITY_COUNT && rc == 0; c++)
        if (c != CAPABILITY_PROTECTION && labels_ask_for(s, c))
            rc = check_managers_have(a, c, capability_name(c));
    return rc;
}
