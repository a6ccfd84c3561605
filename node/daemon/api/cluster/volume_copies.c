/* Moves, standby copies and failover of volumes. */
#include "node/daemon/api/handlers.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/http/warnings.h"
#include "node/manager/storage/volumes/moments.h"
#include "node/shared/object/answers.h"
#include "node/shared/object/volume_mirror.h"

#define COPY_BODY_FIELDS(X, S)                     \
    X(S, 1, STR, LEN(256), node, "Node", OPTIONAL) \
    X(S, 2, DURATION, ANY, interval, "Interval", OPTIONAL)
FIELDS_STRUCT(copy_body, COPY_BODY_FIELDS);
FIELDS_DEFINE(copy_body, COPY_BODY_FIELDS);

static int warn_of_moments(struct request *r, enum data_change change)
{
    struct str_list texts = { 0 };

    return warnings_add_all(r, moments_warn(request_store(r), r->args[0], change, &texts), &texts,
                            NULL);
}

static void commit(struct request *r, int rc, const struct id *move)
{
    request_commit(r, rc, MHD_HTTP_OK,
                   json_pack("{s:s,s:O*}", "ID", move->text, "Warnings",
                             json_array_size(r->warnings) > 0 ? r->warnings : NULL));
}

static void handle(struct request *r, enum copy_request what)
{
    struct copy_body body = { 0 };
    struct id move = { "" };
    struct admit a = { 0 };
    int rc;

    if ((what == REQUEST_MOVE || what == REQUEST_STANDBY) &&
        !request_parse(r, &copy_body_type, &body))
        return;
    request_admit(r, &a);
    rc = admit_volume_copy(&a, what, r->args[0], body.node, body.interval, &move);
    fields_deinit(&copy_body_type, &body);
    if (rc == 0 && what == REQUEST_FAILOVER)
        rc = warn_of_moments(r, BEFORE_FAILOVER);
    commit(r, rc, &move);
}

void handle_volume_move(struct request *r)
{
    handle(r, REQUEST_MOVE);
}

void handle_volume_rebalance(struct request *r)
{
    struct begun_moves begun = { 0 };
    json_t *body = NULL;
    struct admit a = { 0 };
    int rc;

    request_admit(r, &a);
    rc = admit_volume_rebalance(&a, &begun.moves);
    if (rc == 0)
        rc = fields_to_json(&begun_moves_type, &begun, FIELDS_JSON_PLAIN, &body);
    if (rc == 0 && begun.moves.count == 0)
        reply_json(r, MHD_HTTP_OK, body);
    else
        request_commit(r, rc, MHD_HTTP_OK, body);
    fields_deinit(&begun_moves_type, &begun);
}

void handle_volume_standby(struct request *r)
{
    handle(r, REQUEST_STANDBY);
}

void handle_volume_protect(struct request *r)
{
    handle(r, REQUEST_PROTECT);
}

void handle_volume_failover(struct request *r)
{
    handle(r, REQUEST_FAILOVER);
}

void handle_volume_mirror(struct request *r)
{
    struct mirror_request body = { 0 };
    struct admit a = { 0 };
    int rc;

    if (!request_parse(r, &mirror_request_type, &body))
        return;
    request_admit(r, &a);
    rc = admit_volume_mirror(&a, r->args[0], &body);
    fields_deinit(&mirror_request_type, &body);
    request_commit(r, rc, MHD_HTTP_OK, json_object());
}

#define ADOPT_BODY_FIELDS(X, S)                                           \
    X(S, 1, STR, LEN(1, VOLUME_NAME_LEN_MAX), source, "Source", REQUIRED) \
    X(S, 2, STR, LEN(256), node, "Node", OPTIONAL)
FIELDS_STRUCT(adopt_body, ADOPT_BODY_FIELDS);
FIELDS_DEFINE(adopt_body, ADOPT_BODY_FIELDS);

void handle_volume_adopt(struct request *r)
{
    struct adopt_body body = { 0 };
    struct id move = { "" };
    struct admit a = { 0 };
    int rc;

    if (!request_parse(r, &adopt_body_type, &body))
        return;
    request_admit(r, &a);
    rc = admit_volume_adopt(&a, r->args[0], body.source, body.node, &move);
    fields_deinit(&adopt_body_type, &body);
    commit(r, rc < 0 ? rc : warn_of_moments(r, BEFORE_ADOPTION), &move);
}

static void reply_volume(struct request *r, const struct volume *v)
{
    char error[BACKUP_ERROR_MAX + 1], job_error[BACKUP_ERROR_MAX + 1],
        trial_error[BACKUP_ERROR_MAX + 1], complaint[BACKUP_ERROR_MAX + 1];
    struct volume shown = *v; /* borrows */
    struct backup_job job;

    if (!role_includes(r->role, ACCESS_ADMIN) && v->backup.job != NULL) {
        job = *v->backup.job;
        job.complaint = backup_error_outline(job.complaint, complaint);
        shown.backup.job = &job;
    }
    if (!role_includes(r->role, ACCESS_ADMIN)) {
        shown.backup.error = backup_error_outline(v->backup.error, error);
        shown.backup.last_job_error = backup_error_outline(v->backup.last_job_error, job_error);
        shown.backup.trial.error = backup_error_outline(v->backup.trial.error, trial_error);
    }
    reply_object(r, &volume_type, &shown);
}

void handle_cluster_volume_inspect(struct request *r)
{
    const struct object *v = store_find_name(request_store(r), OBJECT_VOLUME, r->args[0]);

    if (v == NULL)
        reply_status(r, MHD_HTTP_NOT_FOUND,
                     "volume %.100s has no claim; `shoal volume ls --cluster` lists all volumes",
                     r->args[0]);
    else
        reply_volume(r, object_volume(v));
}
