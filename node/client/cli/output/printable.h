/* node/client/cli/output/printable.h - Prints text from other nodes so that it cannot control the terminal. */
#ifndef NODE_CLIENT_CLI_OUTPUT_PRINTABLE_H
#define NODE_CLIENT_CLI_OUTPUT_PRINTABLE_H

#include <stddef.h>
#include <stdio.h>

#include "base/attr.h"

/* Prints control characters as \n, \t and \x1b, so that they neither break a table nor control the
 * terminal. */
void printable_put(const char *text, FILE *out);

/* How many characters that prints. */
size_t printable_width(const char *text);

/* As fprintf(), with the same escapes. Line ends and tabs stay: a message may have several lines. */
void printable_printf(FILE *out, const char *format, ...) PRINTF_LIKE(2, 3);

#endif /* NODE_CLIENT_CLI_OUTPUT_PRINTABLE_H */
