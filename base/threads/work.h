/* base/threads/work.h - Runs work that blocks on threads of the runtime, and returns its results to
 * the loop.
 *
 * A pull can stall for minutes and an OCI command for seconds; neither may hold the few threads
 * of libuv's pool, which others need to flush logs. Quick work waits only for this host, and shares a
 * fixed number of threads. Slow work may wait for a client, a registry or a file server: each piece has a
 * thread at once, so that none waits for another, up to WORK_SLOW_THREADS_MAX; more are queued. */
#ifndef BASE_THREADS_WORK_H
#define BASE_THREADS_WORK_H

#include <stdint.h>

#include <uv.h>

#include "base/attr.h"
#include "base/collections/list.h"

#define WORK_SLOW_THREADS_MAX 128

enum work_pool { POOL_QUICK, POOL_SLOW, POOL_COUNT };

/* Embedded in the caller's own struct; owned by the pool from submit until `done`. */
struct work {
    struct list link;
    void (*run)(struct work *w);  /* on a thread */
    void (*done)(struct work *w); /* on the loop; may free or submit again */
};

struct work_pools; /* one pool of each kind */

/* `threads` is how many each pool keeps. `enter` runs first on each thread, with `arg`; it may be NULL.  -ENOMEM, libuv's codes */
NODISCARD int work_pools_new(uv_loop_t *loop, const uint32_t threads[POOL_COUNT],
                             void (*enter)(void *arg), void *arg, struct work_pools **out);

void work_submit(struct work_pools *pools, enum work_pool kind, struct work *w);

/* Between these two calls the pools stay open although nothing is submitted: for a caller that
 * will submit work after some other event. */
void work_hold(struct work_pools *pools);
void work_release(struct work_pools *pools);

/* Finishes all submitted work, then frees the pools and calls on_closed. */
void work_pools_close(struct work_pools *pools, void (*on_closed)(void *owner), void *owner);

#endif /* BASE_THREADS_WORK_H */
