/* node/api/http/upload.c - Request bodies of any size: bytes are passed on as they arrive.
 *
 * The reader has one end of a socket pair, we write to the other. While the pair is full the
 * connection is suspended, so the client waits and nothing is buffered here. A socket and not a
 * pipe: MSG_NOSIGNAL. */
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/socket.h"
#include "node/api/http/server.h"

static void on_poll_closed(uv_handle_t *handle)
{
    free(handle);
}

int upload_open(struct request *r)
{
    uv_poll_t *poll = malloc(sizeof(*poll));
    int far = poll == NULL ? -ENOMEM : socket_pair_polled(r->api->cfg.loop, poll, &r->upload.fd);

    if (far < 0) {
        free(poll);
        reply_error(r, far, NULL);
        return -1;
    }
    poll->data = r;
    r->upload.poll = poll;
    return far;
}

static void on_writable(uv_poll_t *poll, int status, int events)
{
    (void)status; /* an error shows at the next write */
    (void)events;
    (void)uv_poll_stop(poll); /* cannot fail */
    request_resume(poll->data);
}

void upload_bytes(struct request *r, const char *bytes, size_t *len)
{
    struct upload *u = &r->upload;

    while (*len > 0) {
        ssize_t n = send(u->fd, bytes, *len, MSG_NOSIGNAL);

        if (n > 0) {
            bytes += n;
            *len -= (size_t)n;
        } else if (errno == EAGAIN && !r->api->closing &&
                   uv_poll_start(u->poll, UV_WRITABLE, on_writable) == 0) {
            request_suspend(r);
            return;
        } else if (errno != EINTR) {
            upload_end(r); /* the reader stopped and reports the error; the rest is discarded */
            *len = 0;
        }
    }
}

void upload_end(struct request *r)
{
    if (r->upload.fd < 0)
        return;
    uv_close((uv_handle_t *)r->upload.poll, on_poll_closed);
    (void)close(r->upload.fd); /* the end of file for the reader */
    r->upload.fd = -1;
}
