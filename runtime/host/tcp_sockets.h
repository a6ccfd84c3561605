/* runtime/host/tcp_sockets.h - Lists the listening TCP sockets of a process's network namespace, and opens new ones there.
 *
 * From sock_diag(7). Reading /proc/net/tcp would walk the connections of the whole host twice. */
#ifndef RUNTIME_HOST_TCP_SOCKETS_H
#define RUNTIME_HOST_TCP_SOCKETS_H

#include <stdint.h>
#include <sys/types.h>

#include "base/attr.h"

enum tcp_sockets_scope {
    TCP_SOCKETS_LISTENERS,
    TCP_SOCKETS_HANDSHAKES, /* also those being opened; walks the host's connections once */
};

struct tcp_sockets {
    /* A bit for each port that has a listener, except on loopback. */
    uint8_t ports[(UINT16_MAX + 1) / 8];
    unsigned listener_count;
    bool has_backlog; /* a connection has not been accepted yet */
};

/* Of both address families.
 *   -ENOENT (no such process), ERR_UNSUPPORTED (a kernel without CONFIG_INET_DIAG), errors of setns(2)
 *   and socket(2) */
NODISCARD int tcp_sockets_read(pid_t pid, enum tcp_sockets_scope scope, struct tcp_sockets *out);

/* Returns a non-blocking TCP socket in that namespace; with AF_NETLINK, one for sock_diag(7). Errors as above. */
NODISCARD int tcp_sockets_open(pid_t pid, int family);

bool tcp_sockets_has_port(const struct tcp_sockets *s, uint16_t port);

#endif /* RUNTIME_HOST_TCP_SOCKETS_H */
