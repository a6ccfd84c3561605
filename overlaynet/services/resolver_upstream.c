/* c-ares says which sockets it waits for; the loop polls them and a timer drives its time-outs.
 *
 * Replies by UDP are returned as they come. c-ares itself would ask again by TCP for each one over 512
 * bytes, and then cut it there, unless its channel is one for EDNS. */
#define CARES_NO_DEPRECATED /* ares_send() sends the client's own bytes */
#include "overlaynet/services/resolver_upstream.h"

#include <ares.h>
#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>
#include <uv.h>

#include "base/buf.h"
#include "base/collections/list.h"
#include "base/err.h"
#include "base/log.h"
#include "base/sys/file.h"
#include "overlaynet/kernel/netns.h"
#include "overlaynet/names/dns_message.h"

#define RESOLV_CONF "/etc/resolv.conf"
#define TICK_MS     250 /* while something is asked */
#define CHECK_MS    2000

struct channel {
    struct upstream *upstream;
    ares_channel ares; /* NULL = none */
};

struct upstream {
    uv_loop_t *loop;
    uv_timer_t tick;
    struct channel channels[3]; /* by enum dns_transport */
    char *servers;              /* separated by commas; NULL: those of RESOLV_CONF */
    int netns;                  /* where sockets are opened; -1: where the thread is */
    bool is_closing;
    bool lost_edns;          /* c-ares turned it off in its channel, after a server's error */
    struct timespec read_at; /* modification time of the file that is in force */
    uint64_t checked_at;     /* ms of the loop */
    size_t pending;
    unsigned open_handles;
    struct list polls;
    void (*closed)(void *ctx);
    void *closed_ctx;
};

struct poll {
    struct list link;
    uv_poll_t handle;
    struct channel *channel;
    ares_socket_t fd;
};

struct question {
    struct upstream *upstream;
    enum dns_transport transport;
    upstream_done done;
    void *ctx;
};

static void free_upstream(struct upstream *u)
{
    fd_close(u->netns);
    free(u->servers);
    free(u);
}

static void end_if_closed(struct upstream *u)
{
    if (--u->open_handles > 0)
        return;
    u->closed(u->closed_ctx);
    free_upstream(u);
}

/* --- Waiting for sockets --------------------------------------------------------------------- */

static void on_poll_closed(uv_handle_t *handle)
{
    struct poll *p = CONTAINER_OF((uv_poll_t *)handle, struct poll, handle);
    struct upstream *u = p->channel->upstream;

    free(p);
    end_if_closed(u);
}

static void on_ready(uv_poll_t *handle, int status, int events)
{
    struct poll *p = CONTAINER_OF(handle, struct poll, handle);
    ares_socket_t in = status < 0 || (events & UV_READABLE) != 0 ? p->fd : ARES_SOCKET_BAD;
    ares_socket_t out = status < 0 || (events & UV_WRITABLE) != 0 ? p->fd : ARES_SOCKET_BAD;

    ares_process_fd(p->channel->ares, in, out);
}

static struct poll *find_poll(struct upstream *u, ares_socket_t fd)
{
    LIST_EACH (it, &u->polls) {
        struct poll *p = CONTAINER_OF(it, struct poll, link);

        if (p->fd == fd)
            return p;
    }
    return NULL;
}

static struct poll *add_poll(struct channel *c, ares_socket_t fd)
{
    struct upstream *u = c->upstream;
    struct poll *p = calloc(1, sizeof(*p));

    if (p == NULL)
        return NULL;
    p->channel = c;
    p->fd = fd;
    if (uv_poll_init(u->loop, &p->handle, fd) < 0) {
        free(p);
        return NULL; /* the question times out */
    }
    u->open_handles++;
    list_push_back(&u->polls, &p->link);
    return p;
}

static void on_socket(void *ctx, ares_socket_t fd, int readable, int writable)
{
    struct channel *c = ctx;
    struct poll *p = find_poll(c->upstream, fd);

    if (readable == 0 && writable == 0) {
        if (p != NULL) {
            list_remove(&p->link);
            uv_close((uv_handle_t *)&p->handle, on_poll_closed);
        }
        return;
    }
    if (p == NULL)
        p = add_poll(c, fd);
    if (p != NULL)
        (void)uv_poll_start(&p->handle,
                            (readable != 0 ? UV_READABLE : 0) | (writable != 0 ? UV_WRITABLE : 0),
                            on_ready);
}

/* --- Sockets in another namespace: only the first call matters, c-ares wants all ---------------- */

static ares_socket_t open_socket(int family, int type, int protocol, void *ctx)
{
    const struct upstream *u = ctx;
    int home, fd, rc = netns_enter(u->netns, &home);

    if (rc < 0) {
        errno = -rc;
        return ARES_SOCKET_BAD;
    }
    fd = socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, protocol);
    rc = errno;
    netns_leave(home);
    errno = rc;
    return fd;
}

static int close_socket(ares_socket_t fd, UNUSED void *ctx)
{
    return close(fd);
}

static int connect_socket(ares_socket_t fd, const struct sockaddr *to, ares_socklen_t len,
                          UNUSED void *ctx)
{
    return connect(fd, to, len);
}

static ares_ssize_t receive(ares_socket_t fd, void *out, size_t len, int flags,
                            struct sockaddr *from, ares_socklen_t *from_len, UNUSED void *ctx)
{
    return recvfrom(fd, out, len, flags, from, from_len);
}

static ares_ssize_t send_all(ares_socket_t fd, const struct iovec *parts, int count,
                             UNUSED void *ctx)
{
    return writev(fd, parts, count);
}

static const struct ares_socket_functions socket_functions = { .asocket = open_socket,
                                                               .aclose = close_socket,
                                                               .aconnect = connect_socket,
                                                               .arecvfrom = receive,
                                                               .asendv = send_all };

/* --- Channels -------------------------------------------------------------------------------- */

static int open_channel(struct channel *c, enum dns_transport transport)
{
    static const int flags[] = { [DNS_UDP] = ARES_FLAG_IGNTC,
                                 [DNS_UDP_LARGE] = ARES_FLAG_IGNTC | ARES_FLAG_EDNS,
                                 [DNS_TCP] = ARES_FLAG_USEVC };
    struct upstream *u = c->upstream;
    struct ares_options options = { .flags = flags[transport],
                                    .timeout = UPSTREAM_TIMEOUT_MS,
                                    .tries = UPSTREAM_TRIES,
                                    .ednspsz = DNS_UDP_MAX,
                                    .sock_state_cb = on_socket,
                                    .sock_state_cb_data = c };
    ares_channel opened;

    if (ares_init_options(&opened, &options,
                          ARES_OPT_FLAGS | ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES | ARES_OPT_EDNSPSZ |
                              ARES_OPT_SOCK_STATE_CB) != ARES_SUCCESS)
        return ERR_UNAVAILABLE;
    if (u->servers != NULL && ares_set_servers_csv(opened, u->servers) != ARES_SUCCESS) {
        ares_destroy(opened);
        return ERR_UNAVAILABLE;
    }
    if (u->netns >= 0)
        ares_set_socket_functions(opened, &socket_functions, u);
    if (c->ares != NULL)
        ares_destroy(c->ares); /* ends what is being asked */
    c->ares = opened;
    return 0;
}

static int open_channels(struct upstream *u)
{
    struct stat st;
    int rc = 0;

    u->lost_edns = false;
    u->read_at = (struct timespec){ 0 };
    if (stat(RESOLV_CONF, &st) == 0)
        u->read_at = st.st_mtim;
    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(u->channels); i++)
        rc = open_channel(&u->channels[i], (enum dns_transport)i);
    return rc;
}

static void close_channels(struct upstream *u)
{
    for (size_t i = 0; i < ARRAY_LEN(u->channels); i++)
        if (u->channels[i].ares != NULL)
            ares_destroy(u->channels[i].ares); /* ends all questions and closes all sockets */
}

static void follow_configuration(struct upstream *u)
{
    struct stat st;

    if (u->servers != NULL || uv_now(u->loop) - u->checked_at < CHECK_MS)
        return;
    u->checked_at = uv_now(u->loop);
    if (stat(RESOLV_CONF, &st) < 0 ||
        (st.st_mtim.tv_sec == u->read_at.tv_sec && st.st_mtim.tv_nsec == u->read_at.tv_nsec))
        return;
    if (open_channels(u) < 0)
        log_warn("resolver", "cannot reload %s; keeping the previous settings", RESOLV_CONF);
}

static void on_tick(uv_timer_t *timer)
{
    struct upstream *u = CONTAINER_OF(timer, struct upstream, tick);

    if (u->pending == 0)
        (void)uv_timer_stop(timer); /* cannot fail */
    for (size_t i = 0; u->pending > 0 && i < ARRAY_LEN(u->channels); i++)
        ares_process_fd(u->channels[i].ares, ARES_SOCKET_BAD, ARES_SOCKET_BAD);
}

/* --- Life ------------------------------------------------------------------------------------ */

static int keep_servers(struct upstream *u, const struct ip_addr *servers, size_t count)
{
    char text[IP_TEXT_MAX];
    struct buf list;
    int rc = 0;

    buf_init(&list, count * IP_TEXT_MAX + 1);
    for (size_t i = 0; rc == 0 && i < count; i++)
        rc = buf_printf(&list, "%s%s", i == 0 ? "" : ",", ip_format(&servers[i], text));
    if (rc == 0)
        u->servers = strndup((const char *)list.ptr, list.len);
    buf_deinit(&list);
    return u->servers == NULL ? -ENOMEM : 0;
}

int upstream_new(const struct upstream_config *cfg, struct upstream **out)
{
    struct upstream *u = calloc(1, sizeof(*u));
    int rc = 0;

    if (u == NULL) {
        fd_close(cfg->netns);
        return -ENOMEM;
    }
    u->loop = cfg->loop;
    u->netns = cfg->netns;
    list_init(&u->polls);
    for (size_t i = 0; i < ARRAY_LEN(u->channels); i++)
        u->channels[i].upstream = u;
    if (cfg->server_count > 0)
        rc = keep_servers(u, cfg->servers, cfg->server_count);
    if (rc == 0 && ares_library_init(ARES_LIB_INIT_ALL) != ARES_SUCCESS)
        rc = ERR_UNAVAILABLE;
    if (rc == 0)
        rc = open_channels(u);
    if (rc < 0) {
        close_channels(u);
        free_upstream(u);
        return rc;
    }
    (void)uv_timer_init(u->loop, &u->tick); /* cannot fail */
    u->open_handles = 1;
    *out = u;
    return 0;
}

static void on_tick_closed(uv_handle_t *handle)
{
    end_if_closed(CONTAINER_OF((uv_timer_t *)handle, struct upstream, tick));
}

void upstream_close(struct upstream *u, void (*closed)(void *ctx), void *ctx)
{
    u->is_closing = true;
    u->closed = closed;
    u->closed_ctx = ctx;
    close_channels(u);
    uv_close((uv_handle_t *)&u->tick, on_tick_closed);
}

/* --- Questions ------------------------------------------------------------------------------- */

static int err_from_ares(int status)
{
    switch (status) {
    case ARES_SUCCESS:
        return 0;
    case ARES_ETIMEOUT:
        return ERR_TIMEOUT;
    case ARES_EDESTRUCTION:
    case ARES_ECANCELLED:
        return ERR_CLOSED;
    default:
        return ERR_UNAVAILABLE;
    }
}

/* Replies that only say that there is no such name or record are replies like any other. */
static void on_reply(void *ctx, int status, UNUSED int timeouts, unsigned char *reply, int len)
{
    struct question *q = ctx;
    bool has_reply = reply != NULL && len >= DNS_HEADER_LEN;
    int err = has_reply ? 0 : err_from_ares(status);

    q->upstream->pending--;
    if (has_reply && q->transport == DNS_UDP_LARGE && (reply[3] & 15) == DNS_FORMERR)
        q->upstream->lost_edns = true;
    if (err == 0 && !has_reply)
        err = ERR_UNAVAILABLE;
    q->done(q->ctx, err, slice_of(reply, has_reply ? (size_t)len : 0));
    free(q);
}

void upstream_ask(struct upstream *u, enum dns_transport transport, struct slice query,
                  upstream_done done, void *ctx)
{
    struct question *q = NULL;
    uint8_t *copy;

    if (u->is_closing || u->pending == UPSTREAM_PENDING_MAX) {
        done(ctx, u->is_closing ? ERR_CLOSED : ERR_FULL, slice_of(NULL, 0));
        return;
    }
    follow_configuration(u);
    if (u->lost_edns && u->pending == 0 &&
        open_channel(&u->channels[DNS_UDP_LARGE], DNS_UDP_LARGE) == 0)
        u->lost_edns = false;
    copy = malloc(query.len);
    if (copy != NULL)
        q = malloc(sizeof(*q));
    if (q == NULL) {
        free(copy);
        done(ctx, -ENOMEM, slice_of(NULL, 0));
        return;
    }
    *q = (struct question){ .upstream = u, .transport = transport, .done = done, .ctx = ctx };
    memcpy(copy, query.ptr, query.len);
    dns_set_id(copy, (uint16_t)randombytes_uniform(65536)); /* hard to guess for an attacker */
    if (u->pending++ == 0)
        (void)uv_timer_start(&u->tick, on_tick, TICK_MS, TICK_MS); /* cannot fail */
    ares_send(u->channels[transport].ares, copy, (int)query.len, on_reply, q);
    free(copy);
}
