/* node/daemon/api/buildkit/connection.h - Turns a connection of the API into one of gRPC. After POST /grpc the daemon is its
 * server. After POST /session it is the client, and asks for files, secrets and logins. */
#ifndef NODE_DAEMON_API_BUILDKIT_CONNECTION_H
#define NODE_DAEMON_API_BUILDKIT_CONNECTION_H

#include "node/daemon/api/buildkit/actor.h"
#include "node/daemon/api/buildkit/grpc.h"

#define SESSION_KEY_MAX 512

typedef void (*connection_serve)(struct api *api, struct grpc_call *call); /* takes the call */

void connection_open(struct request *r, const char *session,
                     connection_serve serve); /* one of the two */

/* Keeps the session open beyond ACTOR_WAIT_MS. Returns what the client calls its directory, borrowed for
 * this turn. NULL: no such session is connected. */
const char *session_claim(const struct api *api, const char *session);
/* As grpc_start(); also NULL without that session. */
struct grpc_call *session_call(const struct api *api, const char *session, const char *method,
                               const struct grpc_header *headers);

#endif /* NODE_DAEMON_API_BUILDKIT_CONNECTION_H */
