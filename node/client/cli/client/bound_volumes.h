/* node/client/cli/client/bound_volumes.h - Finds the claimed volumes of a node that is drained, leaves or is
 * removed, and warns about those that stay behind. */
#ifndef NODE_CLIENT_CLI_CLIENT_BOUND_VOLUMES_H
#define NODE_CLIENT_CLI_CLIENT_BOUND_VOLUMES_H

#include "node/client/cli/client/calls.h"

/* The names of the node's claims among the rows of GET /cluster/volumes. The caller owns the array. */
json_t *bound_volumes(const json_t *rows, const char *node_id);

/* Both send the request, and warn about the data that stays behind. Return the exit status. */
int leave_with_warning(struct invocation *in, const char *query);
int remove_volume_with_warning(struct invocation *in, const char *volume);
int remove_node_with_warning(struct invocation *in, const char *node, const char *query);

/* Prints the consequences of removing a volume. `found` is an API answer with two optional members.
 * "Protection" names the safeguards that stop when the volume is removed, such as its backups.
 * "SetAsideAs" is the name under which the volume's data is kept for a while. */
void tell_of_removal(struct invocation *in, const char *volume, const json_t *found);

#endif /* NODE_CLIENT_CLI_CLIENT_BOUND_VOLUMES_H */
