/* node/daemon/api/http/download.h - Answers a request with a tar archive of any size, which a thread of
 * the runtime writes.
 *
 * The answer begins with the first byte, so an error before it has its status and message. A later
 * error breaks the connection: an incomplete archive never looks complete. */
#ifndef NODE_DAEMON_API_HTTP_DOWNLOAD_H
#define NODE_DAEMON_API_HTTP_DOWNLOAD_H

#include "node/daemon/api/http/server.h"

#define DOWNLOAD_TYPE "application/x-tar"

/* The socket to write to, the caller's to hand on; holds the request.  -1: answered */
int download_open(struct request *r);

/* The runtime_done of the call that got the socket; `owner` is the request. Releases it. */
void download_done(void *owner, int err, const char *message);

#endif /* NODE_DAEMON_API_HTTP_DOWNLOAD_H */
