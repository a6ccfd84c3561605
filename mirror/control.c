/* Carries the packets between the process of a copy and its daemon. */
#include "mirror/control.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "base/sys/socket.h"
#include "mirror/image.h"

#define PACKET_LEN_MAX 4096
#define BACKLOG        16

FIELDS_ENUM_DEFINE(mirror_packet_kind, MIRROR_PACKET_KIND_LIST);
FIELDS_DEFINE(mirror_packet, MIRROR_PACKET_FIELDS);

/* Listens on, or connects to, the Unix socket in `dir`. The path of `dir` may be too long for a
 * socket address, so a short path through /proc/self/fd is used. */
static int open_socket(const char *dir, bool listens)
{
    struct sockaddr_un name = { .sun_family = AF_UNIX };
    const struct sockaddr *address = (const struct sockaddr *)&name;
    int dir_fd = open(dir, O_PATH | O_CLOEXEC), fd, rc;

    if (dir_fd < 0)
        return -errno;
    (void)snprintf(name.sun_path, sizeof(name.sun_path), "/proc/self/fd/%d/socket", dir_fd);
    if (listens)
        (void)unlink(name.sun_path); /* bind() fails if the old socket remains */
    rc = fd = socket_open(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK);
    if (fd >= 0 && (listens ? bind(fd, address, sizeof(name)) < 0 || listen(fd, BACKLOG) < 0
                            : connect(fd, address, sizeof(name)) < 0)) {
        rc = -errno;
        close(fd);
    }
    close(dir_fd);
    return rc;
}

int mirror_server_start(struct process_child *server, const char *verb, const char *dir,
                        const struct mirror_image *image, struct errmsg *why)
{
    int listener = open_socket(dir, /*listens=*/true), rc;
    const struct process_fds fds[] = { { MIRROR_LISTENER_FD, listener },
                                       { MIRROR_IMAGE_FD, image->image_fd },
                                       { MIRROR_STATE_FD, image->state_fd } };

    if (listener < 0)
        return errmsg_system(why, listener, "%s/socket", dir);
    rc = process_child_start(
        server, (const char *[]){ process_companion(MIRROR_PROGRAM).text, verb, dir, NULL }, fds,
        ARRAY_LEN(fds), why);
    close(listener);
    return rc;
}

int mirror_control_connect(const char *dir)
{
    return open_socket(dir, /*listens=*/false);
}

static int send_with(int socket, const struct mirror_packet *packet, int fd)
{
    struct buf bytes;
    int rc;

    buf_init(&bytes, PACKET_LEN_MAX);
    rc = fields_encode(&mirror_packet_type, packet, &bytes, &(struct errmsg){ "" });
    if (rc == 0)
        rc = socket_send_fd(socket, buf_slice(&bytes), fd);
    buf_deinit(&bytes);
    return rc;
}

int mirror_control_send(int socket, const struct mirror_packet *packet)
{
    return send_with(socket, packet, -1);
}

int mirror_control_tell(const char *dir, enum mirror_packet_kind kind, int fd)
{
    int socket = mirror_control_connect(dir);
    int rc = socket < 0 ? socket : send_with(socket, &(struct mirror_packet){ .kind = kind }, fd);

    fd_close(socket);
    return rc;
}

int mirror_control_receive(int socket, struct mirror_packet *out, int *out_fd)
{
    uint8_t bytes[PACKET_LEN_MAX];
    int rc = socket_receive_fd(socket, bytes, sizeof(bytes), out_fd);

    if (rc < 0)
        return rc;
    rc = fields_decode(&mirror_packet_type, slice_of(bytes, (size_t)rc), out,
                       &(struct errmsg){ "" });
    if (rc < 0)
        fd_close(*out_fd);
    return rc;
}
