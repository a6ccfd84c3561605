/* node/worker/peer/task_exec.c - Runs a command in a task of any node; this is the client's end of the
 * stream. Frames from the node are passed on as they arrive; while the client is slow they stay
 * here and the window stays closed. on_end is called after everything before it was passed on. */
#include "node/worker/peer/task_exec.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/slice.h"
#include "node/worker/peer/exec_wire.h"
#include "node/worker/peer/task_stream.h"

#define EXIT_CODE_LOST 255

struct task_exec {
    struct stream_callbacks callbacks;
    struct id node;
    struct peer_stream stream;
    bool detach, held, closed, has_result;
    int err, exit_code;
    char message[512];
};

/* --- The end */

static bool is_refusal(int reason)
{
    return reason == ERR_FULL || reason == ERR_FORBIDDEN || reason == ERR_MALFORMED ||
           reason == ERR_UNSUPPORTED;
}

static void explain_loss(struct task_exec *t, int reason)
{
    const struct id node = t->node; /* a copy, or gcc fears that it overlaps the message */

    t->err = reason < 0 ? reason : ERR_MALFORMED;
    t->exit_code = EXIT_CODE_LOST;
    if (reason == ERR_FULL)
        (void)snprintf(t->message, sizeof(t->message),
                       "node %s is at its limit of %d remote commands; stop one or retry later",
                       node.text, TASK_EXEC_SERVED_MAX);
    else if (t->err == -ENOMEM)
        (void)snprintf(
            t->message, sizeof(t->message),
            "out of memory relaying input or output, here or on node %s; the command was killed",
            node.text);
    else if (is_refusal(t->err))
        (void)snprintf(t->message, sizeof(t->message), "node %s refused the command: %s", node.text,
                       err_text(t->err));
    else
        (void)snprintf(t->message, sizeof(t->message),
                       "lost connection to node %s (%s); the command %s", node.text,
                       err_text(t->err), t->detach ? "may be running" : "was killed");
}

static void on_end(struct peer_stream *s, int outcome)
{
    struct task_exec *t = CONTAINER_OF(s, struct task_exec, stream);

    if (!t->has_result && !t->closed)
        explain_loss(t, outcome);
    t->callbacks.on_end(t->callbacks.owner, t->err, t->message, t->exit_code);
    free(t);
}

static int take_result(struct task_exec *t, struct slice bytes)
{
    struct exec_result r;
    int rc = t->has_result ? ERR_MALFORMED : fields_decode(&exec_result_type, bytes, &r, NULL);

    if (rc < 0)
        return rc;
    t->has_result = true;
    t->err = (int)r.err;
    t->exit_code = (int)r.exit_code;
    (void)snprintf(t->message, sizeof(t->message), "%s", str_or_empty(r.message));
    fields_deinit(&exec_result_type, &r);
    return 0;
}

/* --- Frames from the node */

/*   ERR_MALFORMED (malformed bytes), -ENOMEM */
static int take_frame(struct task_exec *t, const struct exec_frame *f)
{
    switch (f->kind) {
    case EXEC_OUTPUT:
        t->callbacks.on_output(t->callbacks.owner, STREAM_STDOUT, f->bytes);
        return 0;
    case EXEC_ERRORS:
        t->callbacks.on_output(t->callbacks.owner, STREAM_STDERR, f->bytes);
        return 0;
    case EXEC_STARTED:
        if (t->callbacks.on_started == NULL)
            break;
        t->callbacks.on_started(t->callbacks.owner);
        return 0;
    case EXEC_RESULT:
        return take_result(t, f->bytes);
    case EXEC_INPUT:
    case EXEC_INPUT_END:
    case EXEC_WINDOW:
        break;
    }
    return ERR_MALFORMED;
}

static int take(struct peer_stream *s, struct slice bytes)
{
    struct task_exec *t = CONTAINER_OF(s, struct task_exec, stream);
    struct exec_frame f;
    int len = t->held ? ERR_FULL : exec_frame_take(bytes, &f);
    int rc = len > 0 ? take_frame(t, &f) : 0;

    return rc < 0 ? rc : len;
}

/* --- The request */

static const struct peer_stream_ops ops = { .take = take, .on_end = on_end };

static int open_exec(struct task_exec *t, struct links *links, const struct task_command *exec)
{
    struct exec_request r = { .task_id = exec->task,
                              .tty = exec->spec.tty,
                              .open_stdin = exec->spec.open_stdin,
                              .detach = exec->detach,
                              .reports_start = t->callbacks.on_started != NULL };
    int rc = 0;

    for (size_t i = 0; rc == 0 && exec->spec.argv[i] != NULL; i++)
        rc = str_list_append(&r.argv, exec->spec.argv[i]);
    for (size_t i = 0; rc == 0 && exec->spec.env != NULL && exec->spec.env[i] != NULL; i++)
        rc = str_list_append(&r.env, exec->spec.env[i]);
    if (rc == 0)
        rc = str_set(&r.dir, exec->spec.dir);
    if (rc == 0)
        rc = str_set(&r.user, exec->spec.user);
    if (rc == 0)
        rc = peer_open(links, &exec->node, PEER_EXEC, &r, &ops, &t->stream);
    fields_deinit(&exec_request_type, &r);
    return rc;
}

static int open_stream(struct task_exec *t, struct links *links, const struct task_command *exec)
{
    if (exec->kind == COMMAND_ONE_OFF)
        return peer_open(links, &exec->node, PEER_ONE_OFF,
                         &(struct one_off_request){ .job_id = exec->task }, &ops, &t->stream);
    if (exec->kind == COMMAND_CONNECT)
        return peer_open(links, &exec->node, PEER_CONNECT,
                         &(struct connect_request){ .task_id = exec->task, .port = exec->port },
                         &ops, &t->stream);
    return open_exec(t, links, exec);
}

int task_exec_open(struct links *links, const struct task_command *exec,
                   const struct stream_callbacks *callbacks, struct task_exec **out)
{
    struct task_exec *t = calloc(1, sizeof(*t));
    int rc;

    if (t == NULL)
        return -ENOMEM;
    t->callbacks = *callbacks;
    t->node = exec->node;
    t->detach = exec->detach;
    rc = open_stream(t, links, exec);
    if (rc < 0)
        free(t);
    else
        *out = t;
    return rc;
}

static int send_input(void *process, struct slice bytes)
{
    struct task_exec *t = process;

    if (t->stream.out.is_finished || t->has_result)
        return ERR_CLOSED;
    if (t->stream.out.is_held)
        return ERR_FULL;
    return task_stream_send(&t->stream, EXEC_INPUT, bytes) ? 0 : ERR_CLOSED;
}

static void shut_input(void *process)
{
    struct task_exec *t = process;

    (void)task_stream_send(&t->stream, EXEC_INPUT_END, slice_of("", 0));
}

static void resize(void *process, uint16_t rows, uint16_t columns)
{
    struct task_exec *t = process;

    (void)task_stream_send_message(&t->stream, EXEC_WINDOW, &exec_window_type,
                                   &(struct exec_window){ .rows = rows, .columns = columns });
}

static void hold(void *process, bool is_held)
{
    struct task_exec *t = process;

    t->held = is_held;
    if (!is_held)
        peer_stream_resume(&t->stream);
}

static void close_exec(void *process)
{
    struct task_exec *t = process;

    if (t->closed)
        return;
    t->closed = true;
    if (!t->has_result) {
        t->err = ERR_CLOSED;
        t->exit_code = EXIT_CODE_LOST;
    }
    peer_stream_abort(&t->stream, ERR_CLOSED);
}

const struct process_ops task_exec_ops = { .write = send_input,
                                           .shut_input = shut_input,
                                           .resize = resize,
                                           .hold = hold,

                                           .close = close_exec };
