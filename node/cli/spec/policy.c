#include "node/cli/spec/policy.h"

#include <string.h>

#include "node/object/policy.h"

const struct option_def service_policy_options[] = {
    { .name = "rebalance",
      .kind = OPTION_FLAG,
      .help = "move tasks to nodes that join or return (--rebalance=false: never)" },
    { .name = "schedule",
      .placeholder = "CRON",
      .help = "run as a job at these times, such as \"0 3 * * *\" or \"@every 10m\"" },
    { .name = "schedule-timezone",
      .placeholder = "ZONE",
      .help = "time zone of the schedule, such as Europe/Berlin (default UTC)" },
    { .name = "autoscale-min",
      .placeholder = "N",
      .help = "minimum number of replicas when autoscaling (default 1)" },
    { .name = "autoscale-max",
      .placeholder = "N",
      .help = "maximum number of replicas when autoscaling" },
    { .name = "autoscale-cpu",
      .placeholder = "CPUS",
      .help = "scale so that each task uses this many CPUs, such as 0.5" },
    { .name = "autoscale-requests",
      .placeholder = "N",
      .help = "scale so that each task gets this many new TCP connections per second" },
    { .name = "autoscale-down-delay",
      .placeholder = "TIME",
      .help = "time that the load must stay low before replicas are removed (default 5m)" },
    { .name = "autoscale-warm-up",
      .placeholder = "TIME",
      .help = "time after a task's start in which its CPU use does not count (default 30s)" },
    { .name = "no-autoscale", .kind = OPTION_FLAG, .help = "remove all autoscaling settings" },
    { .name = "canary",
      .placeholder = "N",
      .help = "updates first start N tasks beside the old ones, and wait for `service promote` (0 "
              "= none)" },
    { .name = "canary-check",
      .placeholder = "COMMAND",
      .help = "shell command whose exit status promotes the canaries or rolls them back (empty = "
              "none)" },
    OPTIONS_END,
};

const struct option_def cluster_policy_options[] = {
    { .name = "rebalance",
      .kind = OPTION_FLAG,
      .help = "move tasks to nodes that join or return (default true)" },
    { .name = "rebalance-delay",
      .placeholder = "TIME",
      .help = "time that a node must be ready before tasks move to it (default 2m)" },
    OPTIONS_END,
};

static int set_label(json_t *spec, const char *option, const char *key, const char *value)
{
    if (json_object_set_new(spec_object(spec, "Labels"), key, json_string(value)) < 0)
        return spec_refuse(option, value, "must be text in UTF-8");
    return 0;
}

static int set_rebalance(const struct args *a, json_t *spec)
{
    if (!args_given(a, "rebalance"))
        return 0;
    return set_label(spec, "rebalance", LABEL_REBALANCE,
                     args_flag(a, "rebalance") ? "true" : "false");
}

static int set_canary(const struct args *a, json_t *spec)
{
    const char *count = args_text(a, "canary", NULL), *check = args_text(a, "canary-check", NULL);
    bool is_off = count != NULL && strcmp(count, "0") == 0;
    int rc = count == NULL || is_off ? 0 : set_label(spec, "canary", LABEL_CANARY, count);

    if (is_off)
        (void)json_object_del(spec_at(spec, "Labels"), LABEL_CANARY); /* may be absent */
    if (is_off || check != NULL)
        (void)json_object_del(spec_at(spec, "Labels"), LABEL_CANARY_CHECK); /* the same */
    return rc < 0 || str_is_empty(check)
               ? rc
               : set_label(spec, "canary-check", LABEL_CANARY_CHECK, check);
}

int spec_policy_of_service(const struct args *a, json_t *spec)
{
    static const struct {
        const char *option, *label;
    } rows[] = {
        { "schedule", LABEL_SCHEDULE },
        { "schedule-timezone", LABEL_TIME_ZONE },
        { "autoscale-min", LABEL_AUTOSCALE_MIN },
        { "autoscale-max", LABEL_AUTOSCALE_MAX },
        { "autoscale-cpu", LABEL_AUTOSCALE_CPU },
        { "autoscale-requests", LABEL_AUTOSCALE_REQUESTS },
        { "autoscale-down-delay", LABEL_AUTOSCALE_DELAY },
        { "autoscale-warm-up", LABEL_AUTOSCALE_WARM_UP },
    };
    int rc = set_rebalance(a, spec);

    if (rc == 0)
        rc = set_canary(a, spec);
    for (size_t i = 0; i < ARRAY_LEN(rows) && rc == 0; i++) {
        bool dropped =
            args_flag(a, "no-autoscale") && strstr(rows[i].label, LABEL_AUTOSCALE) != NULL;
        const char *value = args_text(a, rows[i].option, dropped ? "" : NULL);

        if (value != NULL && value[0] != '\0')
            rc = set_label(spec, rows[i].option, rows[i].label, value);
        else if (value != NULL)
            (void)json_object_del(spec_at(spec, "Labels"), rows[i].label); /* may be absent */
    }
    return rc;
}

int spec_policy_of_cluster(const struct args *a, json_t *spec)
{
    const char *delay = args_text(a, "rebalance-delay", NULL);
    int rc = set_rebalance(a, spec);

    if (rc == 0 && delay != NULL)
        rc = set_label(spec, "rebalance-delay", LABEL_REBALANCE_DELAY, delay);
    return rc;
}
