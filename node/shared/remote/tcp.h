/* node/shared/remote/tcp.h - Opens TCP sockets that listen at or connect to an address given as text. All
 * are close-on-exec. */
#ifndef NODE_SHARED_REMOTE_TCP_H
#define NODE_SHARED_REMOTE_TCP_H

#include "node/shared/remote/api_url.h"

#define TCP_ADDRESS_MAX 80
#define TCP_CONNECT_S   30

/* Returns a non-blocking socket that listens at "10.0.0.1:80" or "[::1]:80"; port 0 is any.
 *   ERR_INVALID, errors of bind(2) */
NODISCARD int tcp_listen(const char *address, struct errmsg *why);

/* Returns a connected, blocking socket, whose calls time out after TCP_CONNECT_S, or after `limit_s`
 * if that is less and not 0. So does the connection to each address of the host.
 *   ERR_NOT_FOUND, errors of connect(2) */
NODISCARD int tcp_connect(const struct host_port *to, long limit_s, struct errmsg *why);

/* Sends keystrokes at once, and notices within minutes that the peer has vanished. */
void tcp_set_interactive(int fd);

enum tcp_side { TCP_LOCAL, TCP_PEER };
void tcp_address(int fd, enum tcp_side side, char out[TCP_ADDRESS_MAX]); /* "" if it has none */

#endif /* NODE_SHARED_REMOTE_TCP_H */
