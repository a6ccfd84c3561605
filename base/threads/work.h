/* base/threads/work.h - Runs work that blocks on threads that its owner has for itself, and returns the
 * results to the loop.
 *
 * A pull can stall for minutes and an OCI command for seconds; neither may hold the few threads
 * of libuv's pool, which others need to flush logs. Quick work waits only for this host, and shares a
 * fixed number of threads; with one thread it runs and ends in the order of submission. Slow work may wait
 * for a client, a registry or a file server: each piece has a thread at once, so that none waits for
 * another, up to WORK_SLOW_THREADS_MAX; more are queued. */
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
    bool is_patient;   /* `done` may wait for the work behind it: the loop is woken once for many */
    bool is_cancelled; /* tells `done` that `run` was not called */
};

struct work_pools; /* one pool of each kind */

struct work_config {
    uint32_t threads[POOL_COUNT]; /* how many each pool keeps */
    void (*enter)(void *arg);     /* runs first on each thread; may be NULL */
    void *arg;
    /* Needed only with slow work, for the log: its area, and what that work is. Borrowed until the end. */
    const char *area, *slow_work;
};

/* Copies `cfg`.  -ENOMEM, libuv's codes */
NODISCARD int work_pools_new(uv_loop_t *loop, const struct work_config *cfg,
                             struct work_pools **out);

/* `done` is always called, later and once. */
void work_submit(struct work_pools *pools, enum work_pool kind, struct work *w);

/* Between these two calls the pools stay open although nothing is submitted: for a caller that
 * will submit work after some other event. */
void work_hold(struct work_pools *pools);
void work_release(struct work_pools *pools);

/* Waits for the running work and ends the threads; resuming starts new ones, also in a child process.
 * Quick work may be submitted meanwhile, and no slow work may be pending. */
void work_pools_pause(struct work_pools *pools);
NODISCARD int work_pools_resume(struct work_pools *pools); /* -ENOMEM, libuv's codes */

/* Finishes all submitted work, then frees the pools and calls on_closed. */
void work_pools_close(struct work_pools *pools, void (*on_closed)(void *owner), void *owner);
/* The same, but it waits at once for the running work, and cancels the rest. That includes the quick work
 * that a `done` submits meanwhile. */
void work_pools_cancel(struct work_pools *pools, void (*on_closed)(void *owner), void *owner);

#endif /* BASE_THREADS_WORK_H */
