#include "runtime/host/tcp_sockets.h"

#include <errno.h>
#include <fcntl.h>
#include <libmnl/libmnl.h>
#include <linux/inet_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <stdio.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"

/* A socket stays in the namespace where it was opened. */
static int open_socket_in(int netns)
{
    int home = open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC), fd;

    if (home < 0)
        return -errno;
    fd = setns(netns, CLONE_NEWNET) < 0 ? -errno : 0;
    if (fd == 0) {
        fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
        fd = fd < 0 ? -errno : fd;
        CHECK(setns(home, CLONE_NEWNET) == 0);
    }
    (void)close(home);
    return fd;
}

static int open_socket_of(pid_t pid)
{
    char path[64];
    int netns, fd;

    (void)snprintf(path, sizeof(path), "/proc/%d/ns/net", (int)pid);
    netns = open(path, O_RDONLY | O_CLOEXEC);
    if (netns < 0)
        return -errno;
    fd = open_socket_in(netns);
    (void)close(netns);
    return fd;
}

static int on_socket(const struct nlmsghdr *h, void *ctx)
{
    const struct inet_diag_msg *m = mnl_nlmsg_get_payload(h);
    uint16_t port = ntohs(m->id.idiag_sport);
    struct tcp_sockets *s = ctx;

    if (m->idiag_state == TCP_LISTEN) {
        s->listener_count++;
        s->ports[port / 8] |= (uint8_t)(1u << port % 8);
    }
    if (m->idiag_state == TCP_SYN_RECV || m->idiag_rqueue > 0)
        s->has_backlog = true;
    return MNL_CB_OK;
}

/* Both messages that can end an answer begin with an error number. */
static int on_end(const struct nlmsghdr *h, UNUSED void *ctx)
{
    errno = -*(const int *)mnl_nlmsg_get_payload(h);
    return errno == 0 ? MNL_CB_STOP : MNL_CB_ERROR;
}

/* Of the two kinds of request, only the older one covers both address families. */
static int list_sockets(int fd, uint32_t states, struct tcp_sockets *out)
{
    const struct {
        struct nlmsghdr header;
        struct inet_diag_req body;
    } request = { .header = { .nlmsg_len = sizeof(request),
                              .nlmsg_type = TCPDIAG_GETSOCK,
                              .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP },
                  .body = { .idiag_states = states } };
    mnl_cb_t ends[] = { [NLMSG_ERROR] = on_end, [NLMSG_DONE] = on_end };
    _Alignas(struct nlmsghdr) char answer[8192];
    int rc = send(fd, &request, sizeof(request), 0) < 0 ? MNL_CB_ERROR : MNL_CB_OK;

    while (rc == MNL_CB_OK) {
        ssize_t n = recv(fd, answer, sizeof(answer), MSG_DONTWAIT);

        rc = n < 0 ? MNL_CB_ERROR
                   : mnl_cb_run2(answer, (size_t)n, 0, 0, on_socket, out, ends, ARRAY_LEN(ends));
    }
    if (rc == MNL_CB_STOP)
        return 0;
    return errno == ENOENT || errno == EOPNOTSUPP ? ERR_UNSUPPORTED : -errno;
}

int tcp_sockets_read(pid_t pid, enum tcp_sockets_scope scope, struct tcp_sockets *out)
{
    uint32_t states = 1u << TCP_LISTEN | (scope == TCP_SOCKETS_HANDSHAKES ? 1u << TCP_SYN_RECV : 0);
    int fd = open_socket_of(pid), rc;

    *out = (struct tcp_sockets){ .has_backlog = false };
    if (fd < 0)
        return fd;
    rc = list_sockets(fd, states, out);
    (void)close(fd);
    return rc;
}

bool tcp_sockets_has_port(const struct tcp_sockets *s, uint16_t port)
{
    return (s->ports[port / 8] & 1u << port % 8) != 0;
}
