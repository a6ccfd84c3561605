/* runtime/dockerfile/expand.h - Removes the quotes of a word in a Dockerfile, and replaces its variables. Pure.
 *
 * The forms are those of a shell: $A and ${A}; ${A-x}, ${A+x} and ${A?x}, also with a colon; ${A#x}, ${A%x}
 * and ${A/x/y}, also doubled. `variables` is an object of strings. */
#ifndef RUNTIME_DOCKERFILE_EXPAND_H
#define RUNTIME_DOCKERFILE_EXPAND_H

#include <jansson.h>

#include "runtime/dockerfile/reading.h"

char *expand_word(struct reading *r, const json_t *variables, const char *word);
char *expand_heredoc(struct reading *r, const json_t *variables,
                     const char *body); /* quotes are text */

#endif /* RUNTIME_DOCKERFILE_EXPAND_H */
