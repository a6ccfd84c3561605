/* node/worker/peer/task_files.c - Reaches the files of a task on any node; this is the client's end of the
 * stream. The result is reported when the relay has closed, so the whole archive is in the
 * socket. */
#include "node/worker/peer/task_files.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/slice.h"
#include "node/worker/peer/files_relay.h"

struct client {
    struct files_relay relay;
    struct files_call call;
    struct id node;
    size_t notes_len;
    bool has_result;
    struct exec_result result;
};

static const char *text_of(const struct bytes *b, char out[FILES_PATH_LEN_MAX + 1])
{
    if (b->len > 0)
        memcpy(out, b->ptr, b->len);
    out[b->len] = '\0';
    return out;
}

static int take_note(struct client *c, struct slice bytes)
{
    char name[FILES_PATH_LEN_MAX + 1], link[FILES_PATH_LEN_MAX + 1];
    struct files_note n;
    int rc;

    c->notes_len += EXEC_FRAME_HEADER_LEN + bytes.len;
    if (c->notes_len > FILES_NOTES_BYTES_MAX)
        return ERR_TOO_LARGE;
    rc = fields_decode(&files_note_type, bytes, &n, NULL);
    if (rc < 0)
        return rc;
    if (c->call.on_change != NULL)
        c->call.on_change(c->call.owner, text_of(&n.name, name), (enum file_change)n.change);
    else if (c->call.on_found != NULL)
        c->call.on_found(c->call.owner,
                         &(struct path_info){ .name = text_of(&n.name, name),
                                              .link_target = text_of(&n.link_target, link),
                                              .size = n.size,
                                              .mode = n.mode,
                                              .modified = n.modified });
    else
        rc = ERR_MALFORMED;
    c->call.on_found = NULL;
    fields_deinit(&files_note_type, &n);
    return rc;
}

static int on_frame(struct files_relay *r, const struct exec_frame *f)
{
    struct client *c = CONTAINER_OF(r, struct client, relay);

    if (f->kind == FILES_NOTE_FRAME)
        return take_note(c, f->bytes);
    c->has_result =
        f->kind == EXEC_RESULT && fields_decode(&exec_result_type, f->bytes, &c->result, NULL) == 0;
    return c->has_result ? ERR_CLOSED : ERR_MALFORMED;
}

static int on_socket_end(struct files_relay *r)
{
    if (!r->is_sender)
        return -EPIPE; /* the archive is no longer wanted */
    (void)task_stream_send(&r->stream, EXEC_INPUT_END, slice_of("", 0));
    return 0;
}

static int explain(const struct client *c, int reason, struct errmsg *why)
{
    if (c->has_result)
        return errmsg_set(why, (int)c->result.err, "%s", str_or_empty(c->result.message));
    if (reason == ERR_UNSUPPORTED)
        return errmsg_set(
            why, ERR_UNSUPPORTED,
            "node %s does not serve files of tasks; upgrade it, or run the command there",
            c->node.text);
    if (reason == ERR_FULL)
        return errmsg_set(why, reason, "node %s is at its limit of %d remote commands; retry later",
                          c->node.text, TASK_EXEC_SERVED_MAX);
    return errmsg_system(why, reason, "the transfer with node %s was interrupted", c->node.text);
}

static void on_closed(struct files_relay *r, int reason)
{
    struct client *c = CONTAINER_OF(r, struct client, relay);
    struct errmsg why;
    int err = explain(c, reason, &why);

    c->call.done(c->call.owner, err, why.text);
    if (c->has_result)
        fields_deinit(&exec_result_type, &c->result);
    free(c);
}

static int open_stream(struct client *c, struct links *links, const struct id *container)
{
    struct files_request request = { .task_id = *container,
                                     .kind = c->call.kind,
                                     .flags = c->call.flags,
                                     .time = c->call.time,
                                     .later = c->call.later };
    int rc = str_set(&request.path, c->call.path != NULL ? c->call.path : "/");

    if (rc == 0)
        rc = peer_open(links, &c->node, PEER_FILES, &request, &files_relay_stream_ops,
                       &c->relay.stream);
    fields_deinit(&files_request_type, &request);
    return rc;
}

/* A call without an archive gets an unconnected socket, which accepts no bytes. */
static int open_relay(struct client *c)
{
    static const struct files_relay_ops ops = { .sent = EXEC_INPUT,
                                                .received = EXEC_OUTPUT,
                                                .on_frame = on_frame,
                                                .on_socket_end = on_socket_end,
                                                .on_closed = on_closed };
    struct files_relay *r = &c->relay;
    int rc;

    r->ops = &ops;
    r->is_sender = c->call.kind == FILES_WRITE;
    r->socket =
        c->call.socket >= 0 ? c->call.socket : socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (r->socket < 0)
        return err_errno();
    rc = uv_poll_init(c->call.loop, &r->poll, r->socket); /* makes it non-blocking */
    if (rc == 0)
        files_relay_start(r);
    else if (c->call.socket < 0)
        (void)close(r->socket); /* unused */
    return rc;
}

int task_files_call(struct links *links, const struct id *node, const struct id *container,
                    const struct files_call *call)
{
    struct client *c = calloc(1, sizeof(*c));
    int rc;

    if (c == NULL)
        return -ENOMEM;
    c->call = *call;
    c->node = *node;
    rc = open_stream(c, links, container);
    if (rc == 0) {
        rc = open_relay(c);
        if (rc < 0)
            link_stream_reset(c->relay.stream.link, rc); /* no callback may follow */
    }
    if (rc < 0)
        free(c);
    /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the stream owns it now */
    return rc;
}
