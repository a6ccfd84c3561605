/* node/worker/peer/one_off_process.c - Carries the input, output and exit code of a one-off command. */
#include "node/worker/peer/one_off_process.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/errmsg.h"

struct one_off_process {
    struct one_off_process *next;
    struct peer_server *server;
    struct stream_callbacks callbacks;
    struct id job;
    char container[CONTAINER_ID_LEN_MAX + 1]; /* "": it is awaited */
    struct runtime_stream *stream;            /* NULL unless attached */
    uint16_t rows, columns;                   /* 0: not known */
    bool is_input_shut, is_held, is_closed;
    int failure;
    struct errmsg why;
};

static bool is_awaited(const struct one_off_process *p)
{
    return p->container[0] == '\0';
}

static void leave_list(const struct one_off_process *p)
{
    for (struct one_off_process **at = &p->server->one_offs; *at != NULL; at = &(*at)->next)
        if (*at == p) {
            *at = p->next;
            return;
        }
}

static void end(struct one_off_process *p, int exit_code)
{
    leave_list(p);
    p->callbacks.on_end(p->callbacks.owner, p->failure, p->why.text, exit_code);
    free(p);
}

static void on_exited(void *owner, int err, const char *message)
{
    struct one_off_process *p = owner;
    const struct container_info *info =
        err < 0 ? NULL : runtime_container_inspect(p->server->runtime, p->container);

    if (info == NULL && p->failure == 0)
        p->failure = errmsg_set(&p->why, ERR_NOT_FOUND, "the command's exit code is lost: %s",
                                str_or(message, "its container was removed"));
    end(p, info == NULL ? CONTAINER_EXIT_UNKNOWN : info->exit_code);
}

static void on_output(void *owner, enum stream_source source, struct slice bytes)
{
    const struct one_off_process *p = owner;

    p->callbacks.on_output(p->callbacks.owner, source, bytes);
}

static void on_output_end(void *owner, int err, const char *message, UNUSED int exit_code)
{
    struct one_off_process *p = owner;

    p->stream = NULL;
    if (err < 0)
        p->failure = errmsg_set(&p->why, err, "%s", message);
    if (p->is_closed)
        end(p, 0);
    else
        runtime_container_wait(p->server->runtime, p->container, on_exited, p);
}

/* A stop or a new size can only fail because the container has exited. */
static void on_done(UNUSED void *owner, UNUSED int err, UNUSED const char *message)
{
}

static void attach(struct one_off_process *p, const char *container)
{
    (void)snprintf(p->container, sizeof(p->container), "%s", container);
    p->stream = runtime_attach_start(
        p->server->runtime, container,
        &(struct stream_callbacks){ .owner = p, .on_output = on_output, .on_end = on_output_end });
    if (p->is_held)
        runtime_stream_hold(p->stream);
    if (p->is_input_shut)
        runtime_stream_shut_input(p->stream);
}

static void resize(void *process, uint16_t rows, uint16_t columns)
{
    struct one_off_process *p = process;

    p->rows = rows;
    p->columns = columns;
    if (p->stream != NULL && rows > 0)
        runtime_container_resize(p->server->runtime, p->container, rows, columns, on_done, NULL);
}

void one_off_processes_on_container(const struct peer_server *server,
                                    enum container_event_kind kind,
                                    const struct container_info *info)
{
    const char *job = str_map_get(&info->spec->labels, "com.docker.swarm.service.id");

    for (struct one_off_process *p = server->one_offs; job != NULL && p != NULL; p = p->next) {
        if (strcmp(p->job.text, job) != 0)
            continue;
        if (kind == CONTAINER_EVENT_CREATED && is_awaited(p))
            attach(p, info->spec->id);
        else if (kind == CONTAINER_EVENT_STARTED)
            resize(p, p->rows, p->columns);
    }
}

struct one_off_process *one_off_process_await(struct peer_server *server, const struct id *job,
                                              const struct stream_callbacks *callbacks)
{
    struct one_off_process *p = malloc(sizeof(*p));

    if (p == NULL)
        return NULL;
    *p = (struct one_off_process){
        .next = server->one_offs, .server = server, .callbacks = *callbacks, .job = *job
    };
    server->one_offs = p;
    return p;
}

static int write_input(void *process, struct slice bytes)
{
    struct one_off_process *p = process;

    if (p->stream == NULL)
        return is_awaited(p) ? ERR_FULL : ERR_CLOSED;
    return runtime_stream_write(p->stream, bytes);
}

static void shut_input(void *process)
{
    struct one_off_process *p = process;

    p->is_input_shut = true;
    if (p->stream != NULL)
        runtime_stream_shut_input(p->stream);
}

static void hold(void *process, bool is_held)
{
    struct one_off_process *p = process;

    p->is_held = is_held;
    if (p->stream != NULL)
        process_local_ops.hold(p->stream, is_held);
}

/* The managers would stop the container too, but this node may be cut off from them. */
static void close_process(void *process)
{
    struct one_off_process *p = process;

    p->is_closed = true;
    leave_list(p);
    if (is_awaited(p)) {
        end(p, 0);
        return;
    }
    runtime_container_stop(p->server->runtime, p->container, 0, UINT64_MAX, on_done, NULL);
    if (p->stream != NULL)
        runtime_stream_close(p->stream);
}

const struct process_ops one_off_process_ops = { .write = write_input,
                                                 .shut_input = shut_input,
                                                 .resize = resize,
                                                 .hold = hold,
                                                 .close = close_process };
