/* One mutex guards the queues of all pools and the list of finished work. A thread that finishes
 * a piece wakes the async handle; the loop then takes everything that is finished at once.
 * `pending` counts work that was submitted and not yet reported, and holds: closing waits until it
 * is zero, then joins the threads. Cancelling joins them first, and reports what is left when the
 * async handle has closed.
 *
 * The slow pool starts a thread whenever none is idle, up to its ceiling. A thread that
 * finishes its work while enough other threads are idle exits, and the loop joins it. */
#include "base/threads/work.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"

struct pool {
    struct list queue;
    uv_cond_t ready;
    size_t queued, idle; /* pieces of work; threads that have none */
    size_t size;         /* the number of idle threads that the pool keeps */
    size_t count;        /* all threads of the pool */
};

struct thread {
    struct list link; /* in the list `threads` or `ended` */
    struct work_pools *pools;
    struct pool *pool;
    uv_thread_t id;
};

struct work_pools {
    uv_mutex_t mutex; /* guards the pools, the lists and stopping */
    struct pool each[POOL_COUNT];
    struct list finished, threads, ended;
    bool stopping; /* the threads take no more work */
    struct work_config cfg;

    uv_async_t async; /* only the loop uses this field and those below */
    uint64_t pending;
    bool is_drained; /* closing has found nothing pending, so nothing may be submitted */
    void (*on_closed)(void *owner);
    void *owner;
};

static struct work *take(struct work_pools *pools, struct pool *pool)
{
    struct list *link = NULL;

    uv_mutex_lock(&pools->mutex);
    while (!pools->stopping && (link = list_pop_front(&pool->queue)) == NULL)
        uv_cond_wait(&pool->ready, &pools->mutex);
    pool->queued -= link != NULL;
    pool->idle--;
    pool->count -= link == NULL;
    uv_mutex_unlock(&pools->mutex);
    return link == NULL ? NULL : CONTAINER_OF(link, struct work, link);
}

/* Queues finished work for the loop. Returns false if the thread is no longer needed. */
static bool hand_back(struct thread *t, struct work *w)
{
    struct work_pools *pools = t->pools;
    bool is_needed, may_wait;

    uv_mutex_lock(&pools->mutex);
    list_push_back(&pools->finished, &w->link);
    may_wait = w->is_patient && t->pool->queued > t->pool->idle && !pools->stopping;
    /* While the loop joins the threads, no thread may remove itself from `threads`. */
    is_needed = pools->stopping || t->pool->idle < t->pool->size + t->pool->queued;
    if (is_needed) {
        t->pool->idle++;
    } else {
        t->pool->count--;
        list_remove(&t->link);
        list_push_back(&pools->ended, &t->link);
    }
    uv_mutex_unlock(&pools->mutex);
    if (!may_wait)
        (void)uv_async_send(&pools->async); /* the handle outlives the threads */
    return is_needed;
}

static void thread_main(void *arg)
{
    struct thread *t = arg;
    struct work_pools *pools = t->pools;
    struct work *w;

    if (pools->cfg.enter != NULL)
        pools->cfg.enter(pools->cfg.arg);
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

/* Calls `done` for all work in the list. No other thread may be using the list. */
static void report_all(struct work_pools *pools, struct list *works, bool is_cancelled)
{
    struct list *link;

    while ((link = list_pop_front(works)) != NULL) {
        struct work *w = CONTAINER_OF(link, struct work, link);

        CHECK(pools->pending > 0);
        w->is_cancelled = is_cancelled;
        w->done(w); /* may submit more, also when closing */
        pools->pending--;
    }
}

static void on_async_closed(uv_handle_t *handle)
{
    struct work_pools *pools = CONTAINER_OF(handle, struct work_pools, async);

    report_all(pools, &pools->finished, /*is_cancelled=*/false);
    report_all(pools, &pools->each[POOL_SLOW].queue, /*is_cancelled=*/true);
    report_all(pools, &pools->each[POOL_QUICK].queue, /*is_cancelled=*/true);
    for (int i = 0; i < POOL_COUNT; i++)
        uv_cond_destroy(&pools->each[i].ready);
    uv_mutex_destroy(&pools->mutex);
    if (pools->on_closed != NULL)
        pools->on_closed(pools->owner);
    free(pools);
}

void work_pools_pause(struct work_pools *pools)
{
    uv_mutex_lock(&pools->mutex);
    pools->stopping = true;
    for (int i = 0; i < POOL_COUNT; i++)
        uv_cond_broadcast(&pools->each[i].ready);
    uv_mutex_unlock(&pools->mutex);
    join_all(&pools->threads);
    join_all(&pools->ended);
    /* Finished work with `is_patient` may have left waking the loop to queued work, which no thread
     * will run now. So wake the loop here. */
    (void)uv_async_send(&pools->async);
}

void work_pools_cancel(struct work_pools *pools, void (*on_closed)(void *owner), void *owner)
{
    pools->on_closed = on_closed;
    pools->owner = owner;
    work_pools_pause(pools);
    uv_close((uv_handle_t *)&pools->async, on_async_closed);
}

static void on_finished(uv_async_t *async)
{
    struct work_pools *pools = CONTAINER_OF(async, struct work_pools, async);
    struct list finished, ended;

    list_init(&finished);
    list_init(&ended);
    uv_mutex_lock(&pools->mutex);
    list_splice_back(&finished, &pools->finished);
    list_splice_back(&ended, &pools->ended);
    uv_mutex_unlock(&pools->mutex);
    join_all(&ended);
    report_all(pools, &finished, /*is_cancelled=*/false);
    if (pools->on_closed != NULL && pools->pending == 0 && !uv_is_closing((uv_handle_t *)async)) {
        pools->is_drained = true;
        work_pools_cancel(pools, pools->on_closed, pools->owner);
    }
}

int work_pools_resume(struct work_pools *pools)
{
    int rc = 0;

    uv_mutex_lock(&pools->mutex);
    pools->stopping = false;
    for (struct pool *pool = pools->each; pool < pools->each + POOL_COUNT; pool++)
        while (pool->count < pool->size && rc == 0)
            rc = add_thread(pools, pool);
    uv_mutex_unlock(&pools->mutex);
    return rc;
}

int work_pools_new(uv_loop_t *loop, const struct work_config *cfg, struct work_pools **out)
{
    struct work_pools *pools = calloc(1, sizeof(*pools));
    int rc;

    if (pools == NULL)
        return UV_ENOMEM;
    pools->cfg = *cfg;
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
        pools->each[i].size = cfg->threads[i];
        list_init(&pools->each[i].queue);
        CHECK(uv_cond_init(&pools->each[i].ready) == 0);
    }
    rc = work_pools_resume(pools);
    if (rc < 0) {
        work_pools_cancel(pools, NULL, NULL);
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

    CHECK(!pools->is_drained);
    CHECK(kind == POOL_QUICK || !pools->stopping);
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
        log_warn_limited("slow threads", pools->cfg.area,
                         "%d %s are running; more wait for their turn", WORK_SLOW_THREADS_MAX,
                         pools->cfg.slow_work);
    if (rc < 0)
        log_warn_limited("threads", pools->cfg.area,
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
    (void)uv_async_send(&pools->async); /* work_pools_close() may be waiting for this release */
}

void work_pools_close(struct work_pools *pools, void (*on_closed)(void *owner), void *owner)
{
    CHECK(on_closed != NULL);
    pools->on_closed = on_closed;
    pools->owner = owner;
    (void)uv_async_send(&pools->async); /* cannot fail: the handle is open */
}
