/* node/worker/peer/task_files_serve.c - Serves the files of a task of this node to a client on any node.
 * The runtime has one end of a socket pair and the relay the other, so a lost stream stops the
 * copy. The result follows the last byte of the archive. */
#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/file.h"
#include "base/sys/socket.h"
#include "base/utf8.h"
#include "node/worker/peer/files_relay.h"
#include "node/worker/peer/task_files.h"

struct serving {
    struct files_relay relay;
    bool is_done, is_closed; /* the runtime's call; the relay */
    int err;
    struct errmsg why;
};

/* --- From the runtime */

static void send_note(struct serving *s, struct files_note *n, const char *name, const char *link)
{
    if (bytes_set(&n->name, slice_of_str(name)) < 0 ||
        bytes_set(&n->link_target, slice_of_str(link)) < 0)
        peer_stream_abort(&s->relay.stream, -ENOMEM);
    else
        (void)task_stream_send_message(&s->relay.stream, FILES_NOTE_FRAME, &files_note_type, n);
    fields_deinit(&files_note_type, n);
}

static void on_found(void *owner, const struct path_info *info)
{
    struct files_note n = { .size = info->size, .mode = info->mode, .modified = info->modified };

    send_note(owner, &n, info->name, info->link_target);
}

static void on_change(void *owner, const char *path, enum file_change change)
{
    send_note(owner, &(struct files_note){ .change = change }, path, "");
}

static void send_result(struct serving *s)
{
    struct exec_result result = { .err = s->err };

    if (s->err < 0 && utf8_is_valid(slice_of_str(s->why.text))) /* it may quote a file's name */
        result.message = s->why.text;
    (void)task_stream_send_message(&s->relay.stream, EXEC_RESULT, &exec_result_type, &result);
}

static void on_done(void *owner, int err, const char *message)
{
    struct serving *s = owner;

    s->is_done = true;
    s->err = errmsg_set(&s->why, err, "%s", message);
    if (s->is_closed)
        free(s);
    else if (!s->relay.is_sender || s->relay.has_socket_ended)
        send_result(s);
}

/* --- From the relay */

static int on_frame(struct files_relay *r, const struct exec_frame *f)
{
    if (f->kind != EXEC_INPUT_END)
        return ERR_MALFORMED;
    return shutdown(r->socket, SHUT_WR) < 0 ? err_errno() : 0;
}

static int on_socket_end(struct files_relay *r)
{
    struct serving *s = CONTAINER_OF(r, struct serving, relay);

    if (r->is_sender && s->is_done)
        send_result(s);
    return 0;
}

static void on_closed(struct files_relay *r, UNUSED int reason)
{
    struct serving *s = CONTAINER_OF(r, struct serving, relay);

    s->is_closed = true;
    if (s->is_done)
        free(s);
}

/* --- The request */

/* Sets the runtime's socket, if the call has an archive. */
static int open_relay(struct files_relay *r, uv_loop_t *loop, struct files_call *call)
{
    static const struct files_relay_ops ops = { .sent = EXEC_OUTPUT,
                                                .received = EXEC_INPUT,
                                                .on_frame = on_frame,
                                                .on_socket_end = on_socket_end,
                                                .on_closed = on_closed };
    int far = socket_pair_polled(loop, &r->poll, &r->socket);

    if (far < 0)
        return far;
    r->ops = &ops;
    r->is_sender = call->kind != FILES_WRITE;
    files_relay_start(r);
    if (call->kind == FILES_STAT || call->kind == FILES_CHANGES || call->kind == FILES_COPY_POINT)
        (void)close(far); /* unused */
    else
        call->socket = far;
    return 0;
}

static int serve(struct peer_server *server, const struct files_request *request,
                 struct link_stream *stream)
{
    struct serving *s = calloc(1, sizeof(*s));
    struct files_call call = { .kind = (enum files_kind)request->kind,
                               .path = str_or(request->path, NULL),
                               .flags = request->flags,
                               .time = request->time,
                               .later = request->later,
                               .socket = -1,
                               .on_found = on_found,
                               .on_change = on_change,
                               .done = on_done,
                               .owner = s };
    int rc;

    if (s == NULL)
        return -ENOMEM;
    s->relay.open_count = &server->command_count;
    rc = open_relay(&s->relay, server->loop, &call);
    if (rc < 0) {
        free(s);
        return rc;
    }
    peer_stream_accept(&s->relay.stream, &files_relay_stream_ops, stream);
    if (call.kind < FILES_LIST_POINTS) {
        files_call_run(server->runtime, request->task_id.text, &call);
    } else if ((rc = server->read_points(server->copier, &request->task_id, &call)) < 0) {
        fd_close(call.socket);
        on_done(s, rc, "");
    }
    return 0;
}

int task_files_serve(const struct peer_call *call)
{
    const struct files_request *r = call->request;

    if (call->server->command_count >= TASK_EXEC_SERVED_MAX)
        return ERR_FULL;
    if (r->kind >= FILES_LIST_POINTS && call->server->read_points == NULL)
        return ERR_UNSUPPORTED;
    if (r->kind != FILES_STAT && r->kind < FILES_LIST_POINTS)
        log_info("exec", "task %s: manager %s %s %s", r->task_id.text, call->from->text,
                 r->kind == FILES_WRITE ? "writes to" : "reads", r->path);
    return serve(call->server, r, call->stream);
}
