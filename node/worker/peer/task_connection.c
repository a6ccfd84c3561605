/* node/worker/peer/task_connection.c - Carries the bytes of a TCP connection to a task of this node. */
#include "node/worker/peer/task_connection.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "runtime/host/tcp_sockets.h"

#define QUEUE_MAX (256 * KIB) /* of input that the task has not read */

struct task_connection {
    uv_tcp_t tcp;
    uv_connect_t connecting;
    uv_shutdown_t shutting;
    struct runtime *runtime;
    struct stream_callbacks callbacks;
    struct connect_request to;
    int family;
    bool is_open, is_held, is_input_shut, is_closed;
    int failure;
    struct errmsg why;
    uint8_t bytes[EXEC_FRAME_LEN_MAX];
};

struct piece {
    uv_write_t request;
    char bytes[];
};

static int dial(struct task_connection *c, uv_loop_t *loop);

static void on_closed(uv_handle_t *handle)
{
    struct task_connection *c = handle->data;

    if (c->failure == -ECONNREFUSED && c->family == AF_INET && !c->is_closed) {
        c->family = AF_INET6;
        if (dial(c, handle->loop) == 0)
            return;
    }
    c->callbacks.on_end(c->callbacks.owner, c->failure, c->why.text, 0);
    free(c);
}

static void close_socket(struct task_connection *c)
{
    c->is_open = false;
    if (!uv_is_closing((uv_handle_t *)&c->tcp))
        uv_close((uv_handle_t *)&c->tcp, on_closed);
}

/* A task without IPv6 fails the second attempt for another reason, so the first one is reported. */
static void fail_to_connect(struct task_connection *c, int err)
{
    if (c->failure == 0)
        c->failure = errmsg_system(&c->why, err, "cannot connect to port %u of task %s", c->to.port,
                                   c->to.task_id.text);
    close_socket(c);
}

static void on_room(uv_handle_t *handle, UNUSED size_t wanted, uv_buf_t *out)
{
    struct task_connection *c = handle->data;

    *out = uv_buf_init((char *)c->bytes, sizeof(c->bytes));
}

static void on_read(uv_stream_t *stream, ssize_t n, UNUSED const uv_buf_t *room)
{
    struct task_connection *c = stream->data;

    if (n > 0)
        c->callbacks.on_output(c->callbacks.owner, STREAM_STDOUT, slice_of(c->bytes, (size_t)n));
    else if (n < 0)
        close_socket(c);
}

static void hold(void *process, bool is_held)
{
    struct task_connection *c = process;

    c->is_held = is_held;
    if (c->is_open && is_held)
        (void)uv_read_stop((uv_stream_t *)&c->tcp); /* cannot fail */
    else if (c->is_open)
        (void)uv_read_start((uv_stream_t *)&c->tcp, on_room, on_read); /* or it reads already */
}

static void shut_input(void *process)
{
    struct task_connection *c = process;

    c->is_input_shut = true;
    if (c->is_open)
        (void)uv_shutdown(&c->shutting, (uv_stream_t *)&c->tcp, NULL); /* or it is shut already */
}

static void on_connected(uv_connect_t *request, int status)
{
    struct task_connection *c = request->handle->data;

    if (status < 0 || c->is_closed) {
        fail_to_connect(c, status < 0 ? status : -ECANCELED);
        return;
    }
    c->failure = 0;
    c->is_open = true;
    (void)uv_tcp_nodelay(&c->tcp, 1); /* it works without */
    hold(c, c->is_held);
    if (c->is_input_shut)
        shut_input(c);
    c->callbacks.on_started(c->callbacks.owner);
}

/* After a success, on_closed() will be called in the end. */
static int dial(struct task_connection *c, uv_loop_t *loop)
{
    const struct container_info *info = runtime_container_inspect(c->runtime, c->to.task_id.text);
    const struct sockaddr_in v4 = { .sin_family = AF_INET,
                                    .sin_port = htons((uint16_t)c->to.port),
                                    .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    const struct sockaddr_in6 v6 = { .sin6_family = AF_INET6,
                                     .sin6_port = v4.sin_port,
                                     .sin6_addr = IN6ADDR_LOOPBACK_INIT };
    int fd = info == NULL || info->pid <= 0 ? -ESRCH : tcp_sockets_open(info->pid, c->family), rc;

    if (fd < 0)
        return fd;
    (void)uv_tcp_init(loop, &c->tcp); /* cannot fail: it makes no socket */
    c->tcp.data = c;
    rc = uv_tcp_open(&c->tcp, fd);
    if (rc < 0)
        (void)close(fd); /* nothing was written */
    else
        rc = uv_tcp_connect(&c->connecting, &c->tcp,
                            c->family == AF_INET ? (const void *)&v4 : (const void *)&v6,
                            on_connected);
    if (rc < 0)
        fail_to_connect(c, rc);
    return 0;
}

int task_connection_open(const struct peer_server *server, const struct connect_request *r,
                         const struct stream_callbacks *callbacks, struct task_connection **out,
                         struct errmsg *why)
{
    struct task_connection *c = calloc(1, sizeof(*c));
    int rc = -ENOMEM;

    if (c != NULL) {
        c->runtime = server->runtime;
        c->callbacks = *callbacks;
        c->to = *r;
        c->family = AF_INET;
        rc = dial(c, server->loop);
    }
    if (rc == 0) {
        *out = c;
        return 0;
    }
    free(c);
    return errmsg_system(why, rc, "cannot connect to task %s", r->task_id.text);
}

/* If the task has closed the connection, reading reports that. */
static void on_written(uv_write_t *request, UNUSED int status)
{
    free(CONTAINER_OF(request, struct piece, request));
}

static int write_input(void *process, struct slice bytes)
{
    struct task_connection *c = process;
    struct piece *p;
    uv_buf_t part;

    if (!c->is_open || uv_stream_get_write_queue_size((uv_stream_t *)&c->tcp) > QUEUE_MAX)
        return ERR_FULL;
    p = malloc(sizeof(*p) + bytes.len);
    if (p == NULL) {
        close_socket(c);
        return ERR_CLOSED;
    }
    memcpy(p->bytes, bytes.ptr, bytes.len);
    part = uv_buf_init(p->bytes, (unsigned)bytes.len);
    if (uv_write(&p->request, (uv_stream_t *)&c->tcp, &part, 1, on_written) == 0)
        return 0;
    free(p);
    return ERR_CLOSED;
}

static void close_connection(void *process)
{
    struct task_connection *c = process;

    c->is_closed = true;
    close_socket(c);
}

const struct process_ops task_connection_ops = {
    .write = write_input, .shut_input = shut_input, .hold = hold, .close = close_connection
};
