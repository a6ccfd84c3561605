/* node/shared/remote/tcp.c - Opens TCP sockets for addresses that are given as text. */
#include "node/shared/remote/tcp.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/socket.h"

#define BACKLOG 128

static void set_option(int fd, int level, int name, int value)
{
    (void)setsockopt(fd, level, name, &value, sizeof(value)); /* the socket works without */
}

/* Closes the socket, and returns the error of the last call. */
static int discard(int fd)
{
    int rc = errno == EINPROGRESS ? -ETIMEDOUT : err_errno();

    (void)close(fd); /* nothing was written */
    return rc;
}

static int listen_at(const struct addrinfo *a)
{
    int fd = socket_open(a->ai_family, SOCK_STREAM);

    if (fd < 0)
        return fd;
    (void)fcntl(fd, F_SETFL, O_NONBLOCK); /* cannot fail for a socket */
    set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
    return bind(fd, a->ai_addr, a->ai_addrlen) == 0 && listen(fd, BACKLOG) == 0 ? fd : discard(fd);
}

int tcp_listen(const char *address, struct errmsg *why)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST };
    struct addrinfo *found;
    struct host_port at;
    int fd;

    if (host_port_parse(slice_of_str(address), &at) < 0 || at.port[0] == '\0' ||
        getaddrinfo(at.host, at.port, &hints, &found) != 0)
        return errmsg_set(
            why, ERR_INVALID,
            "cannot listen on %s: must be an IP address and a port, such as 127.0.0.1:8000",
            address);
    fd = listen_at(found);
    freeaddrinfo(found);
    return fd < 0 ? errmsg_system(why, fd, "cannot listen on %s", address) : fd;
}

static int connect_to(const struct addrinfo *a, long limit_s)
{
    const struct timeval limit = { .tv_sec =
                                       limit_s > 0 ? MIN(limit_s, TCP_CONNECT_S) : TCP_CONNECT_S };
    int fd = socket_open(a->ai_family, SOCK_STREAM);

    if (fd < 0)
        return fd;
    if (setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) < 0 ||
        setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) < 0 ||
        connect(fd, a->ai_addr, a->ai_addrlen) < 0)
        return discard(fd);
    return fd;
}

int tcp_connect(const struct host_port *to, long limit_s, struct errmsg *why)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *found;
    int fd = ERR_NOT_FOUND, rc = getaddrinfo(to->host, to->port, &hints, &found);

    if (rc != 0)
        return errmsg_set(why, ERR_NOT_FOUND, "%s", gai_strerror(rc));
    for (const struct addrinfo *a = found; a != NULL && fd < 0; a = a->ai_next)
        fd = connect_to(a, limit_s);
    freeaddrinfo(found);
    return fd < 0 ? errmsg_set(why, fd, "%s", err_text(fd)) : fd;
}

void tcp_set_interactive(int fd)
{
    set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
#ifdef __APPLE__
    set_option(fd, IPPROTO_TCP, TCP_KEEPALIVE, 60);
#else
    set_option(fd, IPPROTO_TCP, TCP_KEEPIDLE, 60);
#endif
    set_option(fd, IPPROTO_TCP, TCP_KEEPINTVL, 10);
}

void tcp_address(int fd, enum tcp_side side, char out[TCP_ADDRESS_MAX])
{
    struct sockaddr_storage storage = { 0 };
    struct sockaddr *a = (struct sockaddr *)&storage;
    socklen_t len = sizeof(storage);
    int rc = side == TCP_PEER ? getpeername(fd, a, &len) : getsockname(fd, a, &len);
    char host[64], port[8];

    out[0] = '\0';
    if (rc == 0 && getnameinfo(a, len, host, sizeof(host), port, sizeof(port),
                               NI_NUMERICHOST | NI_NUMERICSERV) == 0)
        (void)snprintf(out, TCP_ADDRESS_MAX, a->sa_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host,
                       port);
}
