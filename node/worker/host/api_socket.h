/* node/worker/host/api_socket.h - Makes the API's socket reachable where other programs look for it.
 *
 * Programs made for Docker use /var/run/docker.sock, and containers that manage others get the
 * socket as a bind mount. Both must reach the API also after a restart of the daemon, which makes a
 * new socket: a mount of the old file stays at that file, which has no listener any more. */
#ifndef NODE_WORKER_HOST_API_SOCKET_H
#define NODE_WORKER_HOST_API_SOCKET_H

#include <sys/types.h>

#include "base/attr.h"

/* Makes `path` a symbolic link to `socket`, unless another program's socket is there.
 *   ERR_IN_USE (a program listens there, or it is no socket), negative errno */
NODISCARD int api_socket_link(const char *path, const char *socket);

/* Mounts `socket` at `target` in the container whose process is `pid`, in place of the socket that is
 * mounted there. Blocks for about a millisecond.  -ENOTSOCK (something else is), negative errno */
NODISCARD int api_socket_remount(const char *socket, pid_t pid, const char *target, bool read_only);

/* Whether both paths lead to the same file. */
bool api_socket_is_at(const char *path, const char *socket);

#endif /* NODE_WORKER_HOST_API_SOCKET_H */
