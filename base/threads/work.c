/* One mutex guards the queues of all pools and the list of finished work. A thread that finishes
 * a piece wakes the async handle; the loop then takes everything that is finished at once.
 * `pending` counts work that was submitted and not yet reported, and holds: closing waits until it
 * is zero, then joins the threads.
 *
 * The slow pool starts a thread whenever none is idle, up to its ceiling. One that finds enough others
 * idle ends, and the loop joins it. */
#include "base/threads/work.h"

#include <stdbool.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"

struct pool {
    struct list queue;
    uv_cond_t ready;
    size_t queued, idle; /* pieces of work; threads that have none */
    size_t size;         /* so many threads stay */
    size_t count;        /* of its threads */
};

struct thread {
    struct list link; /* of `threads` or `ended` */
    struct work_pools *pools;
    struct pool *pool;
    uv_thread_t id;
};

struct work_pools {
    uv_mutex_t mutex; /* guards the pools, the lists and stopping */
    struct pool each[POOL_COUNT];
    struct list finished, threads, ended;
    bool stopping;
    void (*enter)(void *arg);
    void *arg;

    uv_async_t async; /* loop only, from here on */
    uint64_t pending;
    void (*on_closed)(void *owner);
    void *owner;
};

static struct work *take(struct work_pools *pools, struct pool *pool)
{
    struct list *link;

    uv_mutex_lock(&pools->mutex);
    while ((link = list_pop_front(&pool->queue)) == NULL && !pools->stopping)
        uv_cond_wait(&pool->ready, &pools->mutex);
    pool->queued -= link != NULL;
    pool->idle--;
    uv_mutex_unlock(&pools->mutex);
    return link == NULL ? NULL : CONTAINER_OF(link, struct work, link);
}

/* False: the thread is not needed any more. */
static bool hand_back(struct thread *t, struct work *w)
{
    struct work_pools *pools = t->pools;
    bool is_needed;

    uv_mutex_lock(&pools->mutex);
    list_push_back(&pools->finished, &w->link);
    is_needed = t->pool->idle < t->pool->size + t->pool->queued;
    if (is_needed) {
        t->pool->idle++;
    } else {
        t->pool->count--;
        list_remove(&t->link);
        list_push_back(&pools->ended, &t->link);
    }
    uv_mutex_unlock(&pools->mutex);
    (void)uv_async_send(&pools->async); /* it is closed after the threads are joined */
    return is_needed;
}

static void thread_main(void *arg)
{
    struct thread *t = arg;
    struct work_pools *pools = t->pools;
    struct work *w;

    if (pools->enter != NULL)
        pools->enter(pools->arg);
    while ((w = take(pools, t->pool)) != NULL) {
        w->run(w);
        if (!hand_back(t, w))
            return;
    }
}

/* Under the mutex. */
static int add_thread(struct work_pools *pools, struct pool *pool)
{
    struct thread *t = calloc(1, sizeof(*t));
    int rc;

    if (t == NULL)
        return UV_ENOMEM;
    t->pools = pools;
    t->pool = pool;
    rc = uv_thread_create(&t->id, thread_main, t);
    if (rc < 0) {
        free(t);
        return rc;
    }
    list_push_back(&pools->threads, &t->link);
    pool->idle++;
    pool->count++;
    return 0;
}

static void join_all(struct list *threads)
{
    struct list *link;

    while ((link = list_pop_front(threads)) != NULL) {
        struct thread *t = CONTAINER_OF(link, struct thread, link);

        CHECK(uv_thread_join(&t->id) == 0);
        free(t);
    }
}

static void on_async_closed(uv_handle_t *handle)
{
    struct work_pools *pools = CONTAINER_OF(handle, struct work_pools, async);

    for (int i = 0; i < POOL_COUNT; i++)
        uv_cond_destroy(&pools->each[i].ready);
    uv_mutex_destroy(&pools->mutex);
    if (pools->on_closed != NULL)
        pools->on_closed(pools->owner);
    free(pools);
}

static void stop_threads(struct work_pools *pools)
{
    uv_mutex_lock(&pools->mutex);
    pools->stopping = true;
    for (int i = 0; i < POOL_COUNT; i++)
        uv_cond_broadcast(&pools->each[i].ready);
    uv_mutex_unlock(&pools->mutex);
    join_all(&pools->threads);
    uv_close((uv_handle_t *)&pools->async, on_async_closed);
}

static void on_finished(uv_async_t *async)
{
    struct work_pools *pools = CONTAINER_OF(async, struct work_pools, async);
    struct list finished, ended, *link;

    list_init(&finished);
    list_init(&ended);
    uv_mutex_lock(&pools->mutex);
    list_splice_back(&finished, &pools->finished);
    list_splice_back(&ended, &pools->ended);
    uv_mutex_unlock(&pools->mutex);
    join_all(&ended);
    while ((link = list_pop_front(&finished)) != NULL) {
        struct work *w = CONTAINER_OF(link, struct work, link);

        CHECK(pools->pending > 0);
        w->done(w); /* may submit more, also when closing */
        pools->pending--;
    }
    if (pools->on_closed != NULL && pools->pending == 0 && !pools->stopping)
        stop_threads(pools);
}

static int start_threads(struct work_pools *pools, const uint32_t threads[POOL_COUNT])
{
    int rc = 0;

    uv_mutex_lock(&pools->mutex);
    for (int pool = 0; pool < POOL_COUNT; pool++) {
        pools->each[pool].size = threads[pool];
        for (uint32_t i = 0; i < threads[pool] && rc == 0; i++)
            rc = add_thread(pools, &pools->each[pool]);
    }
    uv_mutex_unlock(&pools->mutex);
    return rc;
}

int work_pools_new(uv_loop_t *loop, const uint32_t threads[POOL_COUNT], void (*enter)(void *arg),
                   void *arg, struct work_pools **out)
{
    struct work_pools *pools = calloc(1, sizeof(*pools));
    int rc;

    if (pools == NULL)
        return UV_ENOMEM;
    pools->enter = enter;
    pools->arg = arg;
    list_init(&pools->finished);
    list_init(&pools->threads);
    list_init(&pools->ended);
    rc = uv_async_init(loop, &pools->async, on_finished);
    if (rc < 0) {
        free(pools);
        return rc;
    }
    CHECK(uv_mutex_init(&pools->mutex) == 0);
    for (int i = 0; i < POOL_COUNT; i++) {
        list_init(&pools->each[i].queue);
        CHECK(uv_cond_init(&pools->each[i].ready) == 0);
    }
    rc = start_threads(pools, threads);
    if (rc < 0) {
        stop_threads(pools);
        return rc;
    }
    *out = pools;
    return 0;
}

void work_submit(struct work_pools *pools, enum work_pool kind, struct work *w)
{
    struct pool *pool = &pools->each[kind];
    bool needs_thread, is_full;
    int rc = 0;

    CHECK(!pools->stopping);
    pools->pending++;
    uv_mutex_lock(&pools->mutex);
    list_init(&w->link);
    list_push_back(&pool->queue, &w->link);
    needs_thread = ++pool->queued > pool->idle && kind == POOL_SLOW;
    is_full = pool->count >= WORK_SLOW_THREADS_MAX;
    if (needs_thread && !is_full)
        rc = add_thread(pools, pool);
    uv_cond_signal(&pool->ready);
    uv_mutex_unlock(&pools->mutex);
    if (needs_thread && is_full)
        log_warn_limited(
            "slow threads", "runtime",
            "%d operations on images, volumes and files are running; more wait for their turn",
            WORK_SLOW_THREADS_MAX);
    if (rc < 0)
        log_warn_limited("threads", "runtime",
                         "cannot start a thread: %s; work waits for another one", err_text(rc));
}

void work_hold(struct work_pools *pools)
{
    CHECK(!pools->stopping);
    pools->pending++;
}

void work_release(struct work_pools *pools)
{
    CHECK(pools->pending > 0);
    pools->pending--;
    (void)uv_async_send(&pools->async); /* if it closes, this may be what it waits for */
}

void work_pools_close(struct work_pools *pools, void (*on_closed)(void *owner), void *owner)
{
    CHECK(on_closed != NULL);
    pools->on_closed = on_closed;
    pools->owner = owner;
    (void)uv_async_send(&pools->async); /* cannot fail: the handle is open */
}
