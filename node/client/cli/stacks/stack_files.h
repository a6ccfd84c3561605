/* node/client/cli/stacks/stack_files.h - Builds a stack from local Compose files, so that a command
 * can deploy or compare it. The parameter `a` holds the command-line options of `stack deploy`. A
 * function that returns false or NULL has printed the error. */
#ifndef NODE_CLIENT_CLI_STACKS_STACK_FILES_H
#define NODE_CLIENT_CLI_STACKS_STACK_FILES_H

#include "node/client/stack/build/build.h"
#include "node/client/stack/compose/project.h"
#include "node/client/stack/plan/api.h"

/* Returns a compose_host that reads local files and prints warnings. Borrows `dir`. */
struct compose_host stack_host_in(const char *dir);

/* Loads the registry credentials for the stack's images, if --with-registry-auth was given and they
 * are not loaded yet. `a` may be NULL. */
bool stack_read_logins(struct stack_api *api, const json_t *wanted, const struct args *a);

/* Reads a stack from its Compose files and builds its images. The caller owns the result.
 *
 * A bind mount that becomes a volume has its files copied. To allow that, this function may
 * stop the services that write to those files, and lists them in *out_writers. The caller owns
 * *out_writers, even after a failure. */
json_t *stack_read_wanted(struct stack_api *api, const struct args *a, struct stack_builds *builds,
                          json_t **out_writers);

#endif /* NODE_CLIENT_CLI_STACKS_STACK_FILES_H */
