/* node/client/stack/compose/merge.h - Brings each key of a compose file to one form, and merges files and
 * extended services. */
#ifndef NODE_CLIENT_STACK_COMPOSE_MERGE_H
#define NODE_CLIENT_STACK_COMPOSE_MERGE_H

#include "node/client/stack/compose/tree.h"

/* Where a key has several forms, converts to the most general one: lists of KEY=VALUE or of names to
 * mappings, single values to lists. Afterwards each section and each of its entries is a mapping.
 *   ERR_INVALID, ERR_TOO_LARGE */
NODISCARD int compose_normalize(struct compose *c, struct compose_value *document);

/* Makes a single value a list of it. Accepts NULL. */
NODISCARD int compose_make_list(struct compose *c, struct compose_value *v);

/* Merges a copy of the mapping `over` into `base`: mappings by key, lists are appended, single values
 * and commands are replaced. Obeys !reset and !override. */
NODISCARD int compose_merge(struct compose *c, struct compose_value *base,
                            const struct compose_value *over);

/* Removes the values tagged !reset, once nothing is left to merge. */
void compose_drop_resets(struct compose_value *v);

#endif /* NODE_CLIENT_STACK_COMPOSE_MERGE_H */
