#include "runtime/host/tcp_sockets.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/sys/socket.h"
#include "base/sys/tcp_diag.h"

/* A socket stays in the namespace where it was opened. */
static int open_socket_in(int netns, int family)
{
    int home = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC), fd;

    if (home < 0)
        return -errno;
    fd = setns(netns, CLONE_NEWNET) < 0 ? -errno : 0;
    if (fd == 0) {
        fd = family == AF_NETLINK ? tcp_diag_open()
                                  : socket_open(family, SOCK_STREAM | SOCK_NONBLOCK);
        CHECK(setns(home, CLONE_NEWNET) == 0);
    }
    (void)close(home);
    return fd;
}

int tcp_sockets_open(pid_t pid, int family)
{
    char path[64];
    int netns, fd;

    (void)snprintf(path, sizeof(path), "/proc/%d/ns/net", (int)pid);
    netns = open(path, O_RDONLY | O_CLOEXEC);
    if (netns < 0)
        return -errno;
    fd = open_socket_in(netns, family);
    (void)close(netns);
    return fd;
}

static bool is_on_loopback(const struct inet_diag_msg *m)
{
    struct in6_addr a;

    memcpy(&a, m->id.idiag_src, sizeof(a));
    if (m->idiag_family == AF_INET)
        return a.s6_addr[0] == IN_LOOPBACKNET;
    return IN6_IS_ADDR_LOOPBACK(&a) ||
           (IN6_IS_ADDR_V4MAPPED(&a) && a.s6_addr[12] == IN_LOOPBACKNET);
}

static int on_socket(void *ctx, const struct inet_diag_msg *m)
{
    uint16_t port = ntohs(m->id.idiag_sport);
    struct tcp_sockets *s = ctx;

    s->listener_count += m->idiag_state == TCP_LISTEN;
    if (m->idiag_state == TCP_LISTEN && !is_on_loopback(m))
        s->ports[port / 8] |= (uint8_t)(1u << port % 8);
    if (m->idiag_state == TCP_SYN_RECV || m->idiag_rqueue > 0)
        s->has_backlog = true;
    return 0;
}

int tcp_sockets_read(pid_t pid, enum tcp_sockets_scope scope, struct tcp_sockets *out)
{
    uint32_t states = 1u << TCP_LISTEN | (scope == TCP_SOCKETS_HANDSHAKES ? 1u << TCP_SYN_RECV : 0);
    int fd = tcp_sockets_open(pid, AF_NETLINK), rc;

    *out = (struct tcp_sockets){ .has_backlog = false };
    if (fd < 0)
        return fd;
    rc = tcp_diag_each(fd, states, on_socket, out);
    (void)close(fd);
    return rc;
}

bool tcp_sockets_has_port(const struct tcp_sockets *s, uint16_t port)
{
    return (s->ports[port / 8] & 1u << port % 8) != 0;
}
