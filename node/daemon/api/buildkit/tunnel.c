/* node/daemon/api/buildkit/tunnel.c - Copies bytes between sockets and calls, as fast as the slower one takes them. */
#include "node/daemon/api/buildkit/tunnel.h"

#include <stdlib.h>
#include <sys/socket.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/socket.h"

#define PIECE_LEN (32 * KIB)

struct tunnel {
    struct list link;
    struct tunnels *all;
    int fd;
    uv_poll_t poll;
    struct grpc_call *call; /* NULL: it listens */
    Bk__Bytes *piece;       /* on its way to the socket */
    size_t written_len;
    bool is_reading;
    char agent[];
};

static void on_closed(uv_handle_t *poll)
{
    free(poll->data);
}

static void close_tunnel(struct tunnel *t)
{
    list_remove(&t->link);
    t->all->count--;
    grpc_drop(&t->call);
    message_free(t->piece);
    uv_close((uv_handle_t *)&t->poll, on_closed);
    fd_close(t->fd);
}

/* Takes `fd`. NULL: no memory */
static struct tunnel *add(struct tunnels *all, int fd, const char *agent)
{
    struct tunnel *t = calloc(1, sizeof(*t) + strlen(agent) + 1);

    if (t == NULL || uv_poll_init(all->api->cfg.loop, &t->poll, fd) < 0) {
        free(t);
        fd_close(fd);
        return NULL;
    }
    memcpy(t->agent, agent, strlen(agent) + 1);
    t->all = all;
    t->fd = fd;
    t->poll.data = t;
    list_push_back(&all->all, &t->link);
    all->count++;
    actors_wake(all->api);
    return t;
}

static struct tunnel *add_call(struct tunnels *all, int fd, const char *method,
                               const struct grpc_header *headers)
{
    struct tunnel *t = add(all, fd, "");

    if (t == NULL)
        return NULL;
    t->call = session_call(all->api, all->session, method, headers);
    if (t->call != NULL)
        return t;
    close_tunnel(t);
    return NULL;
}

int tunnels_add_agent(struct tunnels *all, int fd, const char *name)
{
    return add(all, fd, name) != NULL ? 0 : -ENOMEM;
}

/* A socket that is closed with unread input resets its peer: one byte waits until the archive is whole. */
int tunnels_add_upload(struct tunnels *all, const char *path)
{
    const struct grpc_header headers[] = { GRPC_HEADER("urlpath", path), { 0 } };
    int fds[2], rc = socket_pair(fds);

    if (rc < 0)
        return rc;
    if (add_call(all, fds[0], "/moby.upload.v1.Upload/Pull", headers) != NULL &&
        socket_send(fds[1], slice_of("", 1)) == 1)
        return fds[1];
    fd_close(fds[1]);
    return ERR_CLOSED;
}

/* --- These return the events to wait for, or an error that closes the tunnel. */

static int accept_one(const struct tunnel *listener)
{
    const struct grpc_header headers[] = { GRPC_HEADER("buildkit.ssh.id", listener->agent), { 0 } };
    struct tunnel *t;
    int fd;

    if (listener->all->count >= TUNNELS_MAX)
        return 0;
    fd = accept4(listener->fd, NULL, NULL, SOCK_CLOEXEC);
    if (fd < 0)
        return errno == EAGAIN ? UV_READABLE : 0;
    t = add_call(listener->all, fd, "/moby.sshforward.v1.SSH/ForwardAgent", headers);
    if (t != NULL)
        t->is_reading = true;
    return UV_READABLE;
}

static int read_socket(struct tunnel *t)
{
    Bk__Bytes message = BK__BYTES__INIT;
    uint8_t piece[PIECE_LEN];
    ssize_t len;

    if (!t->is_reading || grpc_is_backed_up(t->call))
        return 0;
    len = recv(t->fd, piece, sizeof(piece), MSG_DONTWAIT);
    if (len > 0) {
        message.data = message_bytes(slice_of(piece, (size_t)len));
        grpc_send(t->call, &message);
    } else if (len == 0 || errno != EAGAIN) {
        t->is_reading = false;
        grpc_shut(t->call);
    }
    return t->is_reading ? UV_READABLE : 0;
}

static int write_socket(struct tunnel *t)
{
    for (;;) {
        while (t->piece != NULL && t->written_len < t->piece->data.len) {
            int len = socket_send(t->fd, slice_of(t->piece->data.data + t->written_len,
                                                  t->piece->data.len - t->written_len));

            if (len < 0)
                return len == ERR_FULL ? UV_WRITABLE : len;
            t->written_len += (size_t)len;
        }
        if (grpc_frames(t->call).len == 0)
            return 0;
        message_free(t->piece);
        t->piece = MESSAGE_UNPACK(bytes, grpc_message(t->call));
        if (t->piece == NULL)
            return ERR_MALFORMED;
        t->written_len = 0;
        grpc_consume(t->call, MESSAGE_HEAD_LEN + grpc_message(t->call).len);
    }
}

static int copy(struct tunnel *t)
{
    int events = write_socket(t);

    if (events != 0 || !t->call->is_over)
        return events < 0 ? events : events | read_socket(t);
    if (t->call->err == 0)
        (void)recv(t->fd, &(char){ 0 }, 1, MSG_DONTWAIT); /* see tunnels_add_upload() */
    return ERR_CLOSED;
}

static void on_ready(uv_poll_t *poll, UNUSED int status, UNUSED int events)
{
    actors_wake(((struct tunnel *)poll->data)->all->api);
}

void tunnels_turn(struct tunnels *all)
{
    LIST_EACH_SAFE (it, &all->all) {
        struct tunnel *t = CONTAINER_OF(it, struct tunnel, link);
        int events = t->call == NULL ? accept_one(t) : copy(t);

        if (events < 0 || uv_poll_start(&t->poll, events, on_ready) < 0)
            close_tunnel(t);
    }
}

void tunnels_close(struct tunnels *all)
{
    LIST_EACH_SAFE (it, &all->all)
        close_tunnel(CONTAINER_OF(it, struct tunnel, link));
}
