/* Serves backups and restores of volumes. Each request begins a job, which the volume shows. */
#include "base/fields/json_builder.h"
#include "node/daemon/api/handlers.h"
#include "node/daemon/api/http/server.h"

static void handle(struct request *r, enum backup_step step)
{
    struct backup_request body = { 0 };
    struct json_builder answer = { 0 };
    struct id job = { "" };
    struct admit a = { 0 };
    int rc;

    if (!request_parse(r, &backup_request_type, &body))
        return;
    request_admit(r, &a);
    rc = admit_volume_backup(&a, step, r->args[0], &body, &job);
    fields_deinit(&backup_request_type, &body);
    json_put_text(&answer, "ID", job.text);
    request_commit(r, rc, MHD_HTTP_OK, json_built(&answer));
}

void handle_volume_backup(struct request *r)
{
    handle(r, BACKUP_SAVING);
}

void handle_volume_backups(struct request *r)
{
    handle(r, BACKUP_LISTING);
}

void handle_volume_restore(struct request *r)
{
    handle(r, BACKUP_FETCHING);
}

/* Restores under the name `As`, and never in place. */
void handle_volume_restore_as(struct request *r)
{
    handle(r, BACKUP_COPYING);
}
