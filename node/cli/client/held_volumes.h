/* node/cli/client/held_volumes.h - The claimed volumes of a node that is drained, leaves or is removed. */
#ifndef NODE_CLI_CLIENT_HELD_VOLUMES_H
#define NODE_CLI_CLIENT_HELD_VOLUMES_H

#include "node/cli/client/calls.h"

/* The names of the node's claims among the rows of GET /cluster/volumes. The caller owns the array. */
json_t *held_volumes(const json_t *rows, const char *node_id);

/* Why a claim stays on its drained node, which has seen no move of it in `idle_looks` looks in a row.
 * Borrows; NULL: it may still leave. */
const char *held_volume_obstacle(const json_t *claim, unsigned idle_looks);

/* Both send the request, and warn about the data that stays behind. Return the exit status. */
int leave_with_warning(struct invocation *in, const char *query);
int remove_node_with_warning(struct invocation *in, const char *node, const char *query);

#endif /* NODE_CLI_CLIENT_HELD_VOLUMES_H */
