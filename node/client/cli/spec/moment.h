/* node/client/cli/spec/moment.h - Reads and prints a past time as people give it, in their time zone. */
#ifndef NODE_CLIENT_CLI_SPEC_MOMENT_H
#define NODE_CLIENT_CLI_SPEC_MOMENT_H

#include "base/units.h"

#define MOMENT_FORMS \
    "a time such as 14:06, \"2026-12-31 14:06\" or 2026-12-31T14:06:00Z, or an age such as 10m"

/* Parses a time in one of MOMENT_FORMS. The time may also have fractional seconds, am or pm, and a
 * UTC offset or zone name. A time without a date, such as 14:06, means the most recent 14:06 at or
 * before `now`. */
bool moment_read(const char *given, wall_ns now, wall_ns *out);

/* Returns whether `given` is a time without a date. `given` must be valid for moment_read(). */
bool moment_is_time_of_day(const char *given);

/* "2026-12-31 14:06:00 CET" */
struct moment_text {
    char text[64];
};
struct moment_text moment_show(wall_ns time);
/* Like moment_show(), but includes fractional seconds if the time has any. */
struct moment_text moment_show_exactly(wall_ns time);
/* Formats the exact time as one command-line argument: "2026-12-31T14:06:00.25+01:00" */
struct moment_text moment_as_argument(wall_ns time);

/* moment_localize() takes a message from a node and converts its timestamps to the user's time
 * zone, which the node does not know. A result that does not fit in `text` is truncated. */
struct moment_message {
    char text[4096];
};
struct moment_message moment_localize(const char *message);

/* Converts a time typed by the user to a value for the API parameters `since` and `until`. If
 * moment_read() cannot parse `text`, returns it unchanged and leaves the validation to the
 * daemon. */
struct moment_text moment_for_api(const char *text, wall_ns now);

#endif /* NODE_CLIENT_CLI_SPEC_MOMENT_H */
