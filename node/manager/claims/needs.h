/* node/manager/claims/needs.h - Tells a node what its volumes are to the cluster, before it
 * deletes any. Pure. */
#ifndef NODE_MANAGER_CLAIMS_NEEDS_H
#define NODE_MANAGER_CLAIMS_NEEDS_H

#include "node/manager/plan/plan.h"
#include "node/shared/object/deletion.h"

/* *out comes zeroed, and is to be freed after errors too.
 *   ERR_UNAVAILABLE: the node has yet to list its volumes; -ENOMEM */
NODISCARD int volume_needs_of_node(const struct store *s, const struct id *node,
                                   struct volume_needs *out);

/* Finds a node other than `node` that has the volume `name`, and prefers its holder. *out is as above.  -ENOMEM */
NODISCARD int volume_find_elsewhere(const struct store *s, const struct id *node, const char *name,
                                    struct volume_needs *out);

/* True if a move has left this volume, and a holder that is up has what became of its data. */
bool volume_is_superseded(const struct store *s, const struct node_volume *kept);

#endif /* NODE_MANAGER_CLAIMS_NEEDS_H */
