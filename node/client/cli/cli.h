/* node/client/cli/cli.h - Runs the shoal command that a command line names, as a client of the API. */
#ifndef NODE_CLIENT_CLI_CLI_H
#define NODE_CLIENT_CLI_CLI_H

#include "node/shared/options/command.h"

/* argv[1] is the command. Returns the exit status: 0, 1 (error), 2 (usage). */
int cli_main(int argc, char **argv, const struct cli_program *program);

#endif /* NODE_CLIENT_CLI_CLI_H */
