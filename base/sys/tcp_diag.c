/* Asks the kernel for TCP sockets. Of the two kinds of request, only the older one covers both address families. */
#include "base/sys/tcp_diag.h"

#include <errno.h>
#include <linux/netlink.h>
#include <sys/socket.h>

#include "base/err.h"

int tcp_diag_open(void)
{
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);

    if (fd < 0)
        return -errno;
    return fd;
}

int tcp_diag_each(int fd, uint32_t states,
                  int (*each)(void *ctx, const struct inet_diag_msg *socket), void *ctx)
{
    const struct {
        struct nlmsghdr header;
        struct inet_diag_req body;
    } request = { .header = { .nlmsg_len = sizeof(request),
                              .nlmsg_type = TCPDIAG_GETSOCK,
                              .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP },
                  .body = { .idiag_states = states } };
    alignas(struct nlmsghdr) char answer[8192];
    ssize_t len = send(fd, &request, sizeof(request), 0);

    while (len > 0 && (len = recv(fd, answer, sizeof(answer), MSG_DONTWAIT)) > 0) {
        for (size_t at = 0; at < (size_t)len;) {
            const struct nlmsghdr *h = (const void *)(answer + at);
            bool is_end = h->nlmsg_type == NLMSG_DONE ||
                          h->nlmsg_type == NLMSG_ERROR; /* both begin with an error */
            int rc = is_end ? *(const int *)(h + 1) : each(ctx, (const void *)(h + 1));

            if (is_end || rc < 0)
                return is_end && (rc == -ENOENT || rc == -EOPNOTSUPP) ? ERR_UNSUPPORTED : rc;
            at += NLMSG_ALIGN(h->nlmsg_len);
        }
    }
    return err_errno();
}
