/* node/daemon/api/containers/files.c - Serves the requests for a container's files: `docker cp`, `export`
 * and `diff`. */
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <sodium.h>

#include "base/err.h"
#include "base/fields/json_builder.h"
#include "base/time/time_text.h"
#include "node/daemon/api/containers/target.h"
#include "node/daemon/api/http/download.h"
#include "node/daemon/api/images/pull.h"
#include "node/daemon/api/json/list.h"
#include "node/worker/peer/files_call.h"

/* Go's fs.FileMode. */
static uint32_t go_mode(mode_t mode)
{
    static const struct {
        mode_t mask, value;
        uint32_t bits;
    } rows[] = {
        { S_IFMT, S_IFDIR, 1U << 31 },  { S_IFMT, S_IFLNK, 1U << 27 },
        { S_IFMT, S_IFBLK, 1U << 26 },  { S_IFMT, S_IFCHR, 1U << 26 | 1U << 21 },
        { S_IFMT, S_IFIFO, 1U << 25 },  { S_IFMT, S_IFSOCK, 1U << 24 },
        { S_ISUID, S_ISUID, 1U << 23 }, { S_ISGID, S_ISGID, 1U << 22 },
        { S_ISVTX, S_ISVTX, 1U << 20 },
    };
    uint32_t bits = mode & 0777;

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        bits |= (mode & rows[i].mask) == rows[i].value ? rows[i].bits : 0;
    return bits;
}

static void add_path_header(struct request *r, const struct path_info *info)
{
    char modified[TIME_TEXT_MAX], *text, *base64;
    struct json_builder b = { 0 };
    json_t *json;
    size_t cap;

    time_format(info->modified, modified);
    json_put(&b, "name", text_json(slice_of_str(info->name)));
    json_put_int(&b, "size", (int64_t)info->size);
    json_put_int(&b, "mode", go_mode(info->mode));
    json_put_text(&b, "mtime", modified);
    json_put(&b, "linkTarget", text_json(slice_of_str(info->link_target)));
    json = json_built(&b);
    text = json_dumps(json, JSON_COMPACT);
    json_decref(json);
    if (text == NULL)
        return; /* the client reports the missing header */
    cap = sodium_base64_encoded_len(strlen(text), sodium_base64_VARIANT_ORIGINAL);
    base64 = malloc(cap);
    if (base64 != NULL)
        reply_header(r, "X-Docker-Container-Path-Stat",
                     sodium_bin2base64(base64, cap, (const uint8_t *)text, strlen(text),
                                       sodium_base64_VARIANT_ORIGINAL));
    free(base64);
    free(text);
}

/* The container and the path in it. False: as target_find(). */
static bool find_path(struct request *r, struct target *target, struct files_call *call)
{
    call->path = request_query(r, "path");
    if (!str_is_empty(call->path))
        return target_find(r, target);
    reply_status(r, MHD_HTTP_BAD_REQUEST, "bad parameter: path cannot be empty");
    return false;
}

/* The request is held for call->done. */
static void begin(struct request *r, const struct target *target, struct files_call *call)
{
    const struct api_backend *b = &r->api->cfg.backend;
    const struct task *t = target->task;
    int rc;

    call->loop = r->api->cfg.loop;
    call->owner = r;
    if (target->local != NULL) {
        files_call_run(r->api->cfg.runtime, target->local->spec->id, call);
        return;
    }
    if (id_is_none(&t->node_id)) {
        rc = errmsg_set(&r->err, ERR_CONFLICT, "task %s has no node yet", t->id.text);
    } else {
        rc = b->task_files == NULL ? ERR_UNSUPPORTED
                                   : b->task_files(b->ctx, &t->node_id, &target->container, call);
        if (rc == 0)
            return;
        (void)errmsg_system(&r->err, rc, "cannot access task %s on node %s", t->id.text,
                            t->node_id.text);
    }
    if (call->socket >= 0)
        (void)close(call->socket); /* unused */
    call->done(r, rc, r->err.text);
}

static void on_done(void *owner, int err, const char *message)
{
    reply_result_empty(owner, err, message, MHD_HTTP_OK);
}

/* Containers of other nodes have no events here. */
static void tell(struct request *r, const char *action)
{
    events_of_container(r->api, action, r->args[0], json_object());
}

static void on_path(void *owner, const struct path_info *info)
{
    if (request_is_over(owner))
        return;
    reply_empty(owner, MHD_HTTP_OK);
    add_path_header(owner, info);
}

void handle_container_path(struct request *r)
{
    struct files_call call = {
        .kind = FILES_STAT, .socket = -1, .on_found = on_path, .done = on_done
    };
    struct target target;

    if (!find_path(r, &target, &call))
        return;
    request_hold(r);
    begin(r, &target, &call);
}

static void on_source(void *owner, const struct path_info *info)
{
    tell(owner, "archive-path");
    if (!request_is_over(owner) && stream_open(owner, DOWNLOAD_TYPE))
        add_path_header(owner, info);
}

void handle_container_copy_out(struct request *r)
{
    struct files_call call = { .kind = FILES_READ, .on_found = on_source, .done = download_done };
    struct target target;

    call.socket = find_path(r, &target, &call) ? download_open(r) : -1;
    if (call.socket >= 0)
        begin(r, &target, &call);
}

static void on_extracted(void *owner, int err, const char *message)
{
    if (err == 0)
        tell(owner, "extract-to-dir");
    on_done(owner, err, message);
}

void handle_container_copy_in(struct request *r)
{
    struct files_call call = { .kind = FILES_WRITE, .done = on_extracted };
    struct target target;

    r->is_fresh = true; /* the body is arriving, and cannot wait for a read barrier */
    call.socket = find_path(r, &target, &call) ? upload_open(r) : -1;
    if (call.socket < 0)
        return;
    if (request_flag(r, "noOverwriteDirNonDir"))
        call.flags |= FILES_KEEP_KINDS;
    if (request_flag(r, "copyUIDGID"))
        call.flags |= FILES_OWNED_BY_USER;
    request_hold(r);
    begin(r, &target, &call);
}

static void on_exported(void *owner, int err, const char *message)
{
    if (err == 0)
        tell(owner, "export");
    download_done(owner, err, message);
}

void handle_container_export(struct request *r)
{
    struct files_call call = { .kind = FILES_EXPORT, .done = on_exported };
    struct target target;

    call.socket = target_find(r, &target) ? download_open(r) : -1;
    if (call.socket >= 0)
        begin(r, &target, &call);
}

struct changes {
    json_t *list;
};

static void add_change(void *owner, const char *path, enum file_change change)
{
    struct changes *c = ((struct request *)owner)->state;

    list_json_add(&c->list, json_pack("{s:o,s:i}", "Path", text_json(slice_of_str(path)), "Kind",
                                      (int)change));
}

static void on_compared(void *owner, int err, const char *message)
{
    struct changes *c = ((struct request *)owner)->state;

    reply_result_json(owner, err, message, MHD_HTTP_OK, c->list);
}

void handle_container_changes(struct request *r)
{
    struct files_call call = {
        .kind = FILES_CHANGES, .socket = -1, .on_change = add_change, .done = on_compared
    };
    struct target target;
    struct changes *c = target_find(r, &target) ? request_state(r, sizeof(*c)) : NULL;

    if (c == NULL)
        return;
    c->list = json_array();
    request_hold(r);
    begin(r, &target, &call);
}
