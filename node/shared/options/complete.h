/* node/shared/options/complete.h - Completes command lines in a shell, from the commands' own tables.
 * packaging/completion/ has the part that each shell needs. */
#ifndef NODE_SHARED_OPTIONS_COMPLETE_H
#define NODE_SHARED_OPTIONS_COMPLETE_H

#include <stdio.h>

#include "node/shared/options/help.h"

/* Prints what the last of `words` may become, one candidate per line, with a tab and its description.
 * The words before it are complete, and begin after `shoal`. Nothing is printed where a value is
 * expected that the tables do not know: the name of an object or a file. */
void complete_words(const struct command_groups *groups, size_t count, char *const *words,
                    FILE *out);

#endif /* NODE_SHARED_OPTIONS_COMPLETE_H */
