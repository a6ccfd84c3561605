/* node/daemon/api/containers/attach.c - Serves POST /containers/ID/attach, also over a WebSocket, which
 * connects a client to a container's input and output.
 *
 * The upgraded connection (upgraded.h) carries the container's own input and output. A container that
 * is not running is attached to before its next start, so that no output is lost: clients attach,
 * then start. logs=1 sends earlier output first; stream=1 then follows new output.
 *
 * Nothing tells at which byte of the log a new connection to a running process begins. So with both:
 *
 *     it runs or is starting    all output comes from the log; the connection only takes input
 *     it does not               the log up to now, then the connection, which waits for the start
 *
 * A slow client slows a standalone container down, as the reader of a pipe does. A task does not belong
 * to its client, so a client that stops reading is cut off from it, and is told so. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "node/daemon/api/containers/target.h"
#include "node/daemon/api/containers/wait.h"
#include "node/daemon/api/http/upgraded.h"
#include "runtime/change.h"

struct attached {
    struct upgraded upgraded;
    char id[CONTAINER_ID_LEN_MAX + 1];
    bool out, err;     /* what is wanted of it */
    bool stream;       /* also what is yet to come */
    bool awaits_start; /* attached to a container that does not run yet */
    bool is_of_task;
    struct wait_client client;

    /* with logs=1; it ends when both of the first two have */
    struct runtime_logs *logs;
    struct runtime_stream *live;
    bool follows_log, is_held;
    int failure;
    struct errmsg errmsg;
};

static void on_idle(struct upgraded *s)
{
    free(CONTAINER_OF(s, struct attached, upgraded));
}

static void send_output(struct attached *a, enum stream_source source, struct slice bytes)
{
    if (source == STREAM_STDERR ? a->err : a->out)
        upgraded_on_output(&a->upgraded, source, bytes);
}

static void on_output(void *owner, enum stream_source source, struct slice bytes)
{
    struct attached *a = owner;

    a->awaits_start = false;
    send_output(a, source, bytes);
}

/* Returns whether the runtime has ended the stream because the client did not read. */
static bool note_if_cut(struct attached *a, int err, const char *message)
{
    a->upgraded.is_cut = err == ERR_FULL;
    if (a->upgraded.is_cut)
        waits_fail(a->upgraded.api, a->id, &a->client, message);
    return a->upgraded.is_cut;
}

static void on_end(void *owner, int err, const char *message, int exit_code)
{
    struct attached *a = owner;

    if (!note_if_cut(a, err, message) && a->awaits_start)
        err = 0; /* the answer to the start says why it failed */
    upgraded_on_end(&a->upgraded, err, message, exit_code);
}

static struct runtime_stream *open_stream(struct attached *a,
                                          const struct stream_callbacks *callbacks)
{
    struct runtime *rt = a->upgraded.api->cfg.runtime;
    struct runtime_stream *stream = a->awaits_start ? runtime_attach_start(rt, a->id, callbacks)
                                                    : runtime_attach(rt, a->id, callbacks);

    if (a->is_of_task)
        runtime_stream_yield(stream);
    return stream;
}

/* The call that upgraded_begin announces. */
static void attach(struct attached *a)
{
    const struct stream_callbacks callbacks = { .owner = a,
                                                .on_output = on_output,
                                                .on_end = on_end };

    upgraded_begun(&a->upgraded, &process_local_ops, open_stream(a, &callbacks));
}

/* --- With the past -------------------------------------------------------------------------- */

static int both_write(void *process, struct slice bytes)
{
    struct attached *a = process;

    return a->live == NULL ? ERR_CLOSED : runtime_stream_write(a->live, bytes);
}

static void both_shut_input(void *process)
{
    struct attached *a = process;

    if (a->live != NULL)
        runtime_stream_shut_input(a->live);
}

static void both_hold(void *process, bool is_held)
{
    struct attached *a = process;

    a->is_held = is_held;
    if (a->logs != NULL)
        upgraded_log_ops.hold(a->logs, is_held);
    else if (a->live != NULL)
        process_local_ops.hold(a->live, is_held);
}

static void both_close(void *process)
{
    struct attached *a = process;

    if (a->logs != NULL)
        runtime_logs_close(a->logs);
    if (a->live != NULL)
        runtime_stream_close(a->live);
}

static const struct process_ops both_ops = {
    .write = both_write, .shut_input = both_shut_input, .hold = both_hold, .close = both_close
};

static void end_part(struct attached *a, int err, const char *message)
{
    if (err < 0 && a->failure == 0)
        a->failure = errmsg_set(&a->errmsg, err, "%s", message);
    if (a->logs == NULL && a->live == NULL)
        upgraded_on_end(&a->upgraded, a->failure, a->errmsg.text, 0);
}

static void on_live_end(void *owner, int err, const char *message, UNUSED int exit_code)
{
    struct attached *a = owner;

    a->live = NULL;
    if (!note_if_cut(a, err, message) && (a->awaits_start || a->follows_log))
        err = 0;
    end_part(a, err, message);
}

static void on_record(void *owner, enum stream_source source, UNUSED wall_ns time,
                      struct slice text, UNUSED bool partial)
{
    send_output(owner, source, text);
}

static void on_logs_end(void *owner, int err, const char *message)
{
    struct attached *a = owner;

    a->logs = NULL;
    if (err < 0 || a->follows_log)
        both_close(a);
    else
        both_hold(a, a->is_held);
    end_part(a, err, message);
}

/* The call that upgraded_begin announces. */
static void attach_with_past(struct attached *a, const struct container_info *info)
{
    struct runtime *rt = a->upgraded.api->cfg.runtime;
    struct stream_callbacks callbacks = { .owner = a, .on_end = on_live_end };
    struct logs_options options = { .out = a->out, .err = a->err, .tail = LOGS_TAIL_ALL };

    a->follows_log = a->stream && (!a->awaits_start || runtime_container_is_starting(rt, a->id));
    options.follow = a->follows_log;
    if (a->follows_log && a->upgraded.input) {
        a->live = open_stream(a, &callbacks);
    } else if (a->stream && !a->follows_log) {
        wall_ns now = clock_wall_exact();

        options.until = MAX(now, info->finished);
        options.is_resuming = true; /* the next run may continue the last line */
        callbacks.on_output = on_output;
        a->live = open_stream(a, &callbacks);
        runtime_stream_hold(a->live);
    }
    a->logs = runtime_logs_open(rt, a->id, &options, on_record, on_logs_end, a);
    upgraded_begun(&a->upgraded, &both_ops, a);
}

/* --- The request ---------------------------------------------------------------------------- */

/* What came before the connection was there has been kept back. */
static void on_taken(struct upgraded *s)
{
    struct attached *a = CONTAINER_OF(s, struct attached, upgraded);

    if (s->process != NULL)
        s->ops->hold(s->process, /*is_held=*/false);
    else if (!s->ended && !a->stream) /* neither the past nor the future is wanted */
        s->ended = true;
}

static void begin(struct request *r, struct attached *a, const struct container_info *info)
{
    struct upgraded *s = &a->upgraded;

    if (a->stream || request_flag(r, "logs")) {
        upgraded_begin(s, r->api);
        a->awaits_start = info->state != CONTAINER_RUNNING;
        if (request_flag(r, "logs"))
            attach_with_past(a, info);
        else
            attach(a);
        if (s->process != NULL)
            s->ops->hold(s->process, /*is_held=*/true);
    }
    upgraded_take(r, s, on_taken);
}

/* NULL: answered. */
static const struct container_info *find_container(struct request *r)
{
    struct target at;

    if (!target_find(r, &at))
        return NULL;
    if (at.local == NULL)
        reply_status(r, MHD_HTTP_NOT_IMPLEMENTED,
                     "task %s runs on node %s: only containers of this node can be attached to; "
                     "exec and logs reach every task",
                     at.task->id.text, at.task->node_id.text);
    else if (at.local->state == CONTAINER_PAUSED)
        reply_status(r, MHD_HTTP_CONFLICT,
                     "container %s is paused, unpause the container before attach", r->args[0]);
    else
        return at.local;
    return NULL;
}

static void on_detach(struct upgraded *s)
{
    events_of_container(s->api, "detach", CONTAINER_OF(s, struct attached, upgraded)->id,
                        json_object());
}

static void serve(struct request *r, const struct container_info *info, bool is_websocket)
{
    bool wants_all = is_websocket && r->minor < 42; /* it had no parameters for them */
    struct attached *a = calloc(1, sizeof(*a));

    if (a == NULL) {
        reply_error(r, -ENOMEM, NULL);
        return;
    }
    if (detach_keys_parse(request_query(r, "detachKeys"), &a->upgraded.keys) < 0) {
        reply_status(
            r, MHD_HTTP_BAD_REQUEST,
            "Invalid detach keys (%.64s) provided: must be keys such as ctrl-p,ctrl-q or a",
            request_query(r, "detachKeys"));
        free(a);
        return;
    }
    (void)snprintf(a->id, sizeof(a->id), "%s", info->spec->id);
    a->is_of_task = str_map_get(&info->spec->labels, "com.docker.swarm.task.id") != NULL;
    a->client = wait_client_of(r);
    a->stream = request_flag(r, "stream");
    a->out = wants_all || request_flag(r, "stdout");
    a->err = wants_all || request_flag(r, "stderr");
    a->upgraded.tty = info->spec->tty;
    a->upgraded.input = (wants_all || request_flag(r, "stdin")) && a->stream;
    a->upgraded.is_websocket = is_websocket;
    a->upgraded.on_detach = on_detach;
    a->upgraded.on_idle = on_idle;
    events_container(r->api, "attach", info, NULL, NULL);
    begin(r, a, info);
}

void handle_container_attach(struct request *r)
{
    const struct container_info *info = find_container(r);

    if (info != NULL)
        serve(r, info, /*is_websocket=*/false);
}

void handle_container_attach_websocket(struct request *r)
{
    const struct container_info *info = find_container(r);

    if (info != NULL && upgraded_check_websocket(r))
        serve(r, info, /*is_websocket=*/true);
}
