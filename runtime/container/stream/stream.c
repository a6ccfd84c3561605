/* exec and attach. An exec is prepared and spawned on a thread, then lives on the loop:
 *
 *     STARTING --spawned--> OPEN --process ended and output read--> CLOSING --> on_end, freed
 *
 * Its process is the OCI runtime's `exec`, which waits for the command and exits with its status.
 * With a tty the runtime sends the master side of the terminal through a console socket. An attach
 * is a connection to conmon's socket, whose packets begin with the number of the stream.
 *
 * This file has the start and the output; input.c has the input, end.c the end, and backlog.c the
 * output that waits for the reader of an attach. */
#include "runtime/container/stream/stream.h"

#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/sys/process.h"
#include "runtime/container/container.h"

#define DRAIN_MS 500 /* for output of what the command left running */
#define POLL_MS  5   /* interval between checks of whether a command has started */

/* The OCI runtime can need longer than such a time limit, so it counts from the command's start. That
 * start is awaited for this long at most. */
#define SHORT_LIMIT_MS 1000

static void add_handle(struct runtime_stream *s)
{
    s->open_handles++;
    s->rt->open_handles++;
}

static void keep_words(struct runtime_stream *s, struct slice bytes)
{
    size_t len = strlen(s->words), more = MIN(bytes.len, sizeof(s->words) - 1 - len);

    memcpy(s->words + len, bytes.ptr, more);
    s->words[len + more] = '\0';
}

/* Clients know runc's phrase for a missing program, not crun's. */
static struct slice reword(const struct runtime_stream *s, struct slice bytes, struct errmsg *room)
{
    const char *program = str_or_empty(s->argv.items[0]);

    (void)snprintf(room->text, sizeof(room->text), "executable file `%.300s` not found", program);
    if (memmem(bytes.ptr, bytes.len, room->text, strlen(room->text)) == NULL)
        return bytes;
    (void)snprintf(room->text, sizeof(room->text),
                   "exec: \"%.300s\": executable file not found in $PATH\n", program);
    return slice_of_str(room->text);
}

static void deliver(struct runtime_stream *s, int index, struct slice bytes)
{
    enum stream_source source = index == 2 ? STREAM_STDERR : STREAM_STDOUT;
    struct errmsg room;

    if (s->kind == KIND_ATTACH) {
        stream_backlog_put(s, bytes);
        return;
    }
    if (index == 2) {
        bool is_first = s->words[0] == '\0';

        keep_words(s, bytes);
        if (is_first)
            bytes = reword(s, bytes, &room);
    } else if (s->tty && s->rt->oci.is_crun) { /* it reports on the command's terminal */
        keep_words(s, bytes);
    }
    if (bytes.len > 0 && s->callbacks.on_output != NULL)
        s->callbacks.on_output(s->callbacks.owner, source, bytes);
}

static bool wants_output(const struct runtime_stream *s)
{
    return !s->held || stream_backlog_has_room(s);
}

/* What is there already, or as much of it as is wanted. */
static void drain_pipe(struct runtime_stream *s, int index)
{
    uv_os_fd_t fd;
    ssize_t n;

    if (!s->pipe_open[index] || uv_fileno((uv_handle_t *)&s->pipes[index], &fd) < 0)
        return;
    /* The callback may hold or close the stream. */
    while (wants_output(s) && s->pipe_open[index] &&
           (n = read(fd, s->buffer, sizeof(s->buffer))) > 0)
        deliver(s, index, slice_of(s->buffer, (size_t)n));
}

/* A loop that was busy may see the timer before the input. */
static void drain_now(struct runtime_stream *s)
{
    for (int i = 1; i < 3; i++)
        drain_pipe(s, i);
}

static int start_timer(struct runtime_stream *s, uint64_t ms);

/* The OCI runtime writes the pid once it has prepared everything and found the program. */
static bool has_command_begun(const struct runtime_stream *s)
{
    uint64_t pid;

    return file_read_number(s->pid_path.text, &pid) == 0;
}

static void look_for_command(struct runtime_stream *s)
{
    bool has_begun = has_command_begun(s);

    s->awaits_command =
        !has_begun && !s->exited && (s->timeout_ms == 0 || ++s->looks < SHORT_LIMIT_MS / POLL_MS);
    (void)uv_timer_stop(&s->timer); /* cannot fail, nor can starting it again */
    if (s->awaits_command)
        (void)start_timer(s, POLL_MS);
    else if (s->timeout_ms > 0 && !s->exited)
        (void)start_timer(s, s->timeout_ms);
    if (has_begun && s->callbacks.on_started != NULL)
        s->callbacks.on_started(s->callbacks.owner);
}

static void on_timer(uv_timer_t *timer)
{
    struct runtime_stream *s = timer->data;

    if (s->kind == KIND_ATTACH) {
        stream_backlog_cut(s);
        return;
    }
    if (s->awaits_command) {
        look_for_command(s);
        return;
    }
    if (!s->exited && s->timeout_ms > 0) {
        s->err = errmsg_set(&s->errmsg, ERR_TIMEOUT, "exec in container %s timed out after %llu ms",
                            s->id, (unsigned long long)s->timeout_ms);
        runtime_stream_close(s);
        return;
    }
    drain_now(s);
    if (s->held && !s->close_wanted)
        return;       /* runtime_stream_resume() restarts the wait */
    stream_finish(s); /* something the command started still holds its output open */
}

static int start_timer(struct runtime_stream *s, uint64_t ms)
{
    if (!s->timer_open) {
        int rc = uv_timer_init(s->rt->loop, &s->timer);

        if (rc < 0)
            return rc;
        s->timer.data = s;
        s->timer_open = true;
        add_handle(s);
    }
    return uv_timer_start(&s->timer, on_timer, ms, 0);
}

void stream_finish_if_done(struct runtime_stream *s)
{
    if (s->killing || !s->exited) /* a kill's thread uses the descriptors, and comes back here */
        return;
    if (!s->has_more[1] && !s->has_more[2] && s->backlog.len == 0)
        stream_finish(s);
    else if (s->kind == KIND_EXEC && start_timer(s, DRAIN_MS) < 0)
        stream_finish(s);
}

static void on_process(uv_poll_t *poll, UNUSED int status, UNUSED int events)
{
    struct runtime_stream *s = poll->data;
    int how = 0;

    if (s->kind == KIND_EXEC && waitpid(s->pid, &how, WNOHANG) != s->pid)
        return;
    (void)uv_poll_stop(&s->process); /* cannot fail */
    s->exited = true;
    stream_pace(s);
    s->exit_code = WIFEXITED(how) ? WEXITSTATUS(how) : 128 + WTERMSIG(how);
    if (s->awaits_command)
        look_for_command(s);
    stream_finish_if_done(s);
}

/* --- Output */

static void on_alloc(uv_handle_t *handle, UNUSED size_t suggested, uv_buf_t *out)
{
    struct runtime_stream *s = handle->data;

    *out = uv_buf_init((char *)s->buffer, sizeof(s->buffer));
}

static void on_read(uv_stream_t *stream, ssize_t n, UNUSED const uv_buf_t *buf)
{
    struct runtime_stream *s = stream->data;
    int index = (int)((uv_pipe_t *)stream - s->pipes);

    if (n > 0) {
        deliver(s, index, slice_of(s->buffer, (size_t)n));
        return;
    }
    if (n == 0)
        return;
    (void)uv_read_stop(stream);                      /* end of file; on a terminal EIO */
    s->exited = s->exited || s->kind == KIND_ATTACH; /* conmon sends no more */
    /* libuv takes a packet, or a part of a terminal's output, for a partial read, and then a
     * hang-up for the end of the data. */
    drain_pipe(s, index);
    if (!wants_output(s) || s->state != STREAM_OPEN)
        return; /* resuming reads the rest, and the end again */
    s->has_more[index] = false;
    stream_pace(s);
    stream_finish_if_done(s);
}

void stream_pace(struct runtime_stream *s)
{
    const uint64_t now = uv_now(s->rt->loop), due = s->held_since_ms + s->patience_ms;

    if (s->state != STREAM_OPEN)
        return;
    for (int i = 1; i < 3; i++) { /* these calls fail only if nothing changes */
        if (s->has_more[i] && wants_output(s))
            (void)uv_read_start((uv_stream_t *)&s->pipes[i], on_alloc, on_read);
        else if (s->pipe_open[i])
            (void)uv_read_stop((uv_stream_t *)&s->pipes[i]);
    }
    if (s->patience_ms > 0 && !wants_output(s))
        (void)start_timer(s, due - MIN(due, now)); /* cannot fail, nor can stopping it */
    else if (s->patience_ms > 0 && s->timer_open)
        (void)uv_timer_stop(&s->timer);
}

static int open_pipe(struct runtime_stream *s, int index, bool read)
{
    int rc = uv_pipe_init(s->rt->loop, &s->pipes[index], 0);

    if (rc < 0)
        return rc;
    s->pipes[index].data = s;
    s->pipe_open[index] = true;
    add_handle(s);
    rc = uv_pipe_open(&s->pipes[index], s->fds[index]);
    if (rc < 0)
        return rc;
    s->fds[index] = -1; /* the pipe's now */
    if (!read)
        return 0;
    rc = uv_read_start((uv_stream_t *)&s->pipes[index], on_alloc, on_read);
    s->has_more[index] = rc == 0;
    return rc;
}

static int open_process(struct runtime_stream *s)
{
    int rc = uv_poll_init(s->rt->loop, &s->process, s->pidfd);

    if (rc < 0)
        return rc;
    s->process.data = s;
    s->process_open = true;
    add_handle(s);
    return uv_poll_start(&s->process, UV_READABLE, on_process);
}

/* conmon reports the exit only after the last output, so an attach watches the program itself. */
static int watch_container(struct runtime_stream *s)
{
    const struct container *c = runtime_find_id(s->rt, s->id);

    s->pidfd = c == NULL ? -1 : process_open((pid_t)c->state.pid, c->state.pid_ticks);
    s->exited = s->pidfd < 0;
    if (s->exited)
        return 0;
    if (container_is_stopping(c))
        attach_before_stop(c);
    return open_process(s);
}

/* --- On the loop again */

static int go_on(struct runtime_stream *s)
{
    int rc = 0;

    for (int i = 0; i < 3 && rc == 0; i++) {
        if (s->fds[i] >= 0)
            rc = open_pipe(s, i, i > 0);
    }
    if (rc == 0)
        rc = s->kind == KIND_EXEC ? open_process(s) : watch_container(s);
    s->awaits_command =
        s->kind == KIND_EXEC &&
        (s->callbacks.on_started != NULL || (s->timeout_ms > 0 && s->timeout_ms < SHORT_LIMIT_MS));
    if (rc == 0 && (s->awaits_command || s->timeout_ms > 0))
        rc = start_timer(s, s->awaits_command ? POLL_MS : s->timeout_ms);
    return rc < 0 ? errmsg_system(&s->errmsg, rc, "exec in container %s", s->id) : 0;
}

void stream_opened(struct runtime_stream *s)
{
    s->container = NULL;
    if (s->err == 0) {
        s->state = STREAM_OPEN;
        s->err = go_on(s);
        if (s->err < 0 && s->kind == KIND_EXEC)
            stream_kill_child(s);
    }
    if (s->err < 0)
        stream_finish(s);
    else if (s->close_wanted)
        runtime_stream_close(s);
    else
        stream_pace(s);
    if (s->state == STREAM_OPEN && s->input_shut)
        stream_shut_input(s);
}

static void on_opened(struct work *w)
{
    struct runtime_stream *s = CONTAINER_OF(w, struct runtime_stream, work);

    container_unref(s->container);
    stream_opened(s);
}

static void run_refused(struct later *l)
{
    stream_finish(CONTAINER_OF(l, struct runtime_stream, later));
}

/* Ends the stream when the loop runs. */
void stream_refuse(struct runtime_stream *s, int err)
{
    s->err = err;
    s->later.run = run_refused;
    runtime_later(s->rt, &s->later);
}

struct runtime_stream *stream_new(struct runtime *rt, const char *id, enum stream_kind kind,
                                  const struct stream_callbacks *callbacks)
{
    struct runtime_stream *s = calloc(1, sizeof(*s));

    CHECK(s != NULL); /* the promise of on_end needs it */
    s->rt = rt;
    s->kind = kind;
    s->callbacks = *callbacks;
    s->pidfd = -1;
    for (int i = 0; i < 3; i++)
        s->fds[i] = -1;
    (void)snprintf(s->id, sizeof(s->id), "%s", id);
    buf_init(&s->backlog, 2 * ATTACH_BACKLOG_BYTES);
    list_init(&s->link);
    list_init(&s->waiting);
    list_push_back(&rt->streams, &s->link);
    if (kind == KIND_EXEC)
        rt->exec_count++;
    return s;
}

static int copy_exec(struct runtime_stream *s, const struct exec_spec *spec)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && spec->argv[i] != NULL; i++)
        rc = str_list_append(&s->argv, spec->argv[i]);
    for (size_t i = 0; rc == 0 && spec->env != NULL && spec->env[i] != NULL; i++)
        rc = str_list_append(&s->env, spec->env[i]);
    if (rc == 0)
        rc = str_set(&s->dir, spec->dir);
    if (rc == 0)
        rc = str_set(&s->user, spec->user);
    s->tty = spec->tty;
    s->privileged = spec->privileged;
    s->open_stdin = spec->open_stdin;
    s->rows = spec->rows;
    s->columns = spec->columns;
    return rc;
}

static int check_running(struct runtime_stream *s, struct container *c)
{
    if (atomic_load(&s->rt->closing))
        return errmsg_set(&s->errmsg, ERR_CLOSED, "the runtime is closing");
    if (c == NULL)
        return errmsg_set(&s->errmsg, ERR_NOT_FOUND, "No such container: %s", s->id);
    if (c->info.state != CONTAINER_RUNNING || c->collecting || c->info.is_removing)
        return errmsg_set(&s->errmsg, ERR_CONFLICT, "container %s is %s", s->id,
                          c->info.state == CONTAINER_PAUSED ? "paused" : "not running");
    if (container_is_fenced(c))
        return errmsg_set(&s->errmsg, ERR_CONFLICT,
                          "container %s is frozen until this node reaches the managers again, "
                          "because another task may have taken over its data",
                          s->id);
    return 0;
}

void stream_begin(struct runtime_stream *s, struct container *c, int rc)
{
    if (rc == 0)
        rc = check_running(s, c);
    if (rc < 0) {
        stream_refuse(s, rc);
        return;
    }
    s->container = c;
    container_ref(c);
    s->holds_pool = true;
    work_hold(s->rt->pools);
    s->work.run = stream_open_run;
    s->work.done = on_opened;
    work_submit(s->rt->pools, POOL_QUICK, &s->work);
}

struct runtime_stream *stream_exec(struct container *c, const struct exec_spec *spec,
                                   uint64_t timeout_ms, const struct stream_callbacks *callbacks)
{
    struct runtime_stream *s = stream_new(c->rt, c->record.spec.id, KIND_EXEC, callbacks);
    int rc = copy_exec(s, spec);

    s->timeout_ms = timeout_ms;
    if (rc < 0)
        errmsg_system(&s->errmsg, rc, "exec");
    stream_begin(s, c, rc);
    return s;
}

struct runtime_stream *runtime_exec(struct runtime *rt, const char *id,
                                    const struct exec_spec *spec,
                                    const struct stream_callbacks *callbacks)
{
    struct runtime_stream *s = stream_new(rt, id, KIND_EXEC, callbacks);
    struct container *c = runtime_find_id(rt, id);
    int rc = copy_exec(s, spec);

    if (rc < 0)
        errmsg_system(&s->errmsg, rc, "exec");
    else if (s->argv.count == 0)
        rc = errmsg_set(&s->errmsg, ERR_INVALID, "exec in container %s: no command", id);
    else if (rt->exec_count > EXEC_COUNT_MAX)
        rc = errmsg_set(
            &s->errmsg, ERR_FULL,
            "exec in container %s: this node runs %d commands already; wait until one has finished",
            id, EXEC_COUNT_MAX);
    if (rc == 0 && c != NULL && !atomic_load(&rt->closing) && container_is_paused_briefly(c))
        list_push_back(&c->execs, &s->waiting);
    else
        stream_begin(s, c, rc);
    return s;
}

void stream_begin_waiting(struct container *c)
{
    struct list *link;

    while ((link = list_pop_front(&c->execs)) != NULL)
        stream_begin(CONTAINER_OF(link, struct runtime_stream, waiting), c, 0);
}

void runtime_stream_resize(struct runtime_stream *s, uint16_t rows, uint16_t columns)
{
    uv_os_fd_t fd;

    s->rows = rows;
    s->columns = columns;
    if (s->kind == KIND_EXEC && s->tty && s->pipe_open[1] &&
        uv_fileno((uv_handle_t *)&s->pipes[1], &fd) == 0)
        stream_set_size(fd, rows, columns);
}

void runtime_stream_hold(struct runtime_stream *s)
{
    if (!s->held)
        s->held_since_ms = uv_now(s->rt->loop);
    s->held = true;
    stream_pace(s);
}

void runtime_stream_resume(struct runtime_stream *s)
{
    if (!s->held)
        return;
    s->held = false;
    stream_backlog_pass_on(s);
    stream_pace(s);
    if (s->state == STREAM_OPEN)
        stream_finish_if_done(s);
}
