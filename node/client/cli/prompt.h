/* node/client/cli/prompt.h - Asks the user a question and reads the answer. */
#ifndef NODE_CLIENT_CLI_PROMPT_H
#define NODE_CLIENT_CLI_PROMPT_H

#include "node/client/cli/client/calls.h"

/* True with the option --yes, or if the user agrees at a terminal. */
bool prompt_confirm(const struct invocation *in, const char *question);

/* One line of standard input; a terminal shows `label` and does not echo. False: end of input. */
bool prompt_secret(const char *label, char *out, int len);

#endif /* NODE_CLIENT_CLI_PROMPT_H */
