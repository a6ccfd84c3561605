/* node/worker/peer/task_exec_serve.c - Runs a command in a task of this node for a client on any node;
 * this is the serving end of the stream. A command whose client has disconnected is killed, unless
 * it is detached. */
#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/log.h"
#include "node/worker/peer/exec_wire.h"
#include "node/worker/peer/one_off_process.h"
#include "node/worker/peer/task_connection.h"
#include "node/worker/peer/task_exec.h"
#include "node/worker/peer/task_stream.h"

#define RETRY_MS 10 /* while the command does not read its input */

struct serving {
    struct peer_stream stream;
    struct peer_server *server;
    const struct process_ops *ops;
    void *process; /* NULL: stopped */
    uv_timer_t retry;
    bool detach;
    bool is_starting; /* the client waits for EXEC_STARTED, or for the reason why not */
};

static void on_retry_closed(uv_handle_t *handle)
{
    free(handle->data);
}

static void close_retry(struct serving *s)
{
    if (!uv_is_closing((uv_handle_t *)&s->retry))
        uv_close((uv_handle_t *)&s->retry, on_retry_closed);
}

static void on_stream_end(struct peer_stream *stream, UNUSED int outcome)
{
    struct serving *s = CONTAINER_OF(stream, struct serving, stream);

    s->server->command_count--;
    s->is_starting = false;
    if (s->process == NULL)
        close_retry(s);
    else if (s->detach)
        s->ops->hold(s->process, /*is_held=*/false); /* its output is dropped */
    else
        s->ops->close(s->process);
}

/* --- Input */

static void on_retry(uv_timer_t *timer)
{
    peer_stream_resume(&((struct serving *)timer->data)->stream);
}

static int give_input(struct serving *s, struct slice bytes)
{
    if (s->process == NULL || s->ops->write(s->process, bytes) != ERR_FULL)
        return 0; /* or its input is closed: the bytes are dropped */
    (void)uv_timer_start(&s->retry, on_retry, RETRY_MS, 0); /* not closing, callback set */
    return ERR_FULL;
}

static int take_frame(struct serving *s, const struct exec_frame *f)
{
    struct exec_window w;

    switch (f->kind) {
    case EXEC_INPUT:
        return give_input(s, f->bytes);
    case EXEC_INPUT_END:
        if (s->process != NULL)
            s->ops->shut_input(s->process);
        return 0;
    case EXEC_WINDOW:
        if (fields_decode(&exec_window_type, f->bytes, &w, NULL) < 0)
            return ERR_MALFORMED;
        if (s->process != NULL && s->ops->resize != NULL)
            s->ops->resize(s->process, (uint16_t)w.rows, (uint16_t)w.columns);
        return 0;
    case EXEC_OUTPUT:
    case EXEC_ERRORS:
    case EXEC_STARTED:
    case EXEC_RESULT:
        break;
    }
    return ERR_MALFORMED;
}

static int take(struct peer_stream *stream, struct slice bytes)
{
    struct exec_frame f;
    int len = exec_frame_take(bytes, &f);
    int rc = len > 0 ? take_frame(CONTAINER_OF(stream, struct serving, stream), &f) : 0;

    return rc < 0 ? rc : len;
}

/* --- Output */

static void hold(struct peer_stream *stream, bool is_held)
{
    struct serving *s = CONTAINER_OF(stream, struct serving, stream);

    if (s->process != NULL)
        s->ops->hold(s->process, is_held);
}

static void on_output(void *owner, enum stream_source source, struct slice bytes)
{
    struct serving *s = owner;

    if (!s->detach || s->is_starting)
        (void)task_stream_send(&s->stream, source == STREAM_STDERR ? EXEC_ERRORS : EXEC_OUTPUT,
                               bytes);
}

static void on_started(void *owner)
{
    struct serving *s = owner;

    if (!s->is_starting)
        return;
    s->is_starting = false;
    (void)task_stream_send(&s->stream, EXEC_STARTED, slice_of("", 0));
}

static void on_end(void *owner, int err, const char *message, int exit_code)
{
    struct serving *s = owner;
    struct exec_result r = { .err = err < 0 ? err : 0, .exit_code = exit_code & 0xff };

    s->process = NULL;
    if (s->stream.is_over)
        close_retry(s);
    else if (err < 0 && str_set(&r.message, message) < 0)
        peer_stream_abort(&s->stream, -ENOMEM);
    else if (task_stream_send_message(&s->stream, EXEC_RESULT, &exec_result_type, &r))
        peer_stream_finish(&s->stream, 0);
    fields_deinit(&exec_result_type, &r);
}

/* --- The request */

static int run(struct serving *s, const struct exec_request *r)
{
    const struct stream_callbacks callbacks = { .owner = s,
                                                .on_output = on_output,
                                                .on_end = on_end,
                                                .on_started =
                                                    r->reports_start ? on_started : NULL };
    const char **argv = calloc(r->argv.count + 1, sizeof(*argv));
    const char **env = calloc(r->env.count + 1, sizeof(*env));
    int rc = argv == NULL || env == NULL ? -ENOMEM : 0;

    for (size_t i = 0; rc == 0 && i < r->argv.count; i++)
        argv[i] = r->argv.items[i];
    for (size_t i = 0; rc == 0 && i < r->env.count; i++)
        env[i] = r->env.items[i];
    if (rc == 0)
        s->process = runtime_exec(s->server->runtime, r->task_id.text,
                                  &(struct exec_spec){ .argv = argv,
                                                       .env = env,
                                                       .dir = r->dir,
                                                       .user = r->user,
                                                       .tty = r->tty,
                                                       .open_stdin = r->open_stdin },
                                  &callbacks);
    free(argv);
    free(env);
    return rc;
}

static int accept_request(const struct peer_call *call, const struct process_ops *process_ops,
                          struct serving **out)
{
    static const struct peer_stream_ops ops = { .take = take,
                                                .hold = hold,
                                                .on_end = on_stream_end };
    struct serving *s;

    if (call->server->command_count >= TASK_EXEC_SERVED_MAX)
        return ERR_FULL;
    s = calloc(1, sizeof(*s));
    if (s == NULL)
        return -ENOMEM;
    (void)uv_timer_init(call->server->loop, &s->retry); /* always 0 */
    s->retry.data = s;
    s->server = call->server;
    s->ops = process_ops;
    s->is_starting = true;
    s->server->command_count++;
    peer_stream_accept(&s->stream, &ops, call->stream);
    *out = s;
    return 0;
}

int task_exec_serve(const struct peer_call *call)
{
    const struct exec_request *r = call->request;
    struct serving *s;
    int rc = accept_request(call, &process_local_ops, &s);

    if (rc != 0)
        return rc;
    log_info("exec", "task %s: manager %s runs %s", r->task_id.text, call->from->text,
             r->argv.count > 0 ? r->argv.items[0] : "nothing");
    s->detach = r->detach;
    s->is_starting = r->reports_start;
    rc = run(s, r);
    if (rc < 0)
        peer_stream_abort(&s->stream, rc);
    return 0;
}

/* The manager creates the job only after EXEC_STARTED, so no output can be lost. */
int task_exec_serve_one_off(const struct peer_call *call)
{
    const struct one_off_request *r = call->request;
    struct serving *s;
    int rc = accept_request(call, &one_off_process_ops, &s);

    if (rc != 0)
        return rc;
    s->process = one_off_process_await(
        call->server, &r->job_id,
        &(struct stream_callbacks){ .owner = s, .on_output = on_output, .on_end = on_end });
    if (s->process == NULL)
        peer_stream_abort(&s->stream, -ENOMEM);
    else
        on_started(s);
    return 0;
}

int task_exec_serve_connect(const struct peer_call *call)
{
    const struct connect_request *r = call->request;
    struct task_connection *c;
    struct errmsg why = { "" };
    struct serving *s;
    int rc = accept_request(call, &task_connection_ops, &s);

    if (rc != 0)
        return rc;
    rc = task_connection_open(
        call->server, r,
        &(struct stream_callbacks){
            .owner = s, .on_output = on_output, .on_end = on_end, .on_started = on_started },
        &c, &why);
    if (rc != 0)
        on_end(s, rc, why.text, 0);
    else
        s->process = c;
    return 0;
}
