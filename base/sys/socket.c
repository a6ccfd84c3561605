#include "base/sys/socket.h"

#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/err.h"
#include "base/unconst.h"

int socket_connect(const char *path)
{
    struct sockaddr_un to = { .sun_family = AF_UNIX };
    int fd, rc;

    if (strlen(path) >= sizeof(to.sun_path))
        return -ENAMETOOLONG;
    memcpy(to.sun_path, path, strlen(path));
    fd = socket_open(AF_UNIX, SOCK_STREAM);
    if (fd >= 0 && connect(fd, (const struct sockaddr *)&to, sizeof(to)) == 0)
        return fd;
    rc = err_errno();
    if (fd >= 0)
        (void)close(fd); /* nothing was written */
    return rc;
}

int socket_probe(const char *path)
{
    int fd = socket_connect(path);

    if (fd < 0)
        return fd == -EMFILE || fd == -ENFILE || fd == -ENOMEM || fd == -ENOBUFS ? fd : 0;
    (void)close(fd); /* nothing was written */
    return 1;
}

int socket_send(int fd, struct slice bytes)
{
    ssize_t n = send(fd, bytes.ptr, bytes.len, MSG_DONTWAIT | MSG_NOSIGNAL);

    return n >= 0 ? (int)n : errno == EAGAIN || errno == EINTR ? ERR_FULL : err_errno();
}

#ifdef __linux__

union one_descriptor {
    char bytes[CMSG_SPACE(sizeof(int))];
    struct cmsghdr header;
};

int socket_send_fd(int socket, struct slice bytes, int fd)
{
    union one_descriptor control = { { 0 } };
    const struct msghdr message = { .msg_iov = &(struct iovec){ unconst(bytes.ptr), bytes.len },
                                    .msg_iovlen = 1,
                                    .msg_control = control.bytes,
                                    .msg_controllen = fd < 0 ? 0 : sizeof(control.bytes) };

    control.header.cmsg_len = CMSG_LEN(sizeof(fd));
    control.header.cmsg_level = SOL_SOCKET;
    control.header.cmsg_type = SCM_RIGHTS;
    memcpy(control.bytes + CMSG_LEN(0), &fd, sizeof(fd));
    return sendmsg(socket, &message, MSG_DONTWAIT | MSG_NOSIGNAL) < 0 ? err_errno() : 0;
}

int socket_receive_fd(int socket, void *out, size_t cap, int *out_fd)
{
    union one_descriptor control = { { 0 } };
    struct msghdr message = { .msg_iov = &(struct iovec){ out, cap },
                              .msg_iovlen = 1,
                              .msg_control = control.bytes,
                              .msg_controllen = sizeof(control.bytes) };
    ssize_t len = recvmsg(socket, &message, MSG_CMSG_CLOEXEC);

    *out_fd = -1;
    if (len <= 0)
        return len == 0 ? -EPIPE : err_errno();
    if (control.header.cmsg_type == SCM_RIGHTS)
        memcpy(out_fd, control.bytes + CMSG_LEN(0), sizeof(*out_fd));
    return (int)len;
}

#endif
