/* Parses a command line as `shoal` does, and ends where the command would begin. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "node/client/cli/cli.h"
#include "node/daemon/daemon_options.h"
#include "node/tools/tools.h"

int end_before_command(const char *socket, struct client **out) __asm__("__wrap_client_open");

int end_before_command(const char *socket, struct client **out)
{
    (void)socket;
    (void)out;
    _exit(EXIT_OK);
}

int main(int argc, char **argv)
{
    struct errmsg why = { "" };
    struct args args;
    int rc;

    if (argc < 2 || strcmp(argv[1], "daemon") != 0)
        return cli_main(argc, argv,
                        &(struct cli_program){ .commit = "",
                                               .copy_commands = copy_commands,
                                               .chaos_commands = chaos_commands });
    rc = args_parse(&args, daemon_command.options, argc - 2, argv + 2, /*stop_at_first=*/false,
                    &why);
    args_deinit(&args);
    (void)fputs(why.text, stderr);
    return rc < 0 ? EXIT_USAGE : EXIT_OK;
}
