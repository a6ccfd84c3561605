/* node/client/cli/spec/moment.h - Reads and prints a past time as people give it, in their time zone. */
#ifndef NODE_CLIENT_CLI_SPEC_MOMENT_H
#define NODE_CLIENT_CLI_SPEC_MOMENT_H

#include <stdbool.h>

#include "base/units.h"

#define MOMENT_FORMS \
    "a time such as 14:06, \"2026-12-31 14:06\" or 2026-12-31T14:06:00Z, or an age such as 10m"

/* A time of day means the last such time up to `now`. False: the text has none of MOMENT_FORMS. */
bool moment_read(const char *text, wall_ns now, wall_ns *out);

/* "2026-12-31 14:06:00 CET" */
struct moment_text {
    char text[64];
};
struct moment_text moment_show(wall_ns time);

#endif /* NODE_CLIENT_CLI_SPEC_MOMENT_H */
