/* node/cli/client/held_volumes.h - Finds the claimed volumes of a node that is drained, leaves or is
 * removed, and warns about those that stay behind. */
#ifndef NODE_CLI_CLIENT_HELD_VOLUMES_H
#define NODE_CLI_CLIENT_HELD_VOLUMES_H

#include "node/cli/client/calls.h"

/* The names of the node's claims among the rows of GET /cluster/volumes. The caller owns the array. */
json_t *held_volumes(const json_t *rows, const char *node_id);

/* Both send the request, and warn about the data that stays behind. Return the exit status. */
int leave_with_warning(struct invocation *in, const char *query);
int remove_node_with_warning(struct invocation *in, const char *node, const char *query);

#endif /* NODE_CLI_CLIENT_HELD_VOLUMES_H */
