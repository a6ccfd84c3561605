/* node/daemon/api/http/audit.h - Logs who changed what. Each request that can change something or read
 * secrets gets two lines: one at its start, in case it ends the daemon, and one with its answer.
 *
 * A line has the client, the route, the object's name and the status. Nothing else of a request is
 * logged: bodies, queries and headers may contain secrets. Lines are written at every log level. */
#ifndef NODE_DAEMON_API_HTTP_AUDIT_H
#define NODE_DAEMON_API_HTTP_AUDIT_H

#include "base/attr.h"

struct request;

/* Notes the client and writes the first line. Call when the route is known.  -ENOMEM */
NODISCARD int audit_begin(struct request *r);

/* As in the log; borrowed until audit_end(). NULL: the request is not audited. */
const char *audit_user(const struct request *r);

/* Writes the second line, unless that is done. Status 0: the request got no answer. */
void audit_end(struct request *r);

#endif /* NODE_DAEMON_API_HTTP_AUDIT_H */
