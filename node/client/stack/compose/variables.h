/* node/client/stack/compose/variables.h - Replaces the variables in compose files: $NAME, ${NAME},
 * ${NAME:-default}, ${NAME:?error}, ${NAME:+other}, the last three also without the colon, and $$
 * for a dollar sign. */
#ifndef NODE_CLIENT_STACK_COMPOSE_VARIABLES_H
#define NODE_CLIENT_STACK_COMPOSE_VARIABLES_H

#include "node/client/stack/compose/tree.h"

struct compose_scope {
    const struct compose_scope *outer; /* wins over `variables`; may be NULL */
    struct compose_value *variables;   /* a mapping */
};

/* NULL: it is not set. */
const char *compose_lookup(const struct compose_scope *scope, struct slice name);

/* Replaces the variables in all texts of `v`, but not in keys. Messages name only a variable in braces: other
 * text after a dollar sign may be a part of a password.  ERR_INVALID, ERR_TOO_LARGE */
NODISCARD int compose_interpolate(struct compose *c, const struct compose_scope *scope,
                                  struct compose_value *v);

#endif /* NODE_CLIENT_STACK_COMPOSE_VARIABLES_H */
