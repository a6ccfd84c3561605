/* Ties the life of the built-in registry to that of the runtime. */
#include <stdlib.h>

#include "base/check.h"
#include "base/log.h"
#include "runtime/container/job.h"
#include "runtime/serve.h"
#include "runtime/serve/server.h"

#define EXPIRE_INTERVAL_MS 60000

struct serving {
    struct job job;
    struct open_call open;
    uv_timer_t timer;
    struct server *server; /* NULL: not configured */
    bool is_expiring, is_closed;
};

static void end_if_idle(struct serving *s)
{
    if (!s->is_closed || s->is_expiring)
        return;
    server_stop(s->server);
    runtime_handle_closed(s->job.rt);
    free(s);
}

static int run_expire(struct job *job)
{
    server_expire(CONTAINER_OF(job, struct serving, job)->server);
    return 0;
}

static void on_expired(struct job *job)
{
    struct serving *s = CONTAINER_OF(job, struct serving, job);

    s->is_expiring = false;
    end_if_idle(s);
}

/* Deleting a large upload takes long. */
static void on_timer(uv_timer_t *timer)
{
    struct serving *s = CONTAINER_OF(timer, struct serving, timer);

    if (s->is_expiring)
        return;
    s->is_expiring = true;
    s->job = (struct job){ .rt = s->job.rt, .run = run_expire, .done = on_expired };
    job_start(&s->job, POOL_SLOW);
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct serving *s = CONTAINER_OF(handle, struct serving, timer);

    s->is_closed = true;
    end_if_idle(s);
}

static void abort_serving(struct open_call *call)
{
    list_remove(&call->link);
    uv_close((uv_handle_t *)&CONTAINER_OF(call, struct serving, open)->timer, on_timer_closed);
}

static int run_start(struct job *job)
{
    struct serving *s = CONTAINER_OF(job, struct serving, job);
    struct registry_config config;
    int rc = registry_config_read(job->rt->config.registry_config, &config, &job->errmsg);

    if (rc < 0)
        return rc;
    if (config.serve != NULL)
        rc = server_start(config.serve, &job->rt->images, &job->rt->closing, &s->server,
                          &job->errmsg);
    fields_deinit(&registry_config_type, &config);
    return rc;
}

static void report_start(struct job *job)
{
    struct serving *s = CONTAINER_OF(job, struct serving, job);
    struct runtime *rt = job->rt;

    if (job->err < 0)
        log_error("registry", "%s; the built-in registry stays off until the daemon restarts",
                  job->errmsg.text);
    if (s->server == NULL || atomic_load(&rt->closing)) {
        server_stop(s->server);
        free(s);
        return;
    }
    CHECK(uv_timer_init(rt->loop, &s->timer) == 0); /* neither can fail */
    CHECK(uv_timer_start(&s->timer, on_timer, EXPIRE_INTERVAL_MS, EXPIRE_INTERVAL_MS) == 0);
    rt->open_handles++;
    s->open.abort = abort_serving;
    list_push_back(&rt->open_calls, &s->open.link);
}

void runtime_serve_registry(struct runtime *rt)
{
    job_start(job_new(rt, sizeof(struct serving), run_start, report_start), POOL_QUICK);
}

void runtime_serve_set_disk_full(struct runtime *rt, bool is_full)
{
    LIST_EACH (it, &rt->open_calls) {
        struct open_call *call = CONTAINER_OF(it, struct open_call, link);

        if (call->abort == abort_serving)
            server_set_disk_full(CONTAINER_OF(call, struct serving, open)->server, is_full);
    }
}
