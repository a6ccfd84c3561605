/* node/daemon/api/cluster/maintenance.c - Answers the requests below /maintenance: upgrades and reboots of nodes. */
#include "base/check.h"
#include "base/err.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/maintenance/package_cache/package_cache.h"
#include "node/manager/maintenance/request.h"

/* --- POST /maintenance/files/NAME?digest= */

struct storing {
    uv_work_t work;
    const char *state_dir;
    struct maintenance_file file;
    struct slice bytes; /* the request's body */
    int err;
    struct errmsg why;
};

static void store_on_worker(uv_work_t *work)
{
    struct storing *s = CONTAINER_OF(work, struct storing, work);

    s->err = package_cache_put(s->state_dir, &s->file, s->bytes, &s->why);
}

static void on_stored(uv_work_t *work, UNUSED int status)
{
    struct storing *s = CONTAINER_OF(work, struct storing, work);

    fields_deinit(&maintenance_file_type, &s->file);
    reply_result_empty(work->data, s->err, s->why.text, MHD_HTTP_NO_CONTENT);
}

void handle_maintenance_file(struct request *r)
{
    struct storing *s = request_state(r, sizeof(*s));

    if (s == NULL)
        return;
    if (maintenance_check_idle(request_store(r), &r->err) < 0) { /* it may need the present files */
        reply_error(r, ERR_IN_USE, r->err.text);
        return;
    }
    if (str_set(&s->file.name, r->args[0]) < 0 ||
        str_set(&s->file.digest, request_query(r, "digest")) < 0) {
        fields_deinit(&maintenance_file_type, &s->file);
        reply_error(r, -ENOMEM, NULL);
        return;
    }
    s->state_dir = r->api->cfg.state_dir;
    s->bytes = buf_slice(&r->body);
    s->work.data = r;
    request_hold(r);
    CHECK(uv_queue_work(r->api->cfg.loop, &s->work, store_on_worker, on_stored) == 0);
}

/* --- The run */

static int check_files_are_here(struct request *r, const struct maintenance_file_list *files)
{
    struct path path;

    for (size_t i = 0; i < files->count; i++)
        if (package_cache_find(r->api->cfg.state_dir, files->items[i].name, &path) < 0)
            return errmsg_set(&r->err, ERR_INVALID,
                              "Files: this manager does not have %s; upload the file first",
                              files->items[i].name);
    return 0;
}

void handle_maintenance_begin(struct request *r)
{
    struct maintenance_request asked = { 0 };
    struct api_status status;
    struct admit a = { 0 };
    struct id run = { "" };
    int rc;

    if (!request_parse(r, &maintenance_request_type, &asked))
        return;
    request_status(r, &status);
    request_admit(r, &a);
    rc = admit_maintenance(&a, &asked, &status.node_id, &run);
    if (rc == 0)
        rc = check_files_are_here(r, &asked.files);
    fields_deinit(&maintenance_request_type, &asked);
    request_commit(r, rc, MHD_HTTP_CREATED, json_pack("{s:s}", "Run", run.text));
}

void handle_maintenance_stop(struct request *r)
{
    struct admit a = { 0 };

    request_admit(r, &a);
    request_commit(r, admit_maintenance_stop(&a), MHD_HTTP_OK, NULL);
}

void handle_maintenance_inspect(struct request *r)
{
    const struct maintenance *m = maintenance_last(request_store(r));

    if (m == NULL)
        reply_error(r, ERR_NOT_FOUND, "this cluster has had no upgrade or reboot of nodes");
    else
        reply_object(r, &maintenance_type, m);
}
