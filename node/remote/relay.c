#include "node/remote/relay.h"

#include <errno.h>
#include <openssl/err.h>
#include <poll.h>
#include <sys/socket.h>

#include "base/err.h"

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

static int copy_in(struct relay *r)
{
    struct relay_buffer *b = &r->in;
    ssize_t sent;

    if (b->begin == b->end) {
        int n = SSL_read(r->ssl, b->bytes, sizeof(b->bytes));

        if (n <= 0 && SSL_get_error(r->ssl, n) != SSL_ERROR_ZERO_RETURN)
            return await_tls(r, n);
        if (n <= 0) {
            b->is_closed = true;
            (void)shutdown(r->plain, SHUT_WR); /* fails if the reader has gone */
            return 0;
        }
        b->begin = 0;
        b->end = (size_t)n;
    }
    sent = send(r->plain, b->bytes + b->begin, b->end - b->begin, MSG_DONTWAIT | MSG_NOSIGNAL);
    if (sent >= 0)
        b->begin += (size_t)sent;
    else if (!would_block(sent))
        b->begin = b->end; /* the reader has gone, but its last output must still arrive */
    if (b->begin < b->end)
        r->plain_events |= POLLOUT;
    else
        r->tls_events |= POLLIN;
    return 0;
}

static int copy_out(struct relay *r)
{
    struct relay_buffer *b = &r->out;
    int rc;

    if (b->end == 0 && !b->is_closed) {
        ssize_t n = recv(r->plain, b->bytes, sizeof(b->bytes), MSG_DONTWAIT);

        b->end = n > 0 ? (size_t)n : 0;
        b->is_closed = n <= 0 && !would_block(n);
    }
    if (b->is_closed) {
        rc = SSL_shutdown(r->ssl);
        r->has_sent_all = rc >= 0;
        return rc < 0 ? await_tls(r, rc) : 0;
    }
    if (b->end > 0) {
        rc = SSL_write(r->ssl, b->bytes, (int)b->end); /* all or nothing */
        if (rc <= 0)
            return await_tls(r, rc);
        b->end = 0;
    }
    r->plain_events |= POLLIN;
    return 0;
}

int relay_step(struct relay *r)
{
    int rc = 0;

    r->tls_events = r->plain_events = 0;
    ERR_clear_error(); /* SSL_get_error() would report those of other connections */
    if (!r->in.is_closed)
        rc = copy_in(r);
    if (rc == 0 && !r->has_sent_all)
        rc = copy_out(r);
    if (rc == 0 && r->in.is_closed)
        rc = await_disconnect(r);
    return rc;
}
