/* node/client/cli/first_screen.h - Prints `shoal --help`: the commands that most people need, by task. */
#ifndef NODE_CLIENT_CLI_FIRST_SCREEN_H
#define NODE_CLIENT_CLI_FIRST_SCREEN_H

#include <stdio.h>

struct first_screen_row {
    const char *command; /* NULL: the row is a heading */
    const char *text;    /* NULL ends the table */
};
extern const struct first_screen_row first_screen_rows[];

void first_screen_print(FILE *out);

#endif /* NODE_CLIENT_CLI_FIRST_SCREEN_H */
