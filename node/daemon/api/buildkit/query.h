/* node/daemon/api/buildkit/query.h - Reads the parameters of POST /build. */
#ifndef NODE_DAEMON_API_BUILDKIT_QUERY_H
#define NODE_DAEMON_API_BUILDKIT_QUERY_H

#include "node/daemon/api/buildkit/order.h"
#include "node/daemon/api/http/server.h"

#define QUERY_UPLOAD "upload-request" /* as `remote`: the context is the body of a second request */

/* An error's text is in the request's `err`, unless the request has been answered. */
NODISCARD int query_order(struct request *r, struct order *out);

#endif /* NODE_DAEMON_API_BUILDKIT_QUERY_H */
