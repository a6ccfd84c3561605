/* node/worker/peer/requests.c - Holds the table of requests between nodes, and sends and serves them. */
#include "node/worker/peer/requests.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/shared/object/compose_view.h"
#include "node/shared/object/deletion.h"
#include "node/shared/object/maintenance_command.h"
#include "node/shared/object/notice.h"
#include "node/shared/report/timeline.h"
#include "node/worker/peer/compat.h"
#include "node/worker/peer/files_wire.h"
#include "node/worker/peer/grants.h"
#include "node/worker/peer/images/image_answer.h"
#include "node/worker/peer/images/images.h"
#include "node/worker/peer/node_volume.h"
#include "node/worker/peer/reports.h"
#include "node/worker/peer/service_images.h"
#include "node/worker/peer/task_exec.h"
#include "node/worker/peer/task_files.h"
#include "node/worker/peer/task_logs.h"

FIELDS_DEFINE(hand_over_request, HAND_OVER_REQUEST_FIELDS);
FIELDS_DEFINE(hand_over_answer, HAND_OVER_ANSWER_FIELDS);
FIELDS_DEFINE(keep_request, KEEP_REQUEST_FIELDS);
FIELDS_DEFINE(peer_text, PEER_TEXT_FIELDS);
FIELDS_DEFINE(volume_files, VOLUME_FILES_FIELDS);
FIELDS_DEFINE(volume_sync, VOLUME_SYNC_FIELDS);
FIELDS_DEFINE(task_api_request, TASK_API_REQUEST_FIELDS);
FIELDS_DEFINE(view_request, VIEW_REQUEST_FIELDS);
FIELDS_DEFINE(issued_tokens, ISSUED_TOKENS_FIELDS);

static int serve_copy(const struct peer_call *call)
{
    return call->server->copier == NULL ? ERR_UNAVAILABLE : call->server->serve_copy(call);
}

static int serve_command(const struct peer_call *call)
{
    const struct peer_upgrade_agent *m = call->server->upgrade_agent;

    return m == NULL || m->ctx == NULL ? ERR_UNAVAILABLE : m->serve_command(m->ctx, call);
}

static int serve_piece(const struct peer_call *call)
{
    const struct peer_upgrade_agent *m = call->server->upgrade_agent;

    return m == NULL || m->ctx == NULL ? ERR_UNAVAILABLE : m->serve_piece(m->ctx, call);
}

static int serve_task_api(const struct peer_call *call)
{
    const struct peer_server *s = call->server;

    return s->task_api == NULL ? ERR_UNAVAILABLE : s->serve_task_api(s->task_api, call);
}

static int serve_history(const struct peer_call *call)
{
    return call->server->serve_history == NULL ? ERR_UNAVAILABLE
                                               : call->server->serve_history(call);
}

static int serve_tokens(const struct peer_call *call)
{
    return call->server->serve_tokens == NULL ? ERR_UNAVAILABLE : call->server->serve_tokens(call);
}

static int serve_needs(const struct peer_call *call)
{
    const struct peer_server *s = call->server;
    const struct peer_text *name = call->request;
    struct volume_needs needs = { 0 };
    int rc = s->volume_needs == NULL ? ERR_UNAVAILABLE
                                     : s->volume_needs(s->ctx, call->from, name->text, &needs);

    if (rc == 0)
        peer_reply(call->reply, 0, &needs);
    fields_deinit(&volume_needs_type, &needs);
    return rc;
}

static int serve_last_copies(const struct peer_call *call)
{
    const struct peer_server *s = call->server;

    return s->serve_last_copies == NULL ? ERR_UNAVAILABLE : s->serve_last_copies(call);
}

static int serve_leave(const struct peer_call *call)
{
    return call->server->serve_leave == NULL ? ERR_UNAVAILABLE : call->server->serve_leave(call);
}

const struct peer_row peer_rows[PEER_REQUEST_COUNT] = {
    [PEER_IMAGE] = { "image", LINK_BLOBS, false, &peer_text_type, &peer_text_type,
                     images_serve_image },
    [PEER_RESOLVE] = { "resolve", LINK_BLOBS, false, &peer_text_type, &image_answer_type,
                       images_serve_resolve },
    [PEER_SOURCE] = { "source", LINK_BLOBS, false, &peer_text_type, &peer_text_type,
                      images_serve_source },
    [PEER_BLOB] = { "blob", LINK_BLOBS, false, &peer_text_type, NULL, images_serve_blob },
    [PEER_KEEP] = { "keep", LINK_BLOBS, true, &keep_request_type, &peer_text_type,
                    images_serve_keep },
    [PEER_LOGS] = { "logs", LINK_LOGS, true, &log_request_type, NULL, task_logs_serve },
    [PEER_REPORT] = { "report", LINK_LOGS, true, NULL, &node_report_type, reports_serve },
    [PEER_USAGE] = { "usage", LINK_LOGS, true, &usage_request_type, &node_usage_type,
                     reports_serve_usage },
    [PEER_TIMELINE] = { "timeline", LINK_LOGS, true, &timeline_question_type, &timeline_type,
                        reports_serve_timeline },
    [PEER_PORTS] = { "ports", LINK_LOGS, true, &port_question_type, &node_report_type,
                     reports_serve_ports },
    [PEER_DOCKER_VOLUMES] = { "docker-volumes", LINK_LOGS, true, &docker_question_type,
                              &docker_volumes_type, reports_serve_docker },
    [PEER_EXEC] = { "exec", LINK_EXEC, true, &exec_request_type, NULL, task_exec_serve },
    [PEER_FILES] = { "files", LINK_EXEC, true, &files_request_type, NULL, task_files_serve },
    [PEER_ONE_OFF] = { "one-off", LINK_EXEC, true, &one_off_request_type, NULL,
                       task_exec_serve_one_off },
    [PEER_CONNECT] = { "connect", LINK_EXEC, true, &connect_request_type, NULL,
                       task_exec_serve_connect },
    [PEER_VOLUME] = { "volume", LINK_EXEC, true, &volume_question_type, &volume_answer_type,
                      node_volume_serve },
    [PEER_VOLUME_FILES] = { "volume-files", LINK_BLOBS, false, &volume_files_type, NULL,
                            serve_copy },
    [PEER_VOLUME_SYNC] = { "volume-sync", LINK_BLOBS, false, &volume_sync_type, &peer_text_type,
                           serve_copy },
    [PEER_MIRROR] = { "mirror", LINK_BLOBS, false, &volume_files_type, NULL, serve_copy },
    [PEER_MAINTENANCE] = { "maintenance", LINK_EXEC, true, &maintenance_command_type,
                           &maintenance_answer_type, serve_command },
    [PEER_PIECE] = { "piece", LINK_BLOBS, false, &piece_request_type, &piece_answer_type,
                     serve_piece },
    [PEER_SERVICE_IMAGES] = { "service-images", LINK_BLOBS, false, NULL, &service_images_type,
                              service_images_serve },
    [PEER_VOLUME_NEEDS] = { "volume-needs", LINK_BLOBS, false, &peer_text_type, &volume_needs_type,
                            serve_needs },
    [PEER_HAND_OVER] = { "hand-over", LINK_BLOBS, false, &hand_over_request_type,
                         &hand_over_answer_type, serve_last_copies },
    [PEER_LEAVE] = { "leave", LINK_EXEC, true, NULL, &peer_text_type, serve_leave },
    [PEER_HISTORY] = { "history", LINK_LOGS, true, &history_type, &history_type, serve_history },
    [PEER_GRANT] = { "grant", LINK_BLOBS, false, &credential_type, &grant_type, grants_serve },
    [PEER_TASK_API] = { "task-api", LINK_BLOBS, false, &task_api_request_type, NULL,
                        serve_task_api },
    [PEER_TASK_TOKENS] = { "task-tokens", LINK_BLOBS, false, &task_api_request_type,
                           &issued_tokens_type, serve_tokens },
    [PEER_VIEW] = { "view", LINK_BLOBS, false, &view_request_type, &compose_view_type,
                    serve_task_api },
    [PEER_VIEW_RELAY] = { "view-relay", LINK_BLOBS, false, &view_request_type, NULL,
                          serve_task_api },
    [PEER_VIEW_CONTAINER] = { "view-container", LINK_EXEC, true, &view_request_type, NULL,
                              serve_task_api },
};

static size_t answer_len_max(enum peer_request kind)
{
    return kind == PEER_VIEW ? VIEW_LEN_MAX : PEER_ANSWER_LEN_MAX;
}

/* --- Headers */

static bool is_regular(struct slice header)
{
    return header.len > 0 && header.ptr[0] == '\0';
}

static int encode_header(enum peer_request kind, const void *request, struct buf *out)
{
    const struct peer_row *row = &peer_rows[kind];

    if (compat_has_form(kind))
        return compat_encode_header(kind, request, out);
    buf_put_byte(out, '\0');
    buf_put(out, row->name, strlen(row->name) + 1);
    if (buf_error(out) < 0 || row->request == NULL)
        return buf_error(out);
    return fields_encode(row->request, request, out, NULL);
}

/* ERR_UNSUPPORTED: the header is not of this row. */
static int decode_header(enum peer_request kind, struct slice header, void *request)
{
    const struct peer_row *row = &peer_rows[kind];
    size_t len = strlen(row->name) + 2;

    if (!is_regular(header))
        return compat_decode_header(kind, header, request);
    if (header.len < len || memcmp(header.ptr + 1, row->name, len - 1) != 0)
        return ERR_UNSUPPORTED;
    if (row->request == NULL)
        return 0;
    return fields_decode(row->request, slice_of(header.ptr + len, header.len - len), request, NULL);
}

int peer_request_decode(enum link_channel channel, struct slice header, enum peer_request *kind,
                        void **request)
{
    for (*kind = 0; *kind < PEER_REQUEST_COUNT; (*kind)++) {
        const struct peer_row *row = &peer_rows[*kind];
        int rc;

        if (row->channel != channel)
            continue;
        *request = calloc(1, row->request != NULL ? row->request->size : 1);
        rc = *request == NULL ? -ENOMEM : decode_header(*kind, header, *request);
        if (rc == 0)
            return 0;
        free(*request);
        if (rc != ERR_UNSUPPORTED)
            return rc == -ENOMEM ? rc : ERR_MALFORMED;
    }
    return is_regular(header) ? ERR_UNSUPPORTED : compat_refusal(channel);
}

void peer_request_free(enum peer_request kind, void *request)
{
    if (peer_rows[kind].request != NULL)
        fields_deinit(peer_rows[kind].request, request);
    free(request);
}

/* --- Asking */

int peer_open(struct links *links, const struct id *node, enum peer_request kind,
              const void *request, const struct peer_stream_ops *ops, struct peer_stream *s)
{
    struct buf header;
    int rc;

    buf_init(&header, LINK_HEADER_LEN_MAX);
    rc = encode_header(kind, request, &header);
    if (rc == 0)
        rc = peer_stream_open(s, ops, links, node, peer_rows[kind].channel, buf_slice(&header));
    buf_deinit(&header);
    return rc;
}

struct question {
    struct peer_stream stream;
    enum peer_request kind;
    struct id node;
    peer_answered done;
    void *owner;
    struct buf bytes;
    max_align_t answer[];
};

static int take_answer(struct peer_stream *s, struct slice bytes)
{
    int rc = buf_append_slice(&CONTAINER_OF(s, struct question, stream)->bytes, bytes);

    return rc < 0 ? rc : (int)bytes.len;
}

static void on_answered(struct peer_stream *s, int err)
{
    struct question *q = CONTAINER_OF(s, struct question, stream);
    const struct fields *type = peer_rows[q->kind].answer;

    if (err == 0)
        err = compat_has_text_answer(q->kind)
                  ? compat_decode_text(buf_slice(&q->bytes), (void *)q->answer)
                  : fields_decode(type, buf_slice(&q->bytes), q->answer, NULL);
    q->done(q->owner, &q->node, err, err == 0 ? q->answer : NULL);
    if (err == 0)
        fields_deinit(type, q->answer);
    buf_deinit(&q->bytes);
    free(q);
}

int peer_ask(struct links *links, const struct id *node, enum peer_request kind,
             const void *request, peer_answered done, void *owner, struct peer_stream **out)
{
    static const struct peer_stream_ops ops = { .take = take_answer, .on_end = on_answered };
    struct question *q = calloc(1, sizeof(*q) + peer_rows[kind].answer->size);
    int rc = q == NULL ? -ENOMEM : peer_open(links, node, kind, request, &ops, &q->stream);

    if (rc != 0) {
        free(q);
        return rc;
    }
    q->kind = kind;
    q->node = *node;
    q->done = done;
    q->owner = owner;
    buf_init(&q->bytes, answer_len_max(kind));
    if (out != NULL)
        *out = &q->stream;
    return 0;
}

/* --- Serving */

struct peer_reply {
    struct peer_stream stream;
    enum peer_request kind;
    bool is_old, is_given;
};

static void on_reply_end(struct peer_stream *s, UNUSED int outcome)
{
    struct peer_reply *r = CONTAINER_OF(s, struct peer_reply, stream);

    if (r->is_given)
        free(r);
}

void peer_reply(struct peer_reply *r, int err, const void *answer)
{
    struct buf bytes;

    buf_init(&bytes, answer_len_max(r->kind));
    if (err == 0)
        err = r->is_old && compat_has_text_answer(r->kind)
                  ? compat_encode_text(answer, &bytes)
                  : fields_encode(peer_rows[r->kind].answer, answer, &bytes, NULL);
    if (err < 0)
        peer_stream_abort(&r->stream, err);
    else if (peer_stream_send(&r->stream, slice_of("", 0), buf_slice(&bytes)))
        peer_stream_finish(&r->stream, 0);
    buf_deinit(&bytes);
    r->is_given = true;
    if (r->stream.is_over)
        free(r);
}

static int serve_answer(enum peer_request kind, struct peer_call *call, bool is_old)
{
    static const struct peer_stream_ops ops = { .on_end = on_reply_end,
                                                .backlog_max = VIEW_LEN_MAX };
    int rc;

    call->reply = malloc(sizeof(*call->reply));
    if (call->reply == NULL)
        return -ENOMEM;
    *call->reply = (struct peer_reply){ .kind = kind, .is_old = is_old };
    peer_stream_accept(&call->reply->stream, &ops, call->stream);
    rc = peer_rows[kind].serve(call);
    if (rc < 0)
        peer_reply(call->reply, rc, NULL);
    return 0;
}

static int on_stream(void *ctx, const struct link_peer *from, enum link_channel channel,
                     struct slice header, struct link_stream *stream)
{
    struct peer_call call = { .server = ctx, .from = &from->node, .stream = stream };
    enum peer_request kind;
    void *request;
    int rc = peer_request_decode(channel, header, &kind, &request);

    if (rc != 0)
        return rc;
    call.kind = kind;
    call.request = request;
    if (peer_rows[kind].is_for_managers && from->role != ROLE_MANAGER)
        rc = ERR_FORBIDDEN;
    else if (peer_rows[kind].answer != NULL)
        rc = serve_answer(kind, &call, !is_regular(header));
    else
        rc = peer_rows[kind].serve(&call);
    peer_request_free(kind, request);
    return rc;
}

void peer_serve(struct peer_server *server, struct links *links)
{
    for (size_t i = 0; i < PEER_REQUEST_COUNT; i++)
        links_handle(links, peer_rows[i].channel,
                     &(struct link_handler){ .ctx = server, .on_stream = on_stream });
}
