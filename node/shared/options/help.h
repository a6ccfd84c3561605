/* node/shared/options/help.h - Generates --help and the manual page shoal(1) from the tables of the
 * commands. */
#ifndef NODE_SHARED_OPTIONS_HELP_H
#define NODE_SHARED_OPTIONS_HELP_H

#include <stdio.h>

#include "node/shared/options/command.h"

/* Groups of commands in the order in which they are shown; each ends with a NULL name. */
struct command_groups {
    const struct command *const *items;
    size_t count;
};

void help_overview(const struct command_groups *groups, FILE *out);

/* The commands of the group `word`.  false: no such group, nothing was printed. */
bool help_group(const struct command_groups *groups, const char *word, FILE *out);

void help_command(const struct command *c, FILE *out);

/* The line of --version. `commit`: that the program was built from; "" if unknown. */
void help_version(const char *commit, FILE *out);

/* shoal(1) in roff, man(7) macros. */
void help_manual(const struct command_groups *groups, FILE *out);

#endif /* NODE_SHARED_OPTIONS_HELP_H */
