/* node/shared/options/suggest.h - Guesses which command was meant. Pure. */
#ifndef NODE_SHARED_OPTIONS_SUGGEST_H
#define NODE_SHARED_OPTIONS_SUGGEST_H

#include "node/shared/options/help.h"

/* The name of the command that is most like the first two words; NULL: none is close. `second` may be "". */
const char *suggest_command(const struct command_groups *groups, const char *first,
                            const char *second);

#endif /* NODE_SHARED_OPTIONS_SUGGEST_H */
