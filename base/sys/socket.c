#include "base/sys/socket.h"

#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include <uv.h>

#include "base/err.h"

int socket_open(int family, int type)
{
    int fd = socket(family, type | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return err_errno();
    return fd;
}

int socket_pair(int fds[2])
{
    return socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0 ? err_errno() : 0;
}

int socket_connect(const char *path)
{
    struct sockaddr_un to = { .sun_family = AF_UNIX };
    int fd, rc;

    if (strlen(path) >= sizeof(to.sun_path))
        return -ENAMETOOLONG;
    memcpy(to.sun_path, path, strlen(path));
    fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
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

int socket_pair_polled(uv_loop_t *loop, uv_poll_t *poll, int *near)
{
    int fds[2], rc = socket_pair(fds);

    if (rc < 0)
        return rc;
    rc = uv_poll_init(loop, poll, fds[0]);
    if (rc < 0) {
        (void)close(fds[0]); /* nothing was written */
        (void)close(fds[1]);
        return rc;
    }
    *near = fds[0];
    return fds[1];
}
