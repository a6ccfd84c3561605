/* Lets the threads of background jobs wait for their turns. */
#include "node/worker/storage/queue.h"

#include <errno.h>

#include "base/check.h"

#define CANCEL_CHECK_NS (100 * NS_PER_MS)
#define LONG_WAIT_NS    NS_PER_S /* telling the managers costs a log entry */

static uv_once_t once = UV_ONCE_INIT;
static uv_mutex_t lock;
static uv_cond_t changed;
static struct queue queue;

static void init(void)
{
    CHECK(uv_mutex_init(&lock) == 0);
    CHECK(uv_cond_init(&changed) == 0);
    turns_init(&queue);
}

int queue_await(struct background_job *bg, struct queue_turn *t)
{
    const mono_ns began = uv_hrtime();

    uv_once(&once, init);
    uv_mutex_lock(&lock);
    turns_add(&queue, t);
    while (!t->has_begun && !bg->is_cancelled) {
        bg->is_queued = uv_hrtime() - began >= LONG_WAIT_NS;
        (void)uv_cond_timedwait(&changed, &lock, CANCEL_CHECK_NS);
    }
    uv_mutex_unlock(&lock);
    bg->is_queued = false;
    if (!bg->is_cancelled)
        return 0;
    queue_leave(t);
    return -ECANCELED;
}

void queue_leave(struct queue_turn *t)
{
    uv_mutex_lock(&lock);
    turns_remove(&queue, t);
    uv_cond_broadcast(&changed);
    uv_mutex_unlock(&lock);
}
