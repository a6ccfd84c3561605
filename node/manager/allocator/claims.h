/* node/manager/allocator/claims.h - Answers the claims in which nodes ask for addresses for their
 * standalone containers (node/shared/object/claim.h). Pure. */
#ifndef NODE_MANAGER_ALLOCATOR_CLAIMS_H
#define NODE_MANAGER_ALLOCATOR_CLAIMS_H

#include "node/shared/store/store.h"

struct ipam;
struct plan;

/* Frees the addresses of withdrawn claims, and answers new ones. */
void claims_reconcile(struct ipam *ipam, struct plan *p, const struct id *node_id);

/* A node that is not down and has a container on the network; NULL = none. */
const struct node *claims_holder(const struct store *s, const struct id *network_id);

/* The network of that name or id, if containers may be attached to it.  ERR_NOT_FOUND, ERR_FORBIDDEN */
NODISCARD int claims_network(const struct store *s, const char *key, const struct network **out,
                             struct errmsg *why);

#endif /* NODE_MANAGER_ALLOCATOR_CLAIMS_H */
