/* node/api/http/audit.h - Who changed what: one log line per request that can change something.
 *
 * A line has the client, the route, the object's name and the status. Nothing else of a request is
 * logged: bodies, queries and headers may contain secrets. Lines are written at every log level. */
#ifndef NODE_API_HTTP_AUDIT_H
#define NODE_API_HTTP_AUDIT_H

#include "base/attr.h"

struct request;

/* Notes the client while it is connected. Call when the route is known.  -ENOMEM */
NODISCARD int audit_begin(struct request *r);

/* Writes the line, unless that is done. Status 0: the request got no answer. */
void audit_end(struct request *r);

#endif /* NODE_API_HTTP_AUDIT_H */
