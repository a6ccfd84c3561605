/* chaos/sim/cluster/tcp.c - TCP of <uv.h>, for links and enrolments.
 *
 * Loss and cuts delay bytes; giving up is left to the deadlines of node/transport/link/conn.c. The
 * kernel takes all that is written, and sends it even after the process has ended. */
#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "chaos/sim/cluster/sim.h"

#define RETRANSMIT_NS (200 * NS_PER_MS)
#define WRITE_COST_NS (20 * NS_PER_US)
#define BYTE_COST_NS  20 /* to encode and encrypt it, and the same for the reverse */

/* Lives until the world ends. */
struct sim_socket {
    struct list link;
    struct computer *here, *there;
    struct sim_socket *peer; /* NULL: not connected yet */
    uv_tcp_t *handle;        /* NULL: closed */
    uv_connect_t *connect;
    uv_alloc_cb on_alloc;
    uv_read_cb on_read; /* NULL: what arrives is dropped */
    struct buf out;
    bool is_end_due, is_sending;
};

static struct sim_socket *socket_of(const void *handle)
{
    return ((const uv_handle_t *)handle)->u.reserved[1];
}

static bool stands_still(const struct computer *c)
{
    return c->daemon != NULL && c->daemon->loop.paused_until > c->world->clock.now;
}

bool computer_reaches(const struct computer *from, const struct computer *to)
{
    return to->powered && !stands_still(to) && !to->world->net.cut[from->index][to->index];
}

static mono_ns links_delay(struct world *w)
{
    mono_ns delay = w->net.delay_min +
                    prng_below(&w->links_prng, 2 * (w->net.delay_mean - w->net.delay_min) + 1);

    return prng_chance(&w->links_prng, w->net.loss) ? delay + RETRANSMIT_NS : delay;
}

/* --- Bytes */

/* No bytes: the end of the stream. */
static void receive(struct sim_socket *s, struct slice bytes)
{
    struct sim_loop *before;
    uv_buf_t room;

    if (s->handle == NULL || s->on_read == NULL)
        return;
    sim_trace_number(&s->here->world->trace, (uint64_t)s->here->index << 32 | bytes.len);
    before = loop_enter(&s->here->daemon->loop);
    loop_spend(bytes.len * BYTE_COST_NS);
    do {
        size_t len;

        s->on_alloc((uv_handle_t *)s->handle, bytes.len, &room);
        len = MIN(bytes.len, room.len);
        if (len > 0) {
            memcpy(room.base, bytes.ptr, len);
            bytes = slice_of(bytes.ptr + len, bytes.len - len);
        }
        s->on_read((uv_stream_t *)s->handle, len > 0 ? (ssize_t)len : UV_EOF, &room);
    } while (bytes.len > 0 && s->handle != NULL && s->on_read != NULL);
    loop_leave(before);
    loop_poke(&s->here->daemon->loop);
}

static void on_arrival(void *ctx, UNUSED uint64_t arg)
{
    struct sim_socket *s = ctx;
    struct world *w = s->here->world;

    if (s->peer->handle != NULL && !computer_reaches(s->here, s->there)) {
        sim_clock_after(&w->clock, RETRANSMIT_NS, on_arrival, s, 0);
        return;
    }
    if (s->peer->handle != NULL && loop_defers(&s->there->daemon->loop, on_arrival, s, 0))
        return;
    s->is_sending = false;
    if (s->out.len > 0)
        receive(s->peer, buf_slice(&s->out));
    buf_clear(&s->out);
    if (s->is_end_due)
        receive(s->peer, slice_of(NULL, 0));
}

static void send_soon(struct sim_socket *s)
{
    if (s->is_sending || s->peer == NULL)
        return;
    s->is_sending = true;
    sim_clock_after(&s->here->world->clock, links_delay(s->here->world), on_arrival, s, 0);
}

int uv_try_write(uv_stream_t *handle, const uv_buf_t bufs[], unsigned nbufs)
{
    struct sim_socket *s = socket_of(handle);

    CHECK(nbufs == 1);
    loop_spend(WRITE_COST_NS + bufs[0].len * BYTE_COST_NS);
    if (s->handle != NULL) { /* a dead process sends nothing */
        CHECK(buf_append(&s->out, bufs[0].base, bufs[0].len) == 0);
        send_soon(s);
    }
    return (int)bufs[0].len;
}

int uv_read_start(uv_stream_t *handle, uv_alloc_cb alloc_cb, uv_read_cb read_cb)
{
    socket_of(handle)->on_alloc = alloc_cb;
    socket_of(handle)->on_read = read_cb;
    return 0;
}

int uv_read_stop(uv_stream_t *handle)
{
    socket_of(handle)->on_read = NULL;
    return 0;
}

/* --- Opening and closing */

static void close_socket(uv_handle_t *handle)
{
    struct sim_socket *s = socket_of(handle);

    if (daemon_of_loop(handle->loop)->listener == (uv_stream_t *)handle)
        daemon_of_loop(handle->loop)->listener = NULL;
    if (s->handle == NULL)
        return;
    s->handle = NULL;
    s->is_end_due = true;
    send_soon(s);
}

int uv_tcp_init(uv_loop_t *loop, uv_tcp_t *handle)
{
    struct sim_socket *s = calloc(1, sizeof(*s));

    CHECK(s != NULL);
    s->here = computer_of_loop(loop);
    s->handle = handle;
    buf_init(&s->out, GIB);
    list_push_back(&s->here->world->sockets, &s->link);
    loop_add_socket(loop, (uv_handle_t *)handle, close_socket);
    handle->u.reserved[1] = s;
    return 0;
}

int uv_tcp_bind(UNUSED uv_tcp_t *handle, UNUSED const struct sockaddr *addr, UNUSED unsigned flags)
{
    return 0;
}

int uv_listen(uv_stream_t *stream, UNUSED int backlog, uv_connection_cb cb)
{
    stream->connection_cb = cb;
    daemon_of_loop(stream->loop)->listener = stream;
    return 0;
}

int uv_accept(uv_stream_t *server, uv_stream_t *client)
{
    struct sim_socket *s = socket_of(client);

    s->peer = server->u.reserved[2]; /* the socket that dials */
    s->peer->peer = s;
    s->there = s->peer->here;
    return 0;
}

static void on_dialled(void *ctx, UNUSED uint64_t arg)
{
    struct sim_socket *s = ctx;
    struct daemon *other = s->there->daemon;

    if (s->handle == NULL)
        return;
    if (!computer_reaches(s->here, s->there) || !computer_reaches(s->there, s->here) ||
        !computer_may_dial(s->here, s->there)) {
        loop_after(&s->here->daemon->loop, NS_PER_S, on_dialled, s, 0);
        return;
    }
    if (other != NULL && other->listener != NULL) {
        struct sim_loop *before = loop_enter(&other->loop);

        other->listener->u.reserved[2] = s;
        other->listener->connection_cb(other->listener, 0);
        loop_leave(before);
    }
    s->connect->cb(s->connect, s->peer != NULL ? 0 : UV_ECONNREFUSED);
}

int uv_tcp_connect(uv_connect_t *req, uv_tcp_t *handle, const struct sockaddr *addr,
                   uv_connect_cb cb)
{
    struct sim_socket *s = socket_of(handle);
    struct world *w = s->here->world;

    s->there = computer_at(w, addr);
    s->connect = req;
    req->cb = cb;
    loop_after(&daemon_of_loop(handle->loop)->loop, 2 * links_delay(w), on_dialled, s, 0);
    return 0;
}

void sockets_on_process_gone(struct computer *c, bool kernel_lives)
{
    LIST_EACH (link, &c->world->sockets) {
        struct sim_socket *s = CONTAINER_OF(link, struct sim_socket, link);

        if (s->here == c && s->handle != NULL)
            close_socket((uv_handle_t *)s->handle);
        if (s->here == c && !kernel_lives) {
            buf_clear(&s->out);
            s->is_end_due = false;
        }
    }
}

void sockets_deinit(struct world *w)
{
    for (struct list *link; (link = list_pop_front(&w->sockets)) != NULL;) {
        struct sim_socket *s = CONTAINER_OF(link, struct sim_socket, link);

        buf_deinit(&s->out);
        free(s);
    }
}

/* --- Addresses */

bool passes_gateway(const struct computer *c, const struct computer *peer)
{
    return c != peer && c->world->is_behind_nat[c->index] &&
           (c->machine.site == 0 || c->machine.site != peer->machine.site);
}

struct computer *computer_at(struct world *w, const struct sockaddr *address)
{
    const struct sockaddr_in *in = (const void *)address;

    return &w->computers[(ntohl(in->sin_addr.s_addr) & (GATEWAY_BIT - 1)) - 1];
}

int address_of(const struct computer *c, uint16_t port, struct sockaddr *out, int *len)
{
    struct sockaddr_in in = { .sin_family = AF_INET,
                              .sin_port = htons(port),
                              .sin_addr.s_addr = htonl(10U << 24 | (c->index + 1)) };

    memcpy(out, &in, sizeof(in));
    *len = sizeof(in);
    return 0;
}

int uv_tcp_getsockname(const uv_tcp_t *handle, struct sockaddr *name, int *namelen)
{
    return address_of(socket_of(handle)->here, LINK_PORT, name, namelen);
}

int uv_tcp_getpeername(const uv_tcp_t *handle, struct sockaddr *name, int *namelen)
{
    const struct sim_socket *s = socket_of(handle);
    struct sockaddr_in *in = (void *)name;
    int rc = address_of(s->there, LINK_PORT, name, namelen);

    if (passes_gateway(s->there, s->here))
        in->sin_addr.s_addr |= htonl(GATEWAY_BIT);
    return rc;
}

struct lookup {
    uv_work_t work;
    uv_getaddrinfo_t *req;
    struct addrinfo found;
    struct sockaddr_in address;
};

static void look_up(uv_work_t *work)
{
    struct lookup *l = CONTAINER_OF(work, struct lookup, work);

    l->found.ai_addr = (struct sockaddr *)&l->address;
}

static void on_looked_up(uv_work_t *work, int status)
{
    struct lookup *l = CONTAINER_OF(work, struct lookup, work);

    l->req->cb(l->req, status, &l->found);
}

int uv_getaddrinfo(uv_loop_t *loop, uv_getaddrinfo_t *req, uv_getaddrinfo_cb getaddrinfo_cb,
                   const char *node, UNUSED const char *service,
                   UNUSED const struct addrinfo *hints)
{
    struct lookup *l = calloc(1, sizeof(*l));

    CHECK(l != NULL && uv_ip4_addr(node, LINK_PORT, &l->address) == 0);
    l->req = req;
    req->cb = getaddrinfo_cb;
    return uv_queue_work(loop, &l->work, look_up, on_looked_up);
}

void uv_freeaddrinfo(struct addrinfo *ai)
{
    free(CONTAINER_OF(ai, struct lookup, found));
}

int uv_cancel(UNUSED uv_req_t *req)
{
    return UV_EBUSY; /* its thread has begun */
}

/* --- Options: they tune queues that do not exist here */

int uv_tcp_nodelay(UNUSED uv_tcp_t *handle, UNUSED int enable)
{
    return 0;
}

int uv_fileno(UNUSED const uv_handle_t *handle, uv_os_fd_t *fd)
{
    *fd = -1;
    return 0;
}

int __wrap_setsockopt(int fd, int level, int name, const void *value, socklen_t len);

int __wrap_setsockopt(int fd, UNUSED int level, UNUSED int name, UNUSED const void *value,
                      UNUSED socklen_t len)
{
    CHECK(fd == -1);
    return 0;
}
