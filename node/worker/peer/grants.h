/* node/worker/peer/grants.h - Asks a manager for the grant, and so the role, of a credential that a client
 * has shown to this node. Because any node can ask, a worker holds no grants, and none that is out
 * of date. */
#ifndef NODE_WORKER_PEER_GRANTS_H
#define NODE_WORKER_PEER_GRANTS_H

#include "node/shared/object/grant.h"

/* `grant` is borrowed for the call, and NULL after an error.  ERR_NOT_FOUND: there is none */
typedef void (*grant_found)(void *owner, int err, const struct grant *grant);

struct links;
struct peer_call;
struct uv_loop_s;

/* `done` exactly once, within a few seconds, perhaps before it returns. */
void grants_ask(struct uv_loop_s *loop, struct links *links, const struct id *manager,
                const struct credential *credential, grant_found done, void *owner);
NODISCARD int grants_serve(const struct peer_call *call);

#endif /* NODE_WORKER_PEER_GRANTS_H */
