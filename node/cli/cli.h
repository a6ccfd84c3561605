/* node/cli/cli.h - Runs the shoal command that a command line names, as a client of the API. */
#ifndef NODE_CLI_CLI_H
#define NODE_CLI_CLI_H

/* argv[1] is the command. Returns the exit status: 0, 1 (error), 2 (usage).
 * `commit`: that the program was built from; "" if unknown. */
int cli_main(int argc, char **argv, const char *commit);

#endif /* NODE_CLI_CLI_H */
