/* node/worker/host/loop_check.h - Logs each iteration of an event loop that takes long, in builds with
 * SHOAL_DCHECK.
 *
 * A turn's length is the time that the loop's thread computed or was blocked in a call. Waiting for events
 * does not count, nor does waiting for a processor, so an overloaded machine raises no alarm. */
#ifndef NODE_WORKER_HOST_LOOP_CHECK_H
#define NODE_WORKER_HOST_LOOP_CHECK_H

#include <stdint.h>

#include <uv.h>

#define LOOP_TURN_MS_MAX 100

/* Nanoseconds since some moment. */
struct loop_times {
    int64_t elapsed, computing;
    int64_t idle;     /* waiting for events */
    int64_t runnable; /* waiting for a processor; -1: the kernel does not tell */
};

struct loop_check {
    uv_prepare_t prepare; /* does not keep the loop running */
    int schedstat_fd;
    struct loop_times last;
};

/* On the loop's thread, before it runs. */
void loop_check_open(struct loop_check *c, uv_loop_t *loop);
void loop_check_close(
    struct loop_check *c); /* `c` must live until the loop has turned, if it does */

int64_t loop_blocked_ns(const struct loop_times *from, const struct loop_times *to);

#endif /* NODE_WORKER_HOST_LOOP_CHECK_H */
