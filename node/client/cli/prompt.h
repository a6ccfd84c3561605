/* node/client/cli/prompt.h - Asks the user a question and reads the answer. */
#ifndef NODE_CLIENT_CLI_PROMPT_H
#define NODE_CLIENT_CLI_PROMPT_H

#include "node/client/cli/client/calls.h"

/* True with the option --yes, or if the user agrees at a terminal. */
bool prompt_confirm(const struct invocation *in, const char *question);

/* The first line of standard input that is not empty, as text_decode_key() reads it. False: there
 * was no input, or it was no text, which is then reported. */
bool prompt_read_key(char *out, int len);

/* The same; a terminal shows `label` and does not echo. */
bool prompt_secret(const char *label, char *out, int len);

#endif /* NODE_CLIENT_CLI_PROMPT_H */
