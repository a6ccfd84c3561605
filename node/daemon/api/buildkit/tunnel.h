/* node/daemon/api/buildkit/tunnel.h - Connects sockets of a build to calls on the client's session. */
#ifndef NODE_DAEMON_API_BUILDKIT_TUNNEL_H
#define NODE_DAEMON_API_BUILDKIT_TUNNEL_H

#include "node/daemon/api/buildkit/connection.h"

#define TUNNELS_MAX 64 /* of a build; further connections to an agent wait */

struct tunnels {
    struct api *api;
    const char *session; /* borrowed */
    struct list all;
    unsigned count;
};

/* Takes the listening socket, and passes each of its connections to the client's SSH agent `name`. */
NODISCARD int tunnels_add_agent(struct tunnels *all, int fd, const char *name);
/* Returns a socket with the archive that the client offers at `path`. If that breaks off, its reader gets
 * ECONNRESET. */
NODISCARD int tunnels_add_upload(struct tunnels *all, const char *path);
void tunnels_turn(struct tunnels *all);
void tunnels_close(struct tunnels *all);

#endif /* NODE_DAEMON_API_BUILDKIT_TUNNEL_H */
