/* node/client/cli/output/shortfall.h - Lets a command that cannot do all that it was asked to finish the rest, and then fail. */
#ifndef NODE_CLIENT_CLI_OUTPUT_SHORTFALL_H
#define NODE_CLIENT_CLI_OUTPUT_SHORTFALL_H

/* A text is kept once. "" notes nothing. */
void shortfall_note(const char *text);

/* Prints the texts, and returns whether there were any. */
bool shortfall_report(void);

#endif /* NODE_CLIENT_CLI_OUTPUT_SHORTFALL_H */
