/* Serves the API routes for backups, trial restores and restores of whole stacks. See
 * docs/formats/stack-backups.md. */
#include "base/err.h"
#include "node/daemon/api/http/server.h"
#include "node/manager/stacks/backup/stack_backup.h"

static void begin(struct request *r, enum stack_work work)
{
    struct admit a = { 0 };
    uint64_t number = 0;
    int rc;

    request_admit(r, &a);
    rc = admit_stack_work(&a, r->args[0], work, &number);
    request_commit(r, rc, MHD_HTTP_OK, json_pack("{s:I}", "Number", (json_int_t)number));
}

void handle_stack_backup(struct request *r)
{
    begin(r, STACK_WORK_BACKUP);
}

void handle_stack_trial(struct request *r)
{
    begin(r, STACK_WORK_TRIAL);
}

static void on_answer(void *request, int err, const char *why, const struct catalog_answer *answer)
{
    json_t *json = NULL;

    if (err == 0)
        err = fields_to_json(&catalog_answer_type, answer, FIELDS_JSON_PLAIN, &json);
    reply_result_json(request, err, why, MHD_HTTP_OK, json);
}

/* Starts a job that lists or restores backups, and replies with its result. The job continues if
 * the client disconnects. */
static void ask(struct request *r, enum catalog_use use)
{
    const struct api_config *cfg = &r->api->cfg;
    struct catalog_request request;
    struct admit a = { 0 };

    if (!request_parse(r, &catalog_request_type, &request))
        return;
    request_admit(r, &a);
    request_hold(r);
    if (cfg->ask_catalog == NULL)
        on_answer(r, ERR_UNSUPPORTED, "", NULL);
    else
        cfg->ask_catalog(cfg->ctx, use, &request, a.author, on_answer, r);
    fields_deinit(&catalog_request_type, &request);
}

void handle_stack_backups(struct request *r)
{
    ask(r, CATALOG_LIST);
}

void handle_stack_restore(struct request *r)
{
    ask(r, CATALOG_RESTORE);
}
