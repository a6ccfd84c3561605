/* Sends the packets of a queue to one log collector, and connects again after each error.
 *
 *     DOWN -> LOOKING_UP (of a host's name) -> CONNECTING -> UP
 *      ^----------------- an error, then a pause ------------|
 *
 * Datagram sockets are connected too, so that the kernel reports a collector that is not there. */
#include "node/worker/logs/sender.h"

#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/err.h"
#include "base/time/backoff.h"

#define PAUSE_MS     1000
#define PAUSE_MAX_MS 30000

enum sender_state { DOWN, LOOKING_UP, CONNECTING, UP };

/* Closed together: libuv must have let go of the descriptor. */
struct socket {
    uv_poll_t poll; /* first: freed as it */
    struct log_sender *sender;
    int fd;
};

/* Outlives its sender: a name server that does not answer holds it for half a minute. */
struct lookup {
    uv_getaddrinfo_t request;
    struct log_sender *sender; /* NULL: closed */
};

struct log_sender {
    struct log_sender_config cfg;
    enum sender_state state;
    struct socket *socket; /* while CONNECTING or UP */
    struct lookup *lookup; /* while LOOKING_UP */
    uv_timer_t pause;
    size_t sent; /* bytes of the first packet, in a stream */
    unsigned failures;
    int last_err; /* that was reported; 1 = none yet */
    int open;     /* handles that still call back */
    bool closing;
    void (*on_closed)(void *owner);
    void *owner;
};

static void start(struct log_sender *s);

static void free_if_closed(struct log_sender *s)
{
    if (!s->closing || s->open > 0)
        return;
    s->on_closed(s->owner);
    free(s);
}

static void report(struct log_sender *s, int err)
{
    if (s->last_err == err || s->closing)
        return;
    s->last_err = err;
    s->cfg.on_change(s->cfg.owner, err);
}

static bool is_stream(const struct log_sender *s)
{
    return s->cfg.to->transport == LOG_TCP || s->cfg.to->transport == LOG_UNIX_STREAM;
}

/* --- The socket */

static void on_socket_closed(uv_handle_t *handle)
{
    struct socket *k = handle->data;

    (void)close(k->fd); /* what is not sent stays in the queue */
    k->sender->open--;
    free_if_closed(k->sender);
    free(k);
}

static void close_socket(struct log_sender *s)
{
    if (s->socket == NULL)
        return;
    uv_close((uv_handle_t *)&s->socket->poll, on_socket_closed);
    s->socket = NULL;
}

static void on_pause_over(uv_timer_t *timer)
{
    struct log_sender *s = timer->data;

    if (s->state == UP) { /* datagrams: none was refused for a while */
        s->failures = 0;
        report(s, 0);
    } else {
        start(s);
    }
}

static void fail(struct log_sender *s, int err)
{
    close_socket(s);
    s->state = DOWN;
    s->sent = 0; /* a new stream begins with a whole packet */
    s->failures++;
    if (err == -ECONNREFUSED && s->cfg.to->transport == LOG_UDP)
        s->cfg.queue->dropped++; /* the answer to a packet that is gone */
    if (!s->closing)
        (void)uv_timer_start(
            &s->pause, on_pause_over,
            backoff_doubling(PAUSE_MS * NS_PER_MS, PAUSE_MAX_MS * NS_PER_MS, s->failures) /
                NS_PER_MS,
            0);
    report(s, err);
}

/* --- Sending */

static void on_poll(uv_poll_t *poll, int status, int events);

static void wait_for(struct log_sender *s, int events)
{
    int rc = uv_poll_start(&s->socket->poll, events, on_poll);

    if (rc < 0)
        fail(s, rc);
}

/* Nothing is expected from a collector but its end. */
static int check_answer(const struct log_sender *s)
{
    uint8_t ignored[512];
    ssize_t n = recv(s->socket->fd, ignored, sizeof(ignored), MSG_DONTWAIT);

    if (n == 0 && is_stream(s))
        return -ECONNRESET;
    return n < 0 && errno != EAGAIN && errno != EINTR ? err_errno() : 0;
}

static void drop_first(struct log_sender *s)
{
    log_queue_pop(s->cfg.queue);
    s->cfg.queue->dropped++;
}

static void drain(struct log_sender *s)
{
    const struct log_packet *p;

    while ((p = log_queue_first(s->cfg.queue)) != NULL) {
        ssize_t n =
            send(s->socket->fd, p->bytes + s->sent, p->len - s->sent, MSG_NOSIGNAL | MSG_DONTWAIT);

        if (n < 0 && errno == EMSGSIZE) {
            drop_first(s);
        } else if (n < 0 && (errno == EAGAIN || errno == EINTR || errno == ENOBUFS)) {
            wait_for(s, UV_READABLE | UV_WRITABLE);
            return;
        } else if (n < 0) {
            fail(s, err_errno());
            return;
        } else if (s->sent + (size_t)n < p->len && is_stream(s)) {
            s->sent += (size_t)n;
        } else {
            s->sent = 0;
            log_queue_pop(s->cfg.queue);
        }
    }
    wait_for(s, UV_READABLE);
}

static void on_connected(struct log_sender *s)
{
    s->state = UP;
    if (is_stream(s)) {
        s->failures = 0;
        report(s, 0);
    } else {
        (void)uv_timer_start(&s->pause, on_pause_over, 2 * PAUSE_MS, 0);
    }
    drain(s);
}

/* libuv reports every error of a socket as UV_EBADF; the socket has the cause. */
static int socket_error(const struct socket *k, int status)
{
    int err = 0;
    socklen_t len = sizeof(err);

    if (getsockopt(k->fd, SOL_SOCKET, SO_ERROR, &err, &len) < 0)
        return err_errno();
    return err != 0 ? -err : status;
}

static void on_poll(uv_poll_t *poll, int status, UNUSED int events)
{
    struct socket *k = poll->data;
    struct log_sender *s = k->sender;
    int err = socket_error(k, status);

    if (err == 0 && s->state == UP)
        err = check_answer(s);
    if (err < 0)
        fail(s, err);
    else if (s->state == CONNECTING)
        on_connected(s);
    else
        drain(s);
}

/* --- Connecting */

static int open_socket(struct log_sender *s, int family)
{
    int type = is_stream(s) ? SOCK_STREAM : SOCK_DGRAM, rc;
    struct socket *k = calloc(1, sizeof(*k));

    if (k == NULL)
        return -ENOMEM;
    k->sender = s;
    k->fd = socket(family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    rc = k->fd < 0 ? err_errno() : uv_poll_init(s->cfg.loop, &k->poll, k->fd);
    if (rc < 0) {
        if (k->fd >= 0)
            (void)close(k->fd); /* unused */
        free(k);
        return rc;
    }
    k->poll.data = k;
    s->socket = k;
    s->open++;
    return 0;
}

static void connect_to(struct log_sender *s, const struct sockaddr *address, socklen_t len)
{
    int rc = open_socket(s, address->sa_family);

    s->state = CONNECTING;
    if (rc == 0 && connect(s->socket->fd, address, len) < 0)
        rc = err_errno();
    if (rc == 0)
        on_connected(s);
    else if (rc == -EINPROGRESS)
        wait_for(s, UV_WRITABLE);
    else
        fail(s, rc);
}

static void on_found(uv_getaddrinfo_t *request, int status, struct addrinfo *found)
{
    struct lookup *l = request->data;
    struct log_sender *s = l->sender;

    free(l);
    if (s != NULL) {
        s->lookup = NULL;
        if (status < 0 || found == NULL)
            fail(s, status < 0 ? status : UV_EAI_NONAME);
        else
            connect_to(s, found->ai_addr, found->ai_addrlen);
    }
    uv_freeaddrinfo(found);
}

static int look_up(struct log_sender *s)
{
    const struct log_collector *to = s->cfg.to;
    const struct addrinfo hints = { .ai_socktype = is_stream(s) ? SOCK_STREAM : SOCK_DGRAM };
    struct lookup *l = calloc(1, sizeof(*l));
    int rc;

    if (l == NULL)
        return -ENOMEM;
    l->sender = s;
    l->request.data = l;
    rc = uv_getaddrinfo(s->cfg.loop, &l->request, on_found, to->host, to->port, &hints);
    if (rc < 0)
        free(l);
    else
        s->lookup = l;
    return rc;
}

static void start(struct log_sender *s)
{
    const struct log_collector *to = s->cfg.to;
    struct sockaddr_un path = { .sun_family = AF_UNIX };
    int rc;

    if (to->transport == LOG_UNIX_DATAGRAM || to->transport == LOG_UNIX_STREAM) {
        memcpy(path.sun_path, to->host, MIN(strlen(to->host), sizeof(path.sun_path) - 1));
        connect_to(s, (const struct sockaddr *)&path, sizeof(path));
        return;
    }
    s->state = LOOKING_UP;
    rc = look_up(s);
    if (rc < 0)
        fail(s, rc);
}

/* --- The interface */

int log_sender_open(const struct log_sender_config *config, struct log_sender **out)
{
    struct log_sender *s = calloc(1, sizeof(*s));
    int rc = s == NULL ? -ENOMEM : uv_timer_init(config->loop, &s->pause);

    if (rc < 0) {
        free(s);
        return rc;
    }
    s->cfg = *config;
    s->last_err = 1;
    s->pause.data = s;
    s->open = 1;
    /* Not at once: the owner does not have the sender yet. */
    rc = uv_timer_start(&s->pause, on_pause_over, 0, 0);
    *out = s;
    return rc;
}

void log_sender_poke(struct log_sender *s)
{
    if (s->state == UP)
        drain(s);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct log_sender *s = handle->data;

    s->open--;
    free_if_closed(s);
}

void log_sender_close(struct log_sender *s, void (*on_closed)(void *owner), void *owner)
{
    s->closing = true;
    s->on_closed = on_closed;
    s->owner = owner;
    close_socket(s);
    if (s->lookup != NULL) {
        s->lookup->sender = NULL;
        (void)uv_cancel((uv_req_t *)&s->lookup->request); /* it calls back in any case */
    }
    uv_close((uv_handle_t *)&s->pause, on_timer_closed);
}
