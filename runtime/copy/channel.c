#include "runtime/copy/channel.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "runtime/limits.h"

#define CANCEL_CHECK_MS 100

int channel_check(struct channel *c)
{
    if (c->err == 0 && c->is_cancelled(c->arg))
        c->err = ERR_CLOSED;
    return c->err;
}

static bool wait_for(struct channel *c, short events)
{
    struct pollfd p = { .fd = c->socket, .events = events };

    for (int waited_ms = 0; channel_check(c) == 0; waited_ms += CANCEL_CHECK_MS) {
        if (poll(&p, 1, CANCEL_CHECK_MS) > 0)
            return true;
        if (waited_ms >= COPY_STALL_MS)
            c->err = ERR_TIMEOUT;
    }
    return false;
}

ssize_t channel_send(struct channel *c, struct slice bytes)
{
    while (wait_for(c, POLLOUT)) {
        ssize_t n = send(c->socket, bytes.ptr, bytes.len, MSG_DONTWAIT | MSG_NOSIGNAL);

        if (n >= 0)
            return n;
        if (errno != EAGAIN)
            c->err = -errno;
    }
    return -1;
}

ssize_t channel_receive(struct channel *c, void *out, size_t cap)
{
    while (wait_for(c, POLLIN)) {
        ssize_t n = recv(c->socket, out, cap, MSG_DONTWAIT);

        if (n < 0 && errno == ENOTSOCK)
            n = read(c->socket, out, cap);
        if (n >= 0)
            return n;
        if (errno != EAGAIN)
            c->err = -errno;
    }
    return -1;
}
