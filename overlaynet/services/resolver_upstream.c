/* A question has a connected socket for each server that it awaits. So its source port is as hard
 * to guess as its id, and the kernel reports at once that a server's port is closed.
 *
 * A question that is answered without waiting for a silent server does not show whether that one is
 * back. One such question at a time therefore stays open, as the "probe", until all have replied or
 * their time is over. */
#include "overlaynet/services/resolver_upstream.h"

#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <netinet/in.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <uv.h>

#include "base/buf.h"
#include "base/byte_order.h"
#include "base/check.h"
#include "base/collections/list.h"
#include "base/err.h"
#include "base/log.h"
#include "base/sys/file.h"
#include "base/sys/socket.h"
#include "base/text/parse.h"
#include "overlaynet/kernel/netns.h"
#include "overlaynet/names/lookup.h"

#define RESOLV_CONF         "/etc/resolv.conf"
#define RESOLV_CONF_LEN_MAX MIB
#define CHECK_MS            2000
#define DNS_PORT            53

struct upstream {
    uv_loop_t *loop;
    uv_timer_t closer; /* only to call `closed` from the loop */
    struct resolv_conf conf;
    struct server_silence silences[NAME_SERVERS_MAX];
    bool has_own_servers, is_closing;
    int netns;           /* where sockets are opened; -1: where the thread is */
    uint64_t checked_at; /* ms of the loop */
    struct list questions;
    size_t asked;   /* questions so far */
    size_t pending; /* questions that are not answered */
    struct question *probe;
    unsigned open_handles;
    void (*closed)(void *ctx);
    void *closed_ctx;
};

/* A question at one server. */
struct exchange {
    uv_poll_t poll;
    struct question *question;
    size_t server;
    int fd;
    struct buf received;
};

struct question {
    struct list link;
    struct upstream *upstream;
    uv_timer_t timer;
    struct lookup lookup;
    struct exchange *exchanges[NAME_SERVERS_MAX]; /* NULL: none */
    unsigned open_handles;
    bool uses_tcp;
    upstream_done done; /* NULL: it was called */
    void *ctx;
    struct dns_query query;
    size_t len;      /* of the query */
    uint8_t bytes[]; /* its length, as TCP needs it, and then the query */
};

static void advance(struct question *q);

/* --- Ending ---------------------------------------------------------------------------------- */

static void upstream_unref(struct upstream *u)
{
    if (--u->open_handles > 0)
        return;
    u->closed(u->closed_ctx);
    fd_close(u->netns);
    free(u);
}

static void question_unref(struct question *q)
{
    struct upstream *u = q->upstream;

    if (--q->open_handles > 0)
        return;
    free(q);
    upstream_unref(u);
}

static void on_exchange_closed(uv_handle_t *handle)
{
    struct exchange *x = CONTAINER_OF((uv_poll_t *)handle, struct exchange, poll);

    fd_close(x->fd);
    buf_deinit(&x->received);
    question_unref(x->question);
    free(x);
}

static void on_timer_closed(uv_handle_t *handle)
{
    question_unref(CONTAINER_OF((uv_timer_t *)handle, struct question, timer));
}

static void answer(struct question *q, int err, struct slice reply)
{
    const upstream_done done = q->done;

    q->done = NULL;
    q->upstream->pending--;
    done(q->ctx, err, reply);
}

static void question_close(struct question *q)
{
    if (q->upstream->probe == q)
        q->upstream->probe = NULL;
    list_remove(&q->link);
    for (size_t i = 0; i < q->lookup.server_count; i++)
        if (q->exchanges[i] != NULL)
            uv_close((uv_handle_t *)&q->exchanges[i]->poll, on_exchange_closed);
    uv_close((uv_handle_t *)&q->timer, on_timer_closed);
}

/* --- One server ------------------------------------------------------------------------------ */

static struct slice query_of(const struct question *q)
{
    return slice_of(q->bytes + DNS_TCP_PREFIX, q->len);
}

/* Empty while a reply over TCP is incomplete. */
static struct slice reply_of(const struct exchange *x)
{
    const struct buf *b = &x->received;

    if (!x->question->uses_tcp)
        return buf_slice(b);
    if (b->len < DNS_TCP_PREFIX || b->len - DNS_TCP_PREFIX < be_get16(b->ptr))
        return slice_of(NULL, 0);
    return slice_of(b->ptr + DNS_TCP_PREFIX, be_get16(b->ptr));
}

static bool send_query(const struct exchange *x)
{
    const struct question *q = x->question;
    const struct slice bytes =
        q->uses_tcp ? slice_of(q->bytes, DNS_TCP_PREFIX + q->len) : query_of(q);

    return socket_send(x->fd, bytes) == (int)bytes.len;
}

static enum dns_outcome receive(struct exchange *x)
{
    const struct question *q = x->question;
    uint8_t bytes[DNS_MESSAGE_MAX];
    const ssize_t len = recv(x->fd, bytes, sizeof(bytes), 0);

    if (len < 0)
        return errno == EAGAIN || errno == EINTR ? DNS_NO_REPLY : DNS_FAILED;
    if (!q->uses_tcp)
        buf_clear(&x->received);
    if ((len == 0 && q->uses_tcp) || buf_append(&x->received, bytes, (size_t)len) < 0)
        return DNS_FAILED;
    return dns_outcome_of(reply_of(x), query_of(q), &q->query);
}

static void on_ready(uv_poll_t *poll, int status, int events)
{
    struct exchange *x = CONTAINER_OF(poll, struct exchange, poll);
    struct question *q = x->question;
    enum dns_outcome outcome = DNS_FAILED;

    if (status == 0 && (events & UV_WRITABLE) == 0)
        outcome = receive(x);
    else if (status == 0 && send_query(x) && uv_poll_start(poll, UV_READABLE, on_ready) == 0)
        outcome = DNS_NO_REPLY;
    if (outcome == DNS_NO_REPLY)
        return;
    (void)uv_poll_stop(poll); /* cannot fail */
    server_silence_note_reply(&q->upstream->silences[q->lookup.servers[x->server].index],
                              uv_hrtime());
    lookup_note(&q->lookup, x->server, outcome);
    advance(q);
}

static int connect_to(int fd, const struct name_server *server)
{
    struct sockaddr_in v4 = { .sin_family = AF_INET, .sin_port = htons(DNS_PORT) };
    struct sockaddr_in6 v6 = { .sin6_family = AF_INET6, .sin6_port = htons(DNS_PORT) };
    uint64_t index = 0;

    if (server->addr.len == IP4_LEN) {
        memcpy(&v4.sin_addr, server->addr.bytes, IP4_LEN);
        return connect(fd, (const struct sockaddr *)&v4, sizeof(v4));
    }
    if (server->zone[0] != '\0' && !parse_uint(server->zone, 1, UINT32_MAX, &index))
        index = if_nametoindex(server->zone);
    v6.sin6_scope_id = (uint32_t)index;
    memcpy(&v6.sin6_addr, server->addr.bytes, IP6_LEN);
    return connect(fd, (const struct sockaddr *)&v6, sizeof(v6));
}

/* Returns the descriptor, or an error. Over TCP the connection is still being made. */
static int open_socket(const struct upstream *u, const struct name_server *server, int type)
{
    int home = -1, fd = u->netns < 0 ? 0 : netns_enter(u->netns, &home);

    if (fd < 0)
        return fd;
    fd = socket_open(server->addr.len == IP4_LEN ? AF_INET : AF_INET6, type | SOCK_NONBLOCK);
    if (u->netns >= 0)
        netns_leave(home);
    if (fd >= 0 && connect_to(fd, server) < 0 && errno != EINPROGRESS) {
        fd_close(fd);
        return ERR_UNAVAILABLE;
    }
    return fd;
}

static bool ask_server(struct question *q, size_t server)
{
    const struct upstream *u = q->upstream;
    const size_t index = q->lookup.servers[server].index;
    struct exchange *x = q->exchanges[server];

    if (x != NULL)
        return q->uses_tcp || send_query(x);
    /* resolv.conf may have lost servers since the question began. */
    if (index >= u->conf.server_count || (x = malloc(sizeof(*x))) == NULL)
        return false;
    *x = (struct exchange){ .question = q, .server = server };
    x->fd = open_socket(u, &u->conf.servers[index], q->uses_tcp ? SOCK_STREAM : SOCK_DGRAM);
    if (x->fd < 0 || uv_poll_init(u->loop, &x->poll, x->fd) < 0) {
        fd_close(x->fd);
        free(x);
        return false;
    }
    buf_init(&x->received, DNS_TCP_PREFIX + DNS_MESSAGE_MAX);
    q->exchanges[server] = x;
    q->open_handles++;
    return (q->uses_tcp || send_query(x)) &&
           uv_poll_start(&x->poll, q->uses_tcp ? UV_WRITABLE : UV_READABLE, on_ready) == 0;
}

/* --- A question ------------------------------------------------------------------------------ */

static void on_timer(uv_timer_t *timer)
{
    advance(CONTAINER_OF(timer, struct question, timer));
}

static void wait_until(struct question *q, mono_ns now, mono_ns until)
{
    (void)uv_timer_start(&q->timer, on_timer, (until - now) / NS_PER_MS + 1, 0); /* cannot fail */
}

/* Closes a question that is answered, unless it is the probe or can become it. */
static void settle(struct question *q, mono_ns now)
{
    struct upstream *u = q->upstream;
    const bool is_over = now >= q->lookup.reply_due;
    bool awaits = false;

    for (size_t i = 0; i < q->lookup.server_count; i++) {
        awaits = awaits || lookup_awaits(&q->lookup, i);
        if (is_over && lookup_awaits(&q->lookup, i))
            server_silence_note_miss(&u->silences[q->lookup.servers[i].index], &q->query,
                                     q->lookup.servers[i].asked_at, now);
    }
    if (is_over || !awaits || (u->probe != NULL && u->probe != q)) {
        question_close(q);
        return;
    }
    u->probe = q;
    wait_until(q, now, q->lookup.reply_due);
}

static void advance(struct question *q)
{
    const mono_ns now = uv_hrtime();

    while (q->done != NULL) {
        const struct lookup_step step = lookup_next(&q->lookup, now);

        switch (step.action) {
        case LOOKUP_ASK:
            if (ask_server(q, step.server))
                break;
            if (q->exchanges[step.server] != NULL)
                (void)uv_poll_stop(&q->exchanges[step.server]->poll); /* cannot fail */
            lookup_note(&q->lookup, step.server, DNS_FAILED);
            break;
        case LOOKUP_WAIT:
            wait_until(q, now, step.until);
            return;
        case LOOKUP_ANSWER:
            answer(q, 0, reply_of(q->exchanges[step.server]));
            break;
        case LOOKUP_FAIL:
            answer(q, ERR_UNAVAILABLE, slice_of(NULL, 0));
            break;
        }
    }
    settle(q, now);
}

/* --- Settings -------------------------------------------------------------------------------- */

/* Servers of a container's own replace the host's, but the host's options apply to them too, as in
 * the container's resolv.conf. Without the file, the defaults apply. */
static void read_settings(struct upstream *u)
{
    struct resolv_conf conf;
    struct buf text;
    int rc;

    u->checked_at = uv_now(u->loop);
    buf_init(&text, RESOLV_CONF_LEN_MAX);
    rc = file_read(AT_FDCWD, RESOLV_CONF, &text);
    conf = resolv_conf_read(buf_slice(&text));
    buf_deinit(&text);
    if (rc < 0 && u->conf.server_count > 0) {
        log_debug("resolver", "cannot read %s: %s; keeping the previous settings", RESOLV_CONF,
                  err_text(rc));
        return;
    }
    if (memcmp(conf.servers, u->conf.servers, sizeof(conf.servers)) != 0)
        memset(u->silences, 0, sizeof(u->silences));
    u->conf = conf;
}

/* --- Life ------------------------------------------------------------------------------------ */

int upstream_new(const struct upstream_config *cfg, struct upstream **out)
{
    struct upstream *u = calloc(1, sizeof(*u));

    CHECK(cfg->server_count <= NAME_SERVERS_MAX);
    if (u == NULL) {
        fd_close(cfg->netns);
        return -ENOMEM;
    }
    u->loop = cfg->loop;
    u->netns = cfg->netns;
    list_init(&u->questions);
    read_settings(u);
    u->has_own_servers = cfg->server_count > 0;
    if (u->has_own_servers)
        u->conf.server_count = cfg->server_count;
    for (size_t i = 0; i < cfg->server_count; i++)
        u->conf.servers[i] = (struct name_server){ .addr = cfg->servers[i] };
    (void)uv_timer_init(u->loop, &u->closer); /* cannot fail */
    u->open_handles = 1;
    *out = u;
    return 0;
}

static void on_closer_closed(uv_handle_t *handle)
{
    upstream_unref(CONTAINER_OF((uv_timer_t *)handle, struct upstream, closer));
}

void upstream_close(struct upstream *u, void (*closed)(void *ctx), void *ctx)
{
    u->is_closing = true;
    u->closed = closed;
    u->closed_ctx = ctx;
    LIST_EACH_SAFE (it, &u->questions) {
        struct question *q = CONTAINER_OF(it, struct question, link);

        if (q->done != NULL)
            answer(q, ERR_CLOSED, slice_of(NULL, 0));
        question_close(q);
    }
    uv_close((uv_handle_t *)&u->closer, on_closer_closed);
}

void upstream_ask(struct upstream *u, enum dns_transport transport, struct slice query,
                  upstream_done done, void *ctx)
{
    struct question *q;

    if (u->is_closing || u->pending == UPSTREAM_PENDING_MAX) {
        done(ctx, u->is_closing ? ERR_CLOSED : ERR_FULL, slice_of(NULL, 0));
        return;
    }
    q = malloc(sizeof(*q) + DNS_TCP_PREFIX + query.len);
    if (q == NULL) {
        done(ctx, -ENOMEM, slice_of(NULL, 0));
        return;
    }
    if (!u->has_own_servers && uv_now(u->loop) - u->checked_at >= CHECK_MS)
        read_settings(u);
    *q = (struct question){ .upstream = u,
                            .open_handles = 1,
                            .uses_tcp = transport == DNS_TCP || u->conf.uses_tcp,
                            .done = done,
                            .ctx = ctx,
                            .len = query.len };
    be_put(q->bytes, query.len, DNS_TCP_PREFIX);
    memcpy(q->bytes + DNS_TCP_PREFIX, query.ptr, query.len);
    dns_set_id(q->bytes + DNS_TCP_PREFIX, (uint16_t)randombytes_uniform(65536));
    CHECK(dns_query_read(query_of(q), &q->query) == 0);
    lookup_init(&q->lookup, &u->conf, u->silences, u->asked++, uv_hrtime());
    (void)uv_timer_init(u->loop, &q->timer); /* cannot fail */
    list_push_back(&u->questions, &q->link);
    u->open_handles++;
    u->pending++;
    advance(q);
}
