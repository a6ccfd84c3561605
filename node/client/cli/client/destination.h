/* node/client/cli/client/destination.h - Decides where a command goes.
 *
 * The first that is set counts: --host, --context, SHOAL_HOST, DOCKER_HOST, SHOAL_CONTEXT, DOCKER_CONTEXT, and the
 * cluster of `shoal cluster use`. A name stands for a saved context (cli_context.h), or else for one of Docker's.
 * Without a saved context, the name "default" stands for this machine's daemon. */
#ifndef NODE_CLIENT_CLI_CLIENT_DESTINATION_H
#define NODE_CLIENT_CLI_CLIENT_DESTINATION_H

#include "node/shared/options/command.h"

#define DESTINATION_LOCAL_SOCKET "/run/shoal/shoal.sock"

/* The options before a command's name; NULL: not given. */
struct destination {
    const char *host, *context;
};

/* Selects the context and opens in->client. Returns an exit status; an error has been printed. */
int destination_open(struct destination given, struct invocation *in);

/* Returns the command-line argument that names a machine to set up as the first manager. For `shoal
 * init ssh://root@h4`, that is "ssh://root@h4". Returns NULL if the command has no such argument.
 * The result is borrowed. */
char *destination_new_machine(const struct invocation *in);

/* Whether destination_open() lets the client choose among the managers of a saved context. */
bool destination_is_saved_cluster(void);

/* Selects the context that `init` will save, as destination_open(). `name` may be NULL. */
int destination_select_new(const char *name);

/* Whether the selected name stands for something. If not, that has been printed. */
bool destination_is_known(void);

/* Warns if the environment keeps further commands from going to the selected context. */
void destination_warn_of_variable(void);

#endif /* NODE_CLIENT_CLI_CLIENT_DESTINATION_H */
