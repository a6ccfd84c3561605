/* runtime/copy/channel.h - Lets a thread send and receive on a stream socket, with waits that are
 * bounded and can be cancelled. */
#ifndef RUNTIME_COPY_CHANNEL_H
#define RUNTIME_COPY_CHANNEL_H

#include <sys/types.h>

#include "base/attr.h"
#include "base/slice.h"

struct channel {
    int socket; /* to receive from, also a file */
    bool (*is_cancelled)(void *arg);
    void *arg;
    int err; /* the first: ERR_CLOSED (cancelled), ERR_TIMEOUT (COPY_STALL_MS), -EPIPE .. */
};

/* The number of bytes, which may be less than asked for; -1: see `err`. */
NODISCARD ssize_t channel_send(struct channel *c, struct slice bytes);
NODISCARD ssize_t channel_receive(struct channel *c, void *out, size_t cap); /* 0 at the end */

/* Returns the channel's error, `c->err`. If the copy was cancelled and there is no earlier
 * error, sets `c->err` to ERR_CLOSED first. */
NODISCARD int channel_check(struct channel *c);

#endif /* RUNTIME_COPY_CHANNEL_H */
