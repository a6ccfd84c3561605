/* base/sys/socket.h - Opens sockets that child processes do not inherit, and connects to Unix sockets. */
#ifndef BASE_SYS_SOCKET_H
#define BASE_SYS_SOCKET_H

#include "base/attr.h"
#include "base/slice.h"

/* As socket(2); returns the descriptor or a negative errno. */
NODISCARD int socket_open(int family, int type);

/* Makes a connected pair of blocking Unix stream sockets. */
NODISCARD int socket_pair(int fds[2]);

/* Returns a blocking stream socket that is connected to `path`.  -ENAMETOOLONG, -ENOENT, .. */
NODISCARD int socket_connect(const char *path);

/* 1: a program listens at `path`. 0: none does. Negative: no descriptor or memory to find out. */
NODISCARD int socket_probe(const char *path);

/* As pump_ops.write: returns how many bytes were sent without blocking.  ERR_FULL, -EPIPE, .. */
NODISCARD int socket_send(int fd, struct slice bytes);

/* One packet, without blocking. It borrows `fd`, which may be -1. */
NODISCARD int socket_send_fd(int socket, struct slice bytes, int fd);

/* Returns the packet's length. *out_fd is the descriptor that came with it, owned, or -1.  -EPIPE, .. */
NODISCARD int socket_receive_fd(int socket, void *out, size_t cap, int *out_fd);

struct sockaddr_storage;

/* Reads "10.0.0.1:80" or "[fd00::1]:80". Without a port in the text, it is `port`.  ERR_INVALID */
NODISCARD int socket_address_parse(const char *text, uint16_t port, struct sockaddr_storage *out);

struct uv_loop_s;
struct uv_poll_s;

/* Makes a connected pair. *near is non-blocking, and `poll` is initialised for it; returns the other,
 * blocking end. After an error there is nothing to close. */
NODISCARD int socket_pair_polled(struct uv_loop_s *loop, struct uv_poll_s *poll, int *near);

#endif /* BASE_SYS_SOCKET_H */
