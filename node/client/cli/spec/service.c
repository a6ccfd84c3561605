/* This file applies the options of `service create` and `service update` to a spec. */
#include "node/client/cli/spec/service.h"

#include <string.h>

#include "base/err.h"
#include "base/sys/text_file.h"
#include "node/client/cli/spec/access.h"
#include "node/client/cli/spec/caps.h"
#include "node/client/cli/spec/env.h"
#include "node/client/cli/spec/health.h"
#include "node/client/cli/spec/labels.h"
#include "node/client/cli/spec/list_labels.h"
#include "node/client/cli/spec/sidecars.h"

#define CONTAINER "TaskTemplate.ContainerSpec"

/* --- Access to the host */

static int read_seccomp(const char *path, json_t *container)
{
    struct errmsg why;
    struct buf text;
    int rc;

    buf_init(&text, TEXT_FILE_LEN_MAX);
    rc = text_file_read(path, &text, &why);
    if (rc == 0)
        rc = text_check_lines(path, (const char *)text.ptr, &why);
    if (rc < 0)
        rc = spec_refuse("seccomp", path, why.text);
    else if (!spec_seccomp_profile((const char *)text.ptr, container))
        rc = spec_refuse("seccomp", path, "must be a seccomp profile in JSON format");
    buf_deinit(&text);
    return rc;
}

static int set_access(const struct args *a, json_t *spec)
{
    json_t *container = spec_object(spec, CONTAINER);
    const char *seccomp = args_text(a, "seccomp", NULL);

    spec_access_fold_container(container);
    spec_access_fold_ports(spec);
    return seccomp == NULL || spec_seccomp_mode(seccomp, container)
               ? 0
               : read_seccomp(seccomp, container);
}

/* --- Mode */

static int set_mode(const struct args *a, json_t *spec)
{
    static const struct {
        const char *name, *path;
    } modes[] = {
        { "replicated", "Mode.Replicated" },
        { "global", "Mode.Global" },
        { "replicated-job", "Mode.ReplicatedJob" },
        { "global-job", "Mode.GlobalJob" },
    };
    bool is_scheduled = args_text(a, "schedule", "")[0] != '\0';
    const char *text = args_text(a, "mode", is_scheduled ? "replicated-job" : "replicated");

    for (size_t i = 0; i < ARRAY_LEN(modes); i++)
        if (strcmp(text, modes[i].name) == 0) {
            (void)spec_object(spec, modes[i].path); /* it is made */
            return 0;
        }
    return spec_refuse("mode", text, "must be replicated, global, replicated-job or global-job");
}

/* By default all tasks run at the same time. */
static int set_job(const struct args *a, json_t *job)
{
    static const struct spec_row rows[] = {
        { "replicas", OPTION_COUNT, "TotalCompletions" },
        { "max-concurrent", OPTION_COUNT, "MaxConcurrent" },
        { NULL, OPTION_TEXT, NULL },
    };
    int rc = spec_values_apply(rows, a, job);

    if (spec_at(job, "TotalCompletions") == NULL)
        spec_put(job, "TotalCompletions", json_integer(1));
    if (spec_at(job, "MaxConcurrent") == NULL)
        spec_put(job, "MaxConcurrent", json_incref(spec_at(job, "TotalCompletions")));
    return rc;
}

static int set_replicas(const struct args *a, json_t *spec)
{
    static const struct spec_row rows[] = {
        { "replicas", OPTION_COUNT, "Mode.Replicated.Replicas" },
        { NULL, OPTION_TEXT, NULL },
    };
    json_t *job = spec_at(spec, "Mode.ReplicatedJob");

    if (json_is_object(job))
        return set_job(a, job);
    if (args_given(a, "max-concurrent"))
        return spec_refuse("max-concurrent", args_text(a, "max-concurrent", ""),
                           "is supported only by services of mode replicated-job");
    if (args_given(a, "replicas") &&
        (spec_at(spec, "Mode.Global") != NULL || spec_at(spec, "Mode.GlobalJob") != NULL))
        return spec_refuse("replicas", args_text(a, "replicas", ""),
                           "is supported only by services of mode replicated or replicated-job");
    return spec_values_apply(rows, a, spec);
}

/* --- Options that need more than a place in the spec */

/* Options belong to one driver: a new driver starts without any. */
static int set_log(const struct args *a, json_t *spec)
{
    static const struct spec_row rows[] = {
        { "log-driver", OPTION_TEXT, "TaskTemplate.LogDriver.Name" },
        { "log-opt", OPTION_PAIR, "TaskTemplate.LogDriver.Options" },
        { NULL, OPTION_TEXT, NULL },
    };

    if (args_given(a, "log-driver"))
        spec_put(spec, "TaskTemplate.LogDriver.Options", NULL);
    return spec_values_apply(rows, a, spec);
}

/* In the API an absent parallelism means 0, all tasks at once; our default is 1. */
static void complete_change(json_t *spec, const char *key)
{
    json_t *change = json_object_get(spec, key);

    if (json_is_object(change) && json_object_get(change, "Parallelism") == NULL)
        spec_put(change, "Parallelism", json_integer(1));
}

static int apply(const struct args *a, const struct spec_names *names, json_t *spec)
{
    json_t *container = spec_object(spec, CONTAINER);
    int rc = spec_options_apply(names, a, spec);

    if (rc == 0)
        rc = set_access(a, spec);
    if (rc == 0)
        rc = set_replicas(a, spec);
    if (rc == 0)
        rc = spec_list_labels_apply(a, spec);
    if (rc == 0)
        rc = spec_health_apply(a, container);
    if (rc == 0)
        rc = spec_labels_apply(a, LABEL_ON_CONTAINER, container);
    if (rc == 0)
        rc = spec_caps_apply(a, container);
    if (rc == 0)
        rc = set_log(a, spec);
    if (rc == 0)
        rc = spec_labels_apply(a, LABEL_ON_SERVICE, spec);
    if (args_text(a, "follow", "")[0] != '\0' &&
        spec_at(spec, "UpdateConfig.FailureAction") == NULL &&
        spec_at(spec, "UpdateConfig") != NULL)
        spec_put(spec, "UpdateConfig.FailureAction", json_string("rollback")); /* nobody watches */
    complete_change(spec, "UpdateConfig");
    complete_change(spec, "RollbackConfig");
    return rc;
}

int service_spec_create(const struct args *a, const struct spec_names *names, json_t *spec)
{
    int rc = set_mode(a, spec);

    if (rc == 0)
        rc = spec_env_files(a, CONTAINER ".Env", spec);
    if (rc == 0)
        rc = apply(a, names, spec);
    return rc < 0 ? rc : spec_sidecars_apply(a, "sidecar", NULL, spec);
}

int service_spec_update(const struct args *a, const struct spec_names *names, json_t *spec)
{
    json_int_t force = json_integer_value(spec_at(spec, "TaskTemplate.ForceUpdate"));
    int rc;

    if (args_flag(a, "force"))
        spec_put(spec, "TaskTemplate.ForceUpdate", json_integer(force + 1));
    spec_access_unfold(a, spec);
    rc = apply(a, names, spec);
    return rc < 0 ? rc : spec_sidecars_apply(a, "sidecar-add", "sidecar-rm", spec);
}
