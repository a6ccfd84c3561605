/* node/shared/remote/relay.c - Copies bytes both ways between a TLS connection and a plain socket. */
#include "node/shared/remote/relay.h"

#include <errno.h>
#include <openssl/err.h>
#include <poll.h>
#include <sys/socket.h>

#include "base/err.h"
#include "base/sys/socket.h"

#define RECORD_MAX SSL3_RT_MAX_PLAIN_LENGTH /* read whole: nothing waits inside OpenSSL */

int relay_awaited(const SSL *ssl, int result)
{
    int code = SSL_get_error(ssl, result);

    return code == SSL_ERROR_WANT_READ ? POLLIN : code == SSL_ERROR_WANT_WRITE ? POLLOUT : 0;
}

static bool would_block(ssize_t result)
{
    return result < 0 && (errno == EAGAIN || errno == EINTR);
}

static int await_tls(struct relay *r, int result)
{
    int event = relay_awaited(r->ssl, result);

    r->tls_events |= event;
    return event == 0 ? ERR_UNAVAILABLE : 0;
}

/* After close_notify the peer may still read. Only TCP shows when it has gone. */
static int await_disconnect(struct relay *r)
{
    uint8_t byte;

    r->tls_events |= POLLIN;
    if (r->has_sent_all || !would_block(recv(SSL_get_fd(r->ssl), &byte, 1, MSG_DONTWAIT)))
        return ERR_CLOSED;
    return 0;
}

static int write_plain(struct pump *p, struct slice bytes)
{
    int n = socket_send(CONTAINER_OF(p, struct relay, in)->plain, bytes);

    /* If the reader has gone, its last output must still arrive. */
    return n >= 0 || n == ERR_FULL ? n : (int)bytes.len;
}

static int write_tls(struct pump *p, struct slice bytes)
{
    struct relay *r = CONTAINER_OF(p, struct relay, out);
    int n = SSL_write(r->ssl, bytes.ptr, (int)bytes.len); /* a retry finds the queue unchanged */

    return n > 0 ? n : await_tls(r, n) < 0 ? ERR_UNAVAILABLE : ERR_FULL;
}

void relay_init(struct relay *r)
{
    static const struct pump_ops in = { .write = write_plain };
    static const struct pump_ops out = { .write = write_tls };

    pump_init(&r->in, &in, 0, RECORD_MAX);
    pump_init(&r->out, &out, 0, RECORD_MAX);
}

void relay_deinit(struct relay *r)
{
    pump_deinit(&r->in);
    pump_deinit(&r->out);
}

static int copy_in(struct relay *r)
{
    uint8_t bytes[RECORD_MAX];

    pump_run(&r->in);
    if (!r->in.is_held) {
        int n = SSL_read(r->ssl, bytes, sizeof(bytes));

        if (n <= 0 && SSL_get_error(r->ssl, n) != SSL_ERROR_ZERO_RETURN)
            return await_tls(r, n);
        if (n <= 0) {
            pump_finish(&r->in, 0);
            (void)shutdown(r->plain, SHUT_WR); /* fails if the reader has gone */
            return 0;
        }
        (void)pump_put(&r->in, slice_of("", 0), slice_of(bytes, (size_t)n)); /* see outcome */
    }
    if (r->in.is_held)
        r->plain_events |= POLLOUT;
    else
        r->tls_events |= POLLIN;
    return r->in.outcome;
}

static int copy_out(struct relay *r)
{
    uint8_t bytes[RECORD_MAX];
    int rc;

    pump_run(&r->out);
    if (!r->out.is_held && !r->out.is_over) {
        ssize_t n = recv(r->plain, bytes, sizeof(bytes), MSG_DONTWAIT);

        if (n > 0)
            (void)pump_put(&r->out, slice_of("", 0), slice_of(bytes, (size_t)n)); /* see outcome */
        else if (!would_block(n))
            pump_finish(&r->out, 0);
    }
    if (r->out.is_over && r->out.outcome == 0) {
        rc = SSL_shutdown(r->ssl);
        r->has_sent_all = rc >= 0;
        return rc < 0 ? await_tls(r, rc) : 0;
    }
    if (!r->out.is_held)
        r->plain_events |= POLLIN;
    return r->out.outcome;
}

int relay_step(struct relay *r)
{
    int rc = 0;

    r->tls_events = r->plain_events = 0;
    ERR_clear_error(); /* SSL_get_error() would report those of other connections */
    if (!r->in.is_over)
        rc = copy_in(r);
    if (rc == 0 && !r->has_sent_all)
        rc = copy_out(r);
    if (rc == 0 && r->in.is_over)
        rc = await_disconnect(r);
    return rc;
}
