/* Runs long work that blocks on a thread of its own. */
#include "base/threads/background_job.h"

#include "base/check.h"

static void on_closed(uv_handle_t *handle)
{
    struct background_job *bg = handle->data;

    uv_sem_destroy(&bg->returned);
    bg->done(bg, bg->result);
}

static void end(struct background_job *bg, UNUSED void *arg)
{
    CHECK(uv_thread_join(&bg->thread) == 0); /* posting end() was the thread's last action */
    uv_close((uv_handle_t *)&bg->wake, on_closed);
}

static void post(struct background_job *bg, void (*call)(struct background_job *bg, void *arg),
                 void *arg)
{
    bg->arg = arg;
    bg->call = call;
    CHECK(uv_async_send(&bg->wake) == 0);
}

static void on_wake(uv_async_t *wake)
{
    struct background_job *bg = wake->data;
    void (*call)(struct background_job *, void *) =
        atomic_exchange(&bg->call, (void (*)(struct background_job *, void *))0);

    if (call != NULL)
        call(bg, bg->arg);
}

static void run(void *arg)
{
    struct background_job *bg = arg;

    bg->result = bg->run(bg);
    post(bg, end, NULL);
}

int background_job_start(struct background_job *bg, uv_loop_t *loop)
{
    int rc;

    bg->errmsg.text[0] = '\0';
    bg->is_cancelled = false;
    rc = uv_async_init(loop, &bg->wake, on_wake);
    if (rc < 0)
        return rc;
    bg->wake.data = bg;
    CHECK(uv_sem_init(&bg->returned, 0) == 0);
    rc = uv_thread_create(&bg->thread, run, bg);
    if (rc < 0) {
        bg->result = errmsg_system(&bg->errmsg, rc, "cannot start a thread");
        uv_close((uv_handle_t *)&bg->wake, on_closed);
    }
    return 0;
}

int background_job_call(struct background_job *bg,
                        void (*call)(struct background_job *bg, void *arg), void *arg)
{
    post(bg, call, arg);
    uv_sem_wait(&bg->returned);
    return bg->result;
}

void background_job_return(struct background_job *bg, int result)
{
    bg->result = result;
    uv_sem_post(&bg->returned);
}

void background_job_on_done(void *job, int err, const char *message)
{
    struct background_job *bg = job;

    if (err < 0)
        errmsg_set(&bg->errmsg, err, "%s", message);
    background_job_return(bg, err);
}
