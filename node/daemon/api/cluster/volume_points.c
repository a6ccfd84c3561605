/* Serves the requests about the past of mirrored volumes. The holder answers those that read a point. */
#include <sys/stat.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/time/time_text.h"
#include "node/daemon/api/handlers.h"
#include "node/daemon/api/http/download.h"
#include "node/shared/object/point_marks.h"
#include "node/shared/object/volume_mirror.h"
#include "node/worker/peer/files_call.h"

void handle_volume_rewind(struct request *r)
{
    struct rewind_request body = { 0 };
    struct admit a = { 0 };
    struct id id = { "" };
    int rc;

    if (!request_parse(r, &rewind_request_type, &body))
        return;
    request_admit(r, &a);
    rc = admit_volume_rewind(&a, &body, &id);
    fields_deinit(&rewind_request_type, &body);
    request_commit(r, rc, MHD_HTTP_OK, json_pack("{s:s}", "ID", id.text));
}

/* Returns the volume that the path names, or NULL if the request has been answered. */
static const struct volume *find_volume(struct request *r)
{
    const struct volume *v = NULL;
    const int rc = admit_volume_with_points(request_store(r), r->args[0], &v, &r->err);

    if (rc < 0)
        reply_error(r, rc, r->err.text);
    return rc < 0 ? NULL : v;
}

static bool read_time(struct request *r, const char *key, wall_ns *out)
{
    if (time_parse(slice_of_str(str_or_empty(request_query(r, key))), out) == 0 && *out > 0)
        return true;
    reply_status(r, MHD_HTTP_BAD_REQUEST, "%s: must be a time such as 2026-12-31T14:06:00Z", key);
    return false;
}

static void on_done(void *owner, int err, const char *message)
{
    struct request *r = owner;
    struct errmsg why;

    errmsg_set(&why, err, "volume %.100s: %.800s", r->args[0],
               err == ERR_UNAVAILABLE
                   ? "its holder cannot read its points at the moment; see `shoal volume status`"
                   : str_or(message, err_text(err)));
    if (r->stream.on_gone != NULL)
        download_done(r, err, why.text);
    else
        reply_result_empty(r, err, why.text, MHD_HTTP_NO_CONTENT);
}

/* The request is held for on_done(). */
static void ask_holder(struct request *r, const struct volume *v, struct files_call *call)
{
    const struct api_backend *b = &r->api->cfg.backend;
    int rc;

    call->loop = r->api->cfg.loop;
    call->done = on_done;
    call->owner = r;
    call->time = marks_resolve(&v->mirror->points, call->time);
    call->later = marks_resolve(&v->mirror->points, call->later);
    rc = b->task_files == NULL
             ? ERR_UNSUPPORTED
             : b->task_files(b->ctx, &v->node_id, &v->mirror->set.holder.id, call);
    if (rc == 0)
        return;
    fd_close(call->socket);
    on_done(r, rc, "");
}

static void on_listing(void *owner, UNUSED const struct path_info *info)
{
    if (!request_is_over(owner))
        (void)stream_open(owner, "application/json"); /* a failure shows at the first write */
}

void handle_volume_points(struct request *r)
{
    struct files_call call = { .kind = FILES_LIST_POINTS, .on_found = on_listing };
    const struct volume *v = find_volume(r);

    call.socket = v == NULL ? -1 : download_open(r);
    if (call.socket >= 0)
        ask_holder(r, v, &call);
}

void handle_volume_point_marks(struct request *r)
{
    const struct volume *v = find_volume(r);

    if (v != NULL)
        reply_object(r, &point_marks_type, &(struct point_marks){ v->mirror->points.marks });
}

static void on_file(void *owner, const struct path_info *info)
{
    if (!request_is_over(owner)) /* a failure shows at the first write */
        (void)stream_open(owner, S_ISDIR(info->mode) ? DOWNLOAD_TYPE : "application/octet-stream");
}

void handle_volume_point_file(struct request *r)
{
    struct files_call call = { .kind = FILES_READ_POINT,
                               .path = str_or(request_query(r, "path"), "/"),
                               .on_found = on_file };
    const struct volume *v = read_time(r, "time", &call.time) ? find_volume(r) : NULL;

    call.socket = v == NULL ? -1 : download_open(r);
    if (call.socket >= 0)
        ask_holder(r, v, &call);
}

void handle_volume_point_changes(struct request *r)
{
    struct files_call call = { .kind = FILES_COMPARE_POINTS,
                               .path = str_or(request_query(r, "path"), "/"),
                               .on_found = on_file };
    const bool has_times = read_time(r, "from", &call.time) &&
                           (request_query(r, "to") == NULL || read_time(r, "to", &call.later));
    const struct volume *v = has_times ? find_volume(r) : NULL;

    call.socket = v == NULL ? -1 : download_open(r);
    if (call.socket >= 0)
        ask_holder(r, v, &call);
}

void handle_volume_point_copy(struct request *r)
{
    struct files_call call = { .kind = FILES_COPY_POINT,
                               .path = str_or_empty(request_query(r, "as")),
                               .socket = -1 };
    const struct volume *v = read_time(r, "time", &call.time) ? find_volume(r) : NULL;
    struct admit a = { 0 };
    int rc;

    if (v == NULL)
        return;
    request_admit(r, &a);
    rc = admit_volume_name(&a, call.path);
    if (rc < 0) {
        reply_error(r, rc, r->err.text);
        return;
    }
    request_hold(r);
    ask_holder(r, v, &call);
}
