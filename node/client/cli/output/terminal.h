/* node/client/cli/output/terminal.h - Knows the terminal's width, and shows a status line while a command is silent.
 *
 * The line is on standard error, and only if that is the terminal of a command in the foreground. */
#ifndef NODE_CLIENT_CLI_OUTPUT_TERMINAL_H
#define NODE_CLIENT_CLI_OUTPUT_TERMINAL_H

#include <stddef.h>

#include "base/attr.h"

size_t terminal_columns(int fd); /* 0: it is no terminal */

/* Erases the line, and begins a silence. Call it before a wait, and before anything is printed. */
void terminal_status_reset(void);

/* Sets the line's text until the next reset. */
void terminal_status_set(const char *format, ...) PRINTF_LIKE(1, 2);

/* Draws the line once a second, if the silence has lasted for two. */
void terminal_status_tick(void);

#endif /* NODE_CLIENT_CLI_OUTPUT_TERMINAL_H */
