/* base/sys/socket.h - Connects to Unix sockets, makes pairs of them, and sends on them without
 * blocking. */
#ifndef BASE_SYS_SOCKET_H
#define BASE_SYS_SOCKET_H

#include "base/attr.h"
#include "base/slice.h"

/* Returns a blocking stream socket that is connected to `path`.  -ENAMETOOLONG, -ENOENT, .. */
NODISCARD int socket_connect(const char *path);

/* 1: a program listens at `path`. 0: none does. Negative: no descriptor or memory to find out. */
NODISCARD int socket_probe(const char *path);

/* As pump_ops.write: returns how many bytes were sent without blocking.  ERR_FULL, -EPIPE, .. */
NODISCARD int socket_send(int fd, struct slice bytes);

struct uv_loop_s;
struct uv_poll_s;

/* Makes a connected pair. *near is non-blocking, and `poll` is initialised for it; returns the other,
 * blocking end. After an error there is nothing to close. */
NODISCARD int socket_pair_polled(struct uv_loop_s *loop, struct uv_poll_s *poll, int *near);

#endif /* BASE_SYS_SOCKET_H */
