/* node/daemon/api/buildkit/calls.h - Declares the functions that serve calls on /grpc. Each takes its call. */
#ifndef NODE_DAEMON_API_BUILDKIT_CALLS_H
#define NODE_DAEMON_API_BUILDKIT_CALLS_H

#include "node/daemon/api/buildkit/connection.h"

/* solve.c */
void serve_solve(struct api *api, struct grpc_call *call);
void serve_status(struct api *api, struct grpc_call *call);
void serve_bridge_solve(struct api *api, struct grpc_call *call);
void serve_return(struct api *api, struct grpc_call *call);

/* cache.c */
void serve_usage(struct api *api, struct grpc_call *call);
void serve_prune(struct api *api, struct grpc_call *call);

#endif /* NODE_DAEMON_API_BUILDKIT_CALLS_H */
