/* node/client/stack/compose/parse.h - Parses the YAML of a compose file into a tree, with aliases and
 * merge keys ("<<") expanded. */
#ifndef NODE_CLIENT_STACK_COMPOSE_PARSE_H
#define NODE_CLIENT_STACK_COMPOSE_PARSE_H

#include "node/client/stack/compose/tree.h"

/* `file` is a text with the whole file; *out is the list of its documents.
 *   ERR_INVALID, ERR_TOO_LARGE, -ENOMEM */
NODISCARD int compose_parse(struct compose *c, const struct compose_value *file,
                            struct compose_value **out);

#endif /* NODE_CLIENT_STACK_COMPOSE_PARSE_H */
