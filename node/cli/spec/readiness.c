#include "node/cli/spec/readiness.h"

#include <stdio.h>
#include <string.h>

#include "node/object/readiness.h"

/* Each name ends with that of its label. */
const struct option_def spec_readiness_options[] = {
    { .name = "ready-cmd",
      .placeholder = "COMMAND",
      .help = "readiness check: while it fails, the task runs but receives no connections (empty = "
              "none)" },
    { .name = "ready-interval",
      .placeholder = "TIME",
      .help = "time between readiness checks (default 2s)" },
    { .name = "ready-timeout",
      .placeholder = "TIME",
      .help = "time after which a readiness check has failed (default 2s)" },
    { .name = "ready-retries",
      .placeholder = "N",
      .help = "consecutive failures until the task is not ready (default 2)" },
    OPTIONS_END,
};

int spec_readiness_apply(const struct args *a, json_t *container)
{
    const char *command = args_text(a, "ready-cmd", NULL);
    bool removes_all = command != NULL && command[0] == '\0';

    for (const struct option_def *o = spec_readiness_options; o->name != NULL; o++) {
        const char *value = args_text(a, o->name, removes_all ? "" : NULL);
        char key[OPTION_NAME_MAX];

        if (value == NULL)
            continue;
        (void)snprintf(key, sizeof(key), READINESS_LABEL_PREFIX "%s", o->name + strlen("ready-"));
        if (value[0] == '\0')
            (void)json_object_del(spec_at(container, "Labels"), key); /* it may be absent */
        else if (json_object_set_new(spec_object(container, "Labels"), key, json_string(value)) < 0)
            return spec_refuse(o->name, value, "must be text in UTF-8");
    }
    return 0;
}
