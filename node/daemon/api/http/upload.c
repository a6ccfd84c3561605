/* node/daemon/api/http/upload.c - Receives request bodies of any size, by passing their bytes on as they
 * arrive.
 *
 * The reader has one end of a socket pair. While that is full the connection is suspended. A socket
 * that is closed with unread input resets its peer: one byte waits in ours until the upload is whole. */
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/socket.h"
#include "node/daemon/api/http/server.h"

static void on_poll_closed(uv_handle_t *handle)
{
    free(handle);
}

static void on_writable(uv_poll_t *poll, UNUSED int status, UNUSED int events)
{
    struct request *r = poll->data;

    (void)uv_poll_stop(poll);  /* cannot fail */
    pump_run(&r->upload.pump); /* an error shows at its write */
    if (r->upload.pump.queue.len == 0)
        request_resume(r);
}

static int write_socket(struct pump *p, struct slice bytes)
{
    const struct request *r = CONTAINER_OF(p, struct request, upload.pump);
    int n = socket_send(r->upload.fd, bytes);

    if (n == ERR_FULL &&
        (r->api->closing || uv_poll_start(r->upload.poll, UV_WRITABLE, on_writable) < 0))
        return ERR_CLOSED;
    return n;
}

static void on_end(struct pump *p, int outcome)
{
    struct upload *u = CONTAINER_OF(p, struct upload, pump);

    if (outcome == 0)
        (void)recv(u->fd, &(char){ 0 }, 1, 0); /* it has been there since the start */
    uv_close((uv_handle_t *)u->poll, on_poll_closed);
    (void)close(u->fd); /* the reader reports any failure */
    u->fd = -1;
}

int upload_open(struct request *r)
{
    static const struct pump_ops ops = { .write = write_socket, .end = on_end };
    uv_poll_t *poll = malloc(sizeof(*poll));
    int far = poll == NULL ? -ENOMEM : socket_pair_polled(r->api->cfg.loop, poll, &r->upload.fd);

    if (far < 0) {
        free(poll);
        reply_error(r, far, NULL);
        return -1;
    }
    poll->data = r;
    r->upload.poll = poll;
    pump_init(&r->upload.pump, &ops, 0, STREAM_BUFFER_MAX);
    if (socket_send(far, slice_of("", 1)) == 1)
        return far;
    upload_end(r, -ENOMEM);
    (void)close(far); /* nothing was written */
    reply_error(r, -ENOMEM, NULL);
    return -1;
}

void upload_bytes(struct request *r, const char *bytes, size_t *len)
{
    (void)pump_put(&r->upload.pump, slice_of("", 0), slice_of(bytes, *len)); /* see on_end */
    *len = 0;
    if (r->upload.pump.queue.len > 0 && !r->suspended)
        request_suspend(r);
}

void upload_end(struct request *r, int outcome)
{
    if (r->upload.fd >= 0)
        (outcome < 0 ? pump_abort : pump_finish)(&r->upload.pump, outcome);
}
