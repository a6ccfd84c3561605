#include "base/sys/socket.h"

#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/err.h"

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
