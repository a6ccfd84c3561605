/* node/daemon/api/containers/one_off.c - Creates, watches and removes the job of a one-off command. */
#include "node/daemon/api/containers/one_off.h"

#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "node/daemon/api/http/server.h"
#include "node/manager/orchestrator/one_off.h"
#include "node/manager/orchestrator/revisions.h"

#define WATCH_MS         200
#define UNPLACED_MAX_MS  10000 /* a task may have to wait a moment for a network or a volume */
#define EXIT_STOPPED     137   /* as that of a killed container */
#define EXIT_NOT_STARTED 125   /* as that of `docker run` */

struct one_off {
    struct api *api;
    struct service *job;
    struct stream_callbacks callbacks;
    void *process; /* on the job's node; NULL: it has ended */
    uv_timer_t timer;
    bool is_proposing, is_created;
    unsigned removals; /* attempts */
    uint64_t unplaced_ms;
    int failure, exit_code;
    struct errmsg why;
};

static const struct api_backend *backend_of(const struct one_off *o)
{
    return &o->api->cfg.backend;
}

/* NULL: it is not stored, or this node is no longer a manager. */
static const struct service *stored_job(const struct one_off *o)
{
    const struct store *store = backend_of(o)->store(backend_of(o)->ctx);

    return store == NULL ? NULL : store_service(store, &o->job->id);
}

/* `rc` is the result of filling `t`. */
static void propose(struct one_off *o, struct transaction *t, int rc, api_proposed done)
{
    o->is_proposing = true;
    if (rc < 0)
        done(o, rc, NULL);
    else
        backend_of(o)->propose(backend_of(o)->ctx, t, done, o);
    fields_deinit(&transaction_type, t);
}

/* --- The end */

static void on_timer_closed(uv_handle_t *handle)
{
    struct one_off *o = handle->data;

    o->callbacks.on_end(o->callbacks.owner, o->failure, o->why.text, o->exit_code);
    free(o);
}

static void on_changed(void *owner, int err, const struct errmsg *why);

/* The client gets its exit code only after this, so it never sees the job afterwards. If the removal keeps failing,
 * the lease ends the job. */
static void remove_job(struct one_off *o)
{
    const struct service *job = stored_job(o);
    struct transaction t = { 0 };

    if (o->is_proposing)
        return;
    if (job == NULL || o->removals++ == REQUEST_RETRIES_MAX)
        uv_close((uv_handle_t *)&o->timer, on_timer_closed);
    else
        propose(o, &t, transaction_remove(&t, OBJECT_SERVICE, service_object(job)), on_changed);
}

/* A renewal that has failed is repeated by the timer. */
static void on_changed(void *owner, int err, UNUSED const struct errmsg *why)
{
    struct one_off *o = owner;

    o->is_proposing = false;
    if (o->removals > 0 && err != ERR_STALE)
        o->removals = REQUEST_RETRIES_MAX;
    if (o->process == NULL)
        remove_job(o);
}

static void on_end(void *owner, int err, const char *message, int exit_code)
{
    struct one_off *o = owner;

    o->process = NULL;
    if (o->failure == 0) {
        o->failure = errmsg_set(&o->why, err, "%s", str_or_empty(message));
        o->exit_code = err < 0 && !o->is_created ? EXIT_NOT_STARTED : exit_code;
    }
    (void)uv_timer_stop(&o->timer); /* cannot fail */
    remove_job(o);
}

static void close_process(void *process)
{
    struct one_off *o = process;

    if (o->process != NULL)
        backend_of(o)->exec_ops->close(o->process);
}

static void give_up(struct one_off *o, int exit_code, const char *what, const char *cause)
{
    o->failure = errmsg_set(&o->why, ERR_UNAVAILABLE, "%s: %s", what, cause);
    o->exit_code = exit_code;
    close_process(o);
}

/* --- While it runs */

static void renew(struct one_off *o, const struct service *job)
{
    struct job_status status = *job->job_status;
    struct service renewed = *job; /* borrows */
    struct transaction t = { 0 };

    status.last_execution = clock_wall();
    renewed.job_status = &status;
    propose(o, &t, transaction_update(&t, OBJECT_SERVICE, service_object(&renewed)), on_changed);
}

/* The node reports all that happens to a container. This finds the tasks that will never have one. */
static const char *why_never_starts(struct one_off *o)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, backend_of(o)->store(backend_of(o)->ctx), &o->job->id, t) {
        if (task_state_is_terminal(t->status.state) && t->status.container == NULL)
            return str_or(t->status.err, "its task was stopped");
        if (id_is_none(&t->node_id) && !str_is_empty(t->status.err) &&
            (o->unplaced_ms += WATCH_MS) >= UNPLACED_MAX_MS)
            return t->status.err;
    }
    return NULL;
}

static void on_watch(uv_timer_t *timer)
{
    struct one_off *o = timer->data;
    const struct service *job = stored_job(o);
    const char *cause = job == NULL ? NULL : why_never_starts(o);

    if (job == NULL)
        give_up(o, EXIT_STOPPED, "the command was stopped",
                "the temporary job that ran it was removed. This happens when a user removes the "
                "job or the service, when the node is drained or loses its connection to the "
                "managers, or when a mounted volume is moved or replaced");
    else if (cause != NULL)
        give_up(o, EXIT_NOT_STARTED, "the command cannot be started", cause);
    else if (!o->is_proposing &&
             llabs(clock_wall() - job->job_status->last_execution) >= ONE_OFF_RENEWAL_NS)
        renew(o, job);
}

/* --- The start */

static void on_created(void *owner, int err, const struct errmsg *why)
{
    struct one_off *o = owner;

    o->is_proposing = false;
    if (o->process == NULL)
        remove_job(o);
    else if (err < 0)
        give_up(o, EXIT_NOT_STARTED, "the command's job cannot be created",
                str_or(why == NULL ? NULL : why->text, err_text(err)));
    else
        (void)uv_timer_start(&o->timer, on_watch, WATCH_MS, WATCH_MS); /* it is not closing */
}

static void on_node_ready(void *owner)
{
    struct one_off *o = owner;
    const struct revision_start first = { .cause = REVISION_CREATE, .at = clock_wall() };
    struct transaction t = { 0 };
    int rc;

    if (o->is_created)
        return;
    o->is_created = true;
    o->job->job_status->last_execution = first.at;
    rc = revision_begin(o->job, NULL, first);
    if (rc == 0)
        rc = transaction_create(&t, OBJECT_SERVICE, service_object(o->job));
    propose(o, &t, rc, on_created);
}

static void on_output(void *owner, enum stream_source source, struct slice bytes)
{
    const struct one_off *o = owner;

    o->callbacks.on_output(o->callbacks.owner, source, bytes);
}

int one_off_open(struct api *api, struct service *job, const struct id *node,
                 const struct stream_callbacks *callbacks, void **out)
{
    const struct api_backend *b = &api->cfg.backend;
    struct one_off *o = calloc(1, sizeof(*o));
    int rc;

    if (o == NULL)
        return -ENOMEM;
    rc = b->exec_open(
        b->ctx, &(struct task_command){ .kind = COMMAND_ONE_OFF, .task = job->id, .node = *node },
        &(struct stream_callbacks){
            .owner = o, .on_output = on_output, .on_end = on_end, .on_started = on_node_ready },
        &o->process);
    if (rc != 0) {
        free(o);
        return rc;
    }
    o->api = api;
    o->job = job;
    o->callbacks = *callbacks;
    (void)uv_timer_init(api->cfg.loop, &o->timer); /* always 0 */
    o->timer.data = o;
    *out = o;
    return 0;
}

static int write_input(void *process, struct slice bytes)
{
    struct one_off *o = process;

    return o->process == NULL ? ERR_CLOSED : backend_of(o)->exec_ops->write(o->process, bytes);
}

static void shut_input(void *process)
{
    struct one_off *o = process;

    if (o->process != NULL)
        backend_of(o)->exec_ops->shut_input(o->process);
}

static void resize(void *process, uint16_t rows, uint16_t columns)
{
    struct one_off *o = process;

    if (o->process != NULL && rows > 0 && columns > 0)
        backend_of(o)->exec_ops->resize(o->process, rows, columns);
}

static void hold(void *process, bool is_held)
{
    struct one_off *o = process;

    if (o->process != NULL)
        backend_of(o)->exec_ops->hold(o->process, is_held);
}

const struct process_ops one_off_ops = { .write = write_input,
                                         .shut_input = shut_input,
                                         .resize = resize,
                                         .hold = hold,
                                         .close = close_process };
