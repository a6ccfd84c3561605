/* node/client/cli/output/progress_display.h - Shows a headline and what is being waited for, again and again.
 *
 * On a terminal each call replaces the lines of the previous one. In a file or pipe a line is printed
 * when it is new, and a reason whose figures have changed every PROGRESS_REPEAT_NS. */
#ifndef NODE_CLIENT_CLI_OUTPUT_PROGRESS_DISPLAY_H
#define NODE_CLIENT_CLI_OUTPUT_PROGRESS_DISPLAY_H

#include <jansson.h>
#include <stdio.h>

#include "base/units.h"

#define PROGRESS_REPEAT_NS (10 * NS_PER_S)

struct progress_display {
    FILE *out;
    size_t columns; /* of the terminal; 0: `out` is a file or pipe */

    size_t rows; /* that the last call drew on the terminal */
    char headline[128];
    json_t *reasons; /* as last printed */
    mono_ns printed_at;
};

/* `reasons` is borrowed: an object of lines, each under a key that stays the same while only its figures
 * change. NULL: none. */
void progress_display_show(struct progress_display *d, const char *headline, json_t *reasons,
                           mono_ns now);
void progress_display_deinit(struct progress_display *d);

#endif /* NODE_CLIENT_CLI_OUTPUT_PROGRESS_DISPLAY_H */
