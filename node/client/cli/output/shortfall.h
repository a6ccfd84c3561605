/* node/client/cli/output/shortfall.h - Lets a command that cannot do all that it was asked to finish the rest, and then fail. */
#ifndef NODE_CLIENT_CLI_OUTPUT_SHORTFALL_H
#define NODE_CLIENT_CLI_OUTPUT_SHORTFALL_H

/* Only the first text is kept. "" notes nothing. */
void shortfall_note(const char *text);

/* Prints that text, and returns whether there was one. */
bool shortfall_report(void);

#endif /* NODE_CLIENT_CLI_OUTPUT_SHORTFALL_H */
