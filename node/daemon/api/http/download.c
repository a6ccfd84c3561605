/* node/daemon/api/http/download.c - Streams an archive from the runtime to a client of the API.
 *
 * The runtime writes to one end of a socket pair, and the client gets what comes out of the other.
 * The answer ends when the socket is drained and the runtime has reported. A failure after the first
 * byte breaks the connection: an archive has no place for an error, and a shorter one may look whole. */
#include "node/daemon/api/http/download.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/log.h"
#include "base/sys/socket.h"

#define READ_BYTES (64 * KIB)

/* The request's stream.source, until it is drained. */
struct download {
    uv_poll_t poll;
    struct request *r;
    int fd;
    bool is_reported;
    int outcome; /* the runtime's */
};

static void on_closed(uv_handle_t *handle)
{
    struct download *d = handle->data;

    (void)close(d->fd); /* was only read */
    request_release(d->r);
    free(d);
}

static void stop_reading(struct request *r)
{
    struct download *d = r->stream.source;

    if (d == NULL)
        return;
    r->stream.source = NULL;
    uv_close((uv_handle_t *)&d->poll, on_closed);
    if (d->is_reported)
        stream_end(r, d->outcome);
}

static void on_readable(uv_poll_t *poll, int status, UNUSED int events)
{
    const struct download *d = poll->data;
    struct request *r = d->r;
    uint8_t bytes[READ_BYTES];
    ssize_t n = read(d->fd, bytes, sizeof(bytes));

    (void)status; /* shows at the read */
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (n > 0 && !r->stream.open && !request_is_over(r))
        (void)stream_open(r, DOWNLOAD_TYPE); /* shows at the write */
    if (n > 0 && stream_write(r, slice_of(bytes, (size_t)n), slice_of("", 0)))
        return;
    if (n != 0)
        stream_end(r, -EIO);
    stop_reading(r);
}

static void hold(struct request *r, bool is_held)
{
    struct download *d = r->stream.source;

    if (d != NULL && uv_poll_start(&d->poll, is_held ? 0 : UV_READABLE, on_readable) < 0) {
        stream_end(r, -EIO);
        stop_reading(r);
    }
}

int download_open(struct request *r)
{
    struct download *d = calloc(1, sizeof(*d));
    int far = d == NULL ? -ENOMEM : socket_pair_polled(r->api->cfg.loop, &d->poll, &d->fd);

    if (far < 0) {
        free(d);
        reply_error(r, far, NULL);
        return -1;
    }
    d->r = r;
    d->poll.data = d;
    r->stream.source = d;
    r->stream.on_hold = hold;
    r->stream.on_gone = stop_reading;
    request_hold(r); /* until on_closed */
    request_hold(r); /* until download_done */
    hold(r, /*is_held=*/false);
    return far;
}

void download_done(void *owner, int err, const char *message)
{
    struct request *r = owner;
    struct download *d = r->stream.source;

    if (err < 0 && !request_is_over(r))
        reply_error(r, err, message);
    else if (err < 0 && r->stream.open)
        log_warn("api", "cannot complete an archive: %s", message);
    if (d != NULL) {
        d->is_reported = true;
        d->outcome = err;
    } else {
        stream_end(r, err);
    }
    request_release(r);
}
