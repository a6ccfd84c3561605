#include "node/volumes/background_job.h"

#include "base/check.h"

static void on_closed(uv_handle_t *handle)
{
    struct errand *e = handle->data;

    uv_sem_destroy(&e->returned);
    e->done(e, e->result);
}

static void end(struct errand *e, UNUSED void *arg)
{
    CHECK(uv_thread_join(&e->thread) == 0); /* this call was its last act */
    uv_close((uv_handle_t *)&e->wake, on_closed);
}

static void post(struct errand *e, void (*call)(struct errand *e, void *arg), void *arg)
{
    e->arg = arg;
    e->call = call;
    CHECK(uv_async_send(&e->wake) == 0);
}

static void on_wake(uv_async_t *wake)
{
    struct errand *e = wake->data;
    void (*call)(struct errand *, void *) =
        atomic_exchange(&e->call, (void (*)(struct errand *, void *))0);

    if (call != NULL)
        call(e, e->arg);
}

static void run(void *arg)
{
    struct errand *e = arg;

    e->result = e->run(e);
    post(e, end, NULL);
}

int errand_start(struct errand *e, uv_loop_t *loop)
{
    int rc;

    e->fault.text[0] = '\0';
    e->is_cancelled = false;
    rc = uv_async_init(loop, &e->wake, on_wake);
    if (rc < 0)
        return rc;
    e->wake.data = e;
    CHECK(uv_sem_init(&e->returned, 0) == 0);
    rc = uv_thread_create(&e->thread, run, e);
    if (rc < 0) {
        e->result = fault_system(&e->fault, rc, "cannot start a thread");
        uv_close((uv_handle_t *)&e->wake, on_closed);
    }
    return 0;
}

int errand_call(struct errand *e, void (*call)(struct errand *e, void *arg), void *arg)
{
    post(e, call, arg);
    uv_sem_wait(&e->returned);
    return e->result;
}

void errand_return(struct errand *e, int result)
{
    e->result = result;
    uv_sem_post(&e->returned);
}

void errand_on_done(void *errand, int err, const char *message)
{
    struct errand *e = errand;

    if (err < 0)
        fault_set(&e->fault, err, "%s", message);
    errand_return(e, err);
}
