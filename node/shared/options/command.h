/* node/shared/options/command.h - Declares a command of the `shoal` program: its name, its help, its
 * options and the function that runs it. */
#ifndef NODE_SHARED_OPTIONS_COMMAND_H
#define NODE_SHARED_OPTIONS_COMMAND_H

#include <stdint.h>

#include "node/shared/options/args.h"

struct client;

#define EXIT_OK    0
#define EXIT_ERROR 1
#define EXIT_USAGE 2

struct invocation;

/* What main() tells the commands of the program that they are a part of. */
struct cli_program {
    const char *commit; /* that it was built from; "" if unknown */
    /* Commands that need more of this machine than a connection to the API. */
    const struct command *copy_commands, *chaos_commands;
    int (*offline_logs)(struct invocation *in);
};

struct invocation {
    const struct command *command;
    struct client *client;
    struct args args;
    const struct cli_program *program;
};

/* Rows of the tables below are written with the names of these members. */
struct command {
    const char *name;  /* "service create"; NULL ends the list */
    const char *usage; /* of its arguments; NULL: it takes none */
    const char *help;
    const struct option_def *options; /* NULL: none but --help */
    size_t min_args, max_args;        /* ARGS_ANY: no limit */
    bool stop_at_first;               /* what follows the first argument is a command's own */
    bool is_for_emergencies;          /* the help of its group lists it apart */
    int (*run)(struct invocation *in);
};

#define ARGS_ANY SIZE_MAX
#define COMMANDS_END \
    {                \
        .name = NULL \
    }

#endif /* NODE_SHARED_OPTIONS_COMMAND_H */
