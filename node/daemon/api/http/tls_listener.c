/* node/daemon/api/http/tls_listener.c - Accepts TCP connections on the event loop, with or without TLS. */
#include "node/daemon/api/http/tls_listener.h"

#include <openssl/err.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/collections/list.h"
#include "base/err.h"
#include "base/log.h"
#include "node/shared/remote/relay.h"
#include "node/shared/remote/tcp.h"
#include "node/shared/remote/tls.h"

#define ACCEPT_PAUSE_MS 100 /* while the process has no descriptors or memory left */

struct tcp_listener {
    struct listener_config cfg;
    int fd;
    SSL_CTX *tls; /* NULL: none */
    uv_poll_t poll;
    uv_timer_t pause;
    unsigned open_handles;
    struct list handshakes, established, guests; /* struct tls_conn, oldest first */
};

struct tls_conn {
    struct tcp_listener *listener;
    struct list link;
    int fd;
    char address[TCP_ADDRESS_MAX];
    uv_poll_t tls_poll, plain_poll; /* data is NULL until they are open */
    uv_timer_t deadline;
    unsigned open_handles;
    struct relay relay; /* plain is -1 during the handshake */
};

static size_t count_of(struct list *conns)
{
    size_t count = 0;

    LIST_EACH_SAFE (it, conns)
        count++;
    return count;
}

/* --- One TLS connection */

static void on_conn_handle_closed(uv_handle_t *handle)
{
    struct tls_conn *c = handle->data;

    if (--c->open_handles == 0)
        free(c);
}

static void close_conn(struct tls_conn *c)
{
    list_remove(&c->link);
    uv_close((uv_handle_t *)&c->deadline, on_conn_handle_closed);
    if (c->tls_poll.data != NULL)
        uv_close((uv_handle_t *)&c->tls_poll, on_conn_handle_closed);
    if (c->plain_poll.data != NULL)
        uv_close((uv_handle_t *)&c->plain_poll, on_conn_handle_closed);
    relay_deinit(&c->relay);
    SSL_free(c->relay.ssl);
    ERR_clear_error();
    (void)close(c->fd); /* sockets report no errors here */
    if (c->relay.plain >= 0)
        (void)close(c->relay.plain);
}

static void refuse(struct tls_conn *c, const char *cause)
{
    log_warn_limited(cause, "api", "refused a TLS connection from %s: %s", c->address, cause);
    close_conn(c);
}

static void on_deadline(uv_timer_t *timer)
{
    close_conn(timer->data);
}

static int open_poll(struct tls_conn *c, uv_poll_t *poll, int fd)
{
    int rc = uv_poll_init(c->listener->cfg.loop, poll, fd);

    if (rc == 0) {
        poll->data = c;
        c->open_handles++;
    }
    return rc;
}

static void watch(uv_poll_t *poll, int events, uv_poll_cb callback)
{
    int wanted =
        ((events & POLLIN) != 0 ? UV_READABLE : 0) | ((events & POLLOUT) != 0 ? UV_WRITABLE : 0);

    CHECK(uv_poll_start(poll, wanted, callback) == 0); /* no other handle has its descriptor */
}

static void on_relay(uv_poll_t *poll, int status, UNUSED int events)
{
    struct tls_conn *c = poll->data;

    (void)status; /* the next call on the socket reports it */
    if (relay_step(&c->relay) < 0) {
        close_conn(c);
        return;
    }
    watch(&c->tls_poll, c->relay.tls_events, on_relay);
    watch(&c->plain_poll, c->relay.plain_events, on_relay);
    if (c->relay.has_sent_all && !uv_is_active((uv_handle_t *)&c->deadline))
        CHECK(uv_timer_start(&c->deadline, on_deadline, LISTENER_WAIT_MS, 0) == 0);
}

/* A guest that the owner has closed must not hold a place for as long as it likes. */
static void drop_closed_guests(struct tcp_listener *l)
{
    LIST_EACH_SAFE (it, &l->guests) {
        struct tls_conn *c = CONTAINER_OF(it, struct tls_conn, link);
        struct pollfd p = { .fd = c->relay.plain, .events = POLLRDHUP };

        if (poll(&p, 1, 0) == 1)
            close_conn(c);
    }
}

static bool has_room(struct tcp_listener *l, const struct tls_peer *peer)
{
    if (peer->has_certificate)
        return count_of(&l->established) < LISTENER_SESSIONS_MAX;
    if (count_of(&l->guests) == LISTENER_GUESTS_MAX)
        drop_closed_guests(l);
    return count_of(&l->guests) < LISTENER_GUESTS_MAX;
}

/*   ERR_FULL, errors of socketpair(2) */
static int establish(struct tls_conn *c)
{
    struct tcp_listener *l = c->listener;
    struct tls_peer peer;
    int pair[2], rc = tls_describe_peer(c->relay.ssl, &peer);

    if (rc < 0)
        return rc;
    if (!has_room(l, &peer))
        return ERR_FULL;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) < 0)
        return err_errno();
    c->relay.plain = pair[0];
    relay_init(&c->relay);
    rc = open_poll(c, &c->plain_poll, pair[0]);
    if (rc < 0) {
        (void)close(pair[1]); /* nothing was written */
        return rc;
    }
    (void)uv_timer_stop(&c->deadline); /* cannot fail */
    list_remove(&c->link);
    list_push_back(peer.has_certificate ? &l->established : &l->guests, &c->link);
    watch(&c->tls_poll, POLLIN, on_relay);
    watch(&c->plain_poll, POLLIN, on_relay);
    l->cfg.on_connection(l->cfg.ctx, pair[1], c->address, &peer);
    return 0;
}

static void on_handshake(uv_poll_t *poll, int status, int events)
{
    struct tls_conn *c = poll->data;
    int rc;

    (void)status; /* the next call on the socket reports it */
    ERR_clear_error();
    rc = SSL_accept(c->relay.ssl);
    events = relay_awaited(c->relay.ssl, rc);
    if (events != 0) {
        watch(poll, events, on_handshake);
    } else if (rc != 1) {
        refuse(c, tls_failure(c->relay.ssl));
    } else {
        rc = establish(c);
        if (rc < 0)
            refuse(c, rc == ERR_FULL ? "too many connections are open" : err_text(rc));
    }
}

/* Takes `fd`. */
static void start_handshake(struct tcp_listener *l, int fd)
{
    struct tls_conn *c = calloc(1, sizeof(*c));

    if (c == NULL) {
        (void)close(fd); /* nothing was written */
        return;
    }
    if (count_of(&l->handshakes) == LISTENER_HANDSHAKES_MAX)
        refuse(CONTAINER_OF(list_first(&l->handshakes), struct tls_conn, link),
               "too many handshakes at once");
    list_push_back(&l->handshakes, &c->link);
    c->listener = l;
    c->fd = fd;
    c->relay.plain = -1;
    c->relay.ssl = SSL_new(l->tls);
    c->deadline.data = c;
    c->open_handles = 1;
    tcp_address(fd, TCP_PEER, c->address);
    tcp_set_interactive(fd);
    CHECK(uv_timer_init(l->cfg.loop, &c->deadline) == 0);
    CHECK(uv_timer_start(&c->deadline, on_deadline, LISTENER_WAIT_MS, 0) == 0);
    if (c->relay.ssl == NULL || SSL_set_fd(c->relay.ssl, fd) != 1 ||
        open_poll(c, &c->tls_poll, fd) < 0)
        refuse(c, err_text(-ENOMEM));
    else
        watch(&c->tls_poll, POLLIN, on_handshake);
}

/* --- The listening socket */

static void on_pause_over(uv_timer_t *timer);

static void on_acceptable(uv_poll_t *poll, UNUSED int status, UNUSED int events)
{
    struct tcp_listener *l = poll->data;
    int fd = accept4(l->fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    char address[TCP_ADDRESS_MAX];

    if (fd >= 0 && l->tls != NULL) {
        start_handshake(l, fd);
    } else if (fd >= 0) {
        tcp_address(fd, TCP_PEER, address);
        l->cfg.on_connection(l->cfg.ctx, fd, address, NULL);
    } else if (errno != EAGAIN && errno != ECONNABORTED) {
        (void)uv_poll_stop(poll); /* cannot fail */
        CHECK(uv_timer_start(&l->pause, on_pause_over, ACCEPT_PAUSE_MS, 0) == 0);
    }
}

static void on_pause_over(uv_timer_t *timer)
{
    struct tcp_listener *l = timer->data;

    watch(&l->poll, POLLIN, on_acceptable);
}

static int open_socket(struct tcp_listener *l, struct errmsg *why)
{
    int rc;

    l->fd = tcp_listen(l->cfg.address, why);
    if (l->fd < 0)
        return l->fd;
    rc = uv_poll_init(l->cfg.loop, &l->poll, l->fd);
    if (rc == 0)
        return 0;
    (void)close(l->fd); /* nothing was written */
    return errmsg_system(why, rc, "cannot listen on %s", l->cfg.address);
}

int listener_open(const struct listener_config *cfg, struct tcp_listener **out, struct errmsg *why)
{
    struct tcp_listener *l = calloc(1, sizeof(*l));
    int rc;

    if (l == NULL)
        return errmsg_system(why, -ENOMEM, "cannot listen on %s", cfg->address);
    l->cfg = *cfg;
    rc = cfg->tls_dir == NULL ? 0 : tls_context(cfg->tls_dir, &l->tls, why);
    if (l->tls != NULL && cfg->allows_guests)
        tls_allow_guests(l->tls);
    if (rc == 0)
        rc = open_socket(l, why);
    if (rc < 0) {
        SSL_CTX_free(l->tls);
        free(l);
        return rc;
    }
    list_init(&l->handshakes);
    list_init(&l->established);
    list_init(&l->guests);
    CHECK(uv_timer_init(cfg->loop, &l->pause) == 0);
    l->poll.data = l->pause.data = l;
    l->open_handles = 2;
    watch(&l->poll, POLLIN, on_acceptable);
    *out = l;
    return 0;
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct tcp_listener *l = handle->data;

    if (--l->open_handles == 0)
        free(l);
}

void listener_close(struct tcp_listener *l)
{
    if (l == NULL)
        return;
    LIST_EACH_SAFE (it, &l->handshakes)
        close_conn(CONTAINER_OF(it, struct tls_conn, link));
    list_splice_back(&l->established, &l->guests);
    LIST_EACH_SAFE (it, &l->established) {
        struct tls_conn *c = CONTAINER_OF(it, struct tls_conn, link);

        IGNORE(relay_step(&c->relay)); /* the owner's last answer */
        close_conn(c);
    }
    uv_close((uv_handle_t *)&l->poll, on_handle_closed);
    uv_close((uv_handle_t *)&l->pause, on_handle_closed);
    (void)close(l->fd); /* nothing was written */
    SSL_CTX_free(l->tls);
}
