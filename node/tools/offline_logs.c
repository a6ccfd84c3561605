/* `shoal container logs --offline` reads a container's log files itself, for when no daemon runs. */
#include <stdio.h>
#include <string.h>

#include "base/sys/file.h"
#include "base/text/parse.h"
#include "node/tools/tools.h"
#include "runtime/runtime.h"

#define STATE_DIR_DEFAULT "/var/lib/shoal"

static void print_record(UNUSED void *owner, enum stream_source source, UNUSED wall_ns time,
                         struct slice text, UNUSED bool partial)
{
    (void)fwrite(text.ptr, 1, text.len, source == STREAM_STDERR ? stderr : stdout);
}

int run_offline_logs(struct invocation *in)
{
    const char *tail = args_text(&in->args, "tail", "all");
    struct logs_options options = { .tail = LOGS_TAIL_ALL };
    struct path dir =
        path_of("%.900s/runtime", args_text(&in->args, "state-dir", STATE_DIR_DEFAULT));
    char message[RUNTIME_MESSAGE_MAX];

    if (args_text(&in->args, "since", NULL) != NULL || args_flag(&in->args, "timestamps"))
        (void)fputs("shoal: warning: with --offline, --since and --timestamps have no effect\n",
                    stderr);
    if (strcmp(tail, "all") != 0)
        options.tail = leading_uint(tail);
    if (runtime_logs_offline(dir.text, in->args.positional[0], &options, print_record, NULL,
                             message) == 0)
        return EXIT_OK;
    (void)fprintf(stderr, "shoal: %s\n", message);
    return EXIT_ERROR;
}
