/* Turns options into the health check of a service or a standalone container. */
#include "node/client/cli/spec/health.h"

#include <string.h>

const struct option_def spec_health_options[] = {
    { .name = "health-cmd",
      .placeholder = "COMMAND",
      .help = "health check command (empty = use the image's)" },
    { .name = "health-interval",
      .kind = OPTION_DURATION,
      .placeholder = "TIME",
      .help = "time between health checks" },
    { .name = "health-timeout",
      .kind = OPTION_DURATION,
      .placeholder = "TIME",
      .help = "time after which a health check has failed" },
    { .name = "health-retries",
      .kind = OPTION_COUNT,
      .placeholder = "N",
      .help = "consecutive failures until the container is unhealthy" },
    { .name = "health-start-period",
      .kind = OPTION_DURATION,
      .placeholder = "TIME",
      .help = "grace period after start during which failures are ignored" },
    { .name = "health-start-interval",
      .kind = OPTION_DURATION,
      .placeholder = "TIME",
      .help = "time between health checks during the start period" },
    { .name = "no-healthcheck",
      .kind = OPTION_FLAG,
      .help = "disable health checks, including the image's" },
    OPTIONS_END,
};

static const struct spec_row rows[] = {
    { "health-interval", OPTION_DURATION, "Healthcheck.Interval" },
    { "health-timeout", OPTION_DURATION, "Healthcheck.Timeout" },
    { "health-retries", OPTION_COUNT, "Healthcheck.Retries" },
    { "health-start-period", OPTION_DURATION, "Healthcheck.StartPeriod" },
    { "health-start-interval", OPTION_DURATION, "Healthcheck.StartInterval" },
    { NULL, OPTION_TEXT, NULL },
};

static bool any_given(const struct args *a)
{
    bool given = args_given(a, "health-cmd");

    for (const struct spec_row *row = rows; row->option != NULL; row++)
        given |= args_given(a, row->option);
    return given;
}

static bool is_off(json_t *container)
{
    const char *first =
        json_string_value(json_array_get(spec_at(container, "Healthcheck.Test"), 0));

    return first != NULL && strcmp(first, "NONE") == 0;
}

int spec_health_apply(const struct args *a, json_t *container)
{
    const char *command = args_text(a, "health-cmd", NULL);
    bool given = any_given(a);

    if (args_flag(a, "no-healthcheck")) {
        if (given)
            return spec_refuse("no-healthcheck", "true",
                               "cannot be combined with --health options");
        spec_put(container, "Healthcheck", json_pack("{s:[s]}", "Test", "NONE"));
        return 0;
    }
    if (!given)
        return 0;
    if (is_off(container)) /* giving any detail of the check enables it */
        spec_put(container, "Healthcheck.Test", NULL);
    if (command != NULL)
        spec_put(container, "Healthcheck.Test",
                 command[0] == '\0' ? NULL : json_pack("[s, s]", "CMD-SHELL", command));
    return spec_values_apply(rows, a, container);
}
