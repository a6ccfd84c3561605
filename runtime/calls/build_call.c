/* The calls of build.h about builds and their cache.
 *
 * A thread of a build posts a message to the loop, and waits until the owner has dealt with it. So the
 * owner borrows from that thread's stack, and a slow client slows its build down. */
#include <errno.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "runtime/build/builder.h"
#include "runtime/container/job.h"

/* With neither a need nor an event, it is the end. */
struct message {
    struct list link;
    const struct build_need *need;
    const struct build_event *event;
    struct build_reply *reply;
    int err;
    struct errmsg *f;
    bool is_done;
};

struct runtime_build {
    struct job job;
    struct builder builder;

    uv_async_t wake;
    uv_mutex_t mutex; /* guards `messages` and their `is_done` */
    uv_cond_t done;
    struct list messages;

    /* The loop's */
    struct open_call open; /* linked until on_end, or until the runtime closes */
    struct build_callbacks callbacks;
    struct message *asking;
    bool is_held, has_ended;
};

/* --- On the threads */

static int post(struct builder *builder, struct message *m)
{
    struct runtime_build *b = CONTAINER_OF(builder, struct runtime_build, builder);

    uv_mutex_lock(&b->mutex);
    list_push_back(&b->messages, &m->link);
    CHECK(uv_async_send(&b->wake) == 0);
    while (!m->is_done)
        uv_cond_wait(&b->done, &b->mutex);
    uv_mutex_unlock(&b->mutex);
    return m->err;
}

static int ask(struct builder *b, const struct build_need *need, struct build_reply *reply,
               struct errmsg *f)
{
    return post(b, &(struct message){ .need = need, .reply = reply, .f = f });
}

static void tell(struct builder *b, const struct build_event *event)
{
    (void)post(b, &(struct message){ .event = event });
}

static int run_build(struct job *job)
{
    struct builder *b = &CONTAINER_OF(job, struct runtime_build, job)->builder;

    (void)post(b, &(struct message){ .err = builder_run(b, &job->errmsg) });
    builder_clean_up(b);
    return 0;
}

/* --- On the loop */

static void report_end(struct runtime_build *b, int err)
{
    const struct builder *made = &b->builder;

    b->has_ended = true;
    list_remove(&b->open.link);
    fd_close(made->archive_fd);
    b->callbacks.on_end(b->callbacks.owner, err,
                        err == 0 ? "" : str_or(b->job.errmsg.text, err_text(err)),
                        &(struct build_result){ .image_id = made->image.config.text,
                                                .manifest_digest = made->image.manifest.text,
                                                .config = str_or_empty(made->config),
                                                .exit_code = made->exit_code });
}

static void finish(struct runtime_build *b, struct message *m)
{
    uv_mutex_lock(&b->mutex);
    m->is_done = true;
    uv_cond_broadcast(&b->done);
    uv_mutex_unlock(&b->mutex);
    CHECK(uv_async_send(&b->wake) == 0);
}

/* Returns the first that the owner is ready for, or NULL. */
static struct message *take_message(struct runtime_build *b)
{
    bool is_held = b->is_held && !atomic_load(&b->builder.cancel);
    struct message *found = NULL;

    uv_mutex_lock(&b->mutex);
    LIST_EACH (link, &b->messages) {
        struct message *m = CONTAINER_OF(link, struct message, link);

        if (found == NULL && (m->need == NULL || b->asking == NULL) &&
            (m->event == NULL || !is_held))
            found = m;
    }
    if (found != NULL)
        list_remove(&found->link);
    uv_mutex_unlock(&b->mutex);
    return found;
}

/* One message in each turn of the loop. */
static void on_wake(uv_async_t *wake)
{
    struct runtime_build *b = CONTAINER_OF(wake, struct runtime_build, wake);
    struct message *m = take_message(b);

    if (m == NULL)
        return;
    if (m->need != NULL && !atomic_load(&b->builder.cancel)) {
        b->asking = m;
        CHECK(uv_async_send(&b->wake) == 0);
        b->callbacks.on_need(b->callbacks.owner, m->need);
        return;
    }
    if (m->need != NULL) {
        fd_close(m->need->kind == BUILD_NEEDS_AGENT ? m->need->fd : -1);
        m->err = ERR_CLOSED;
    } else if (m->event != NULL) {
        b->callbacks.on_event(b->callbacks.owner, m->event);
    } else {
        report_end(b, m->err);
    }
    finish(b, m);
}

void runtime_build_answer(struct runtime_build *b, const struct build_answer *a)
{
    struct message *m = b->asking;

    CHECK(m != NULL);
    b->asking = NULL;
    if (a->err < 0) {
        m->err = errmsg_set(m->f, a->err, "%s", str_or(a->message, err_text(a->err)));
    } else if (m->need->kind == BUILD_NEEDS_NETWORK) {
        m->reply->netns = path_of("%s", str_or_empty(a->netns));
        (void)snprintf(m->reply->name_server, sizeof(m->reply->name_server), "%s",
                       str_or_empty(a->name_server));
    } else if (m->need->kind == BUILD_NEEDS_SECRET) {
        buf_init(&m->reply->bytes, CONTAINER_FILE_BYTES_MAX);
        m->err = buf_append_slice(&m->reply->bytes, a->bytes);
    }
    finish(b, m);
}

void runtime_build_hold(struct runtime_build *b, bool is_held)
{
    b->is_held = is_held;
    CHECK(uv_async_send(&b->wake) == 0);
}

void runtime_build_cancel(struct runtime_build *b)
{
    atomic_store(&b->builder.cancel, true);
    CHECK(uv_async_send(&b->wake) == 0);
}

static void abort_build(struct open_call *call)
{
    list_remove(&call->link);
    runtime_build_cancel(CONTAINER_OF(call, struct runtime_build, open));
}

static void free_build(uv_handle_t *wake)
{
    struct runtime_build *b = CONTAINER_OF((uv_async_t *)wake, struct runtime_build, wake);

    fields_deinit(&build_options_type, &b->builder.options);
    uv_cond_destroy(&b->done);
    uv_mutex_destroy(&b->mutex);
    free(b);
}

static void on_build_done(struct job *job)
{
    struct runtime_build *b = CONTAINER_OF(job, struct runtime_build, job);

    if (!b->has_ended) /* it never ran */
        report_end(b, job->err);
    uv_close((uv_handle_t *)&b->wake, free_build);
}

struct runtime_build *runtime_build_start(struct runtime *rt, const struct build_options *options,
                                          int archive_fd, const struct build_callbacks *callbacks)
{
    struct runtime_build *b = job_new(rt, sizeof(*b), run_build, on_build_done);
    size_t count = 0;

    b->builder = (struct builder){ .rt = rt, .archive_fd = archive_fd, .ask = ask, .tell = tell };
    b->callbacks = *callbacks;
    b->open.abort = abort_build;
    list_init(&b->messages);
    CHECK(uv_mutex_init(&b->mutex) == 0 && uv_cond_init(&b->done) == 0 &&
          uv_async_init(rt->loop, &b->wake, on_wake) == 0);
    LIST_EACH (link, &rt->open_calls)
        count += CONTAINER_OF(link, struct open_call, link)->abort == abort_build;
    list_push_back(&rt->open_calls, &b->open.link);
    if (count >= BUILD_COUNT_MAX)
        b->job.err =
            errmsg_set(&b->job.errmsg, ERR_FULL,
                       "%d builds are in progress on this host; try again later", BUILD_COUNT_MAX);
    else if ((b->job.err = fields_validate(&build_options_type, options, &b->job.errmsg)) == 0)
        b->job.err = fields_copy(&build_options_type, options, &b->builder.options);
    job_start(&b->job, POOL_SLOW);
    return b;
}

/* --- The cache */

struct cache_job {
    struct job job;
    struct build_prune prune;
    bool prunes;
    struct build_record_list records;
    runtime_build_records done;
    void *owner;
};

static int run_cache_job(struct job *job)
{
    struct cache_job *j = CONTAINER_OF(job, struct cache_job, job);
    int rc = build_cache_prune(&job->rt->build_cache, j->prunes ? &j->prune : NULL,
                               &job->rt->closing, &j->records);

    return rc < 0 ? errmsg_system(&job->errmsg, rc, "the build cache") : 0;
}

static void report_records(struct job *job)
{
    struct cache_job *j = CONTAINER_OF(job, struct cache_job, job);

    j->done(j->owner, job->err, job_message(job), &j->records);
    for (size_t i = 0; i < j->records.count; i++)
        fields_deinit(&build_record_type, &j->records.items[i]);
    free(j->records.items);
    free(j);
}

void runtime_build_cache(struct runtime *rt, const struct build_prune *prune,
                         runtime_build_records done, void *owner)
{
    struct cache_job *j = job_new(rt, sizeof(*j), run_cache_job, report_records);

    j->prunes = prune != NULL;
    if (j->prunes)
        j->prune = *prune;
    j->done = done;
    j->owner = owner;
    job_start(&j->job, POOL_SLOW);
}
