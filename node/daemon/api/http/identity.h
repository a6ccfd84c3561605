/* node/daemon/api/http/identity.h - Finds out which role the client of a request has, and so what it may
 * do. docs/decisions/grants.md has the reasons for the design.
 *
 * A client has a role of its own, or shows a credential. The managers are asked for a credential's grant
 * before each request, and then every second while the connection is open. Without their word the request
 * is refused, or the connection is cut when its lease ends. So no node decides by what it remembers. */
#ifndef NODE_DAEMON_API_HTTP_IDENTITY_H
#define NODE_DAEMON_API_HTTP_IDENTITY_H

#include "base/units.h"

/* From the question, not from its answer. With a sweep each second, a revocation takes under 5 s. */
#define GRANT_LEASE_NS (3500 * NS_PER_MS)

struct api;
struct request;

/* Leads to request_authorize(), before it returns or later. */
void identity_find(struct request *r);

/* Renews leases, and cuts the connections of those that have ended. */
void identity_sweep(struct api *api);

#endif /* NODE_DAEMON_API_HTTP_IDENTITY_H */
