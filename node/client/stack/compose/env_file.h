/* node/client/stack/compose/env_file.h - Parses the files of KEY=VALUE lines that Compose uses: .env,
 * env_file and label_file. */
#ifndef NODE_CLIENT_STACK_COMPOSE_ENV_FILE_H
#define NODE_CLIENT_STACK_COMPOSE_ENV_FILE_H

#include "node/client/stack/compose/variables.h"

enum compose_env_format {
    COMPOSE_ENV_DOTENV, /* Compose's: quotes, escapes, comments after values, variables, `export` */
    COMPOSE_ENV_RAW,    /* the value is the rest of the line */
    COMPOSE_ENV_STACK, /* that of `docker stack deploy`: raw; warns of values that look like DOTENV */
    /* Like COMPOSE_ENV_DOTENV, but warns if COMPOSE_ENV_STACK would give a different value. */
    COMPOSE_ENV_COMPOSE,
};

/* Adds the lines of `file`, a text, to scope->variables. KEY alone copies a variable of the scope.
 *   ERR_INVALID, ERR_TOO_LARGE */
NODISCARD int compose_env_parse(struct compose *c, const struct compose_value *file,
                                enum compose_env_format format, const struct compose_scope *scope);

#endif /* NODE_CLIENT_STACK_COMPOSE_ENV_FILE_H */
