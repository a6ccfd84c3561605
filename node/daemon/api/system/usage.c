/* node/daemon/api/system/usage.c - Answers GET /overview/usage/ID: recent CPU and memory of the tasks of a service or
 * of a node. Only the nodes that have such tasks are asked; one that does not answer
 * adds nothing. It needs no leader, like the overview. */
#include "base/err.h"
#include "node/daemon/api/handlers.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/json/list.h"
#include "node/manager/explain/node_report.h"

static json_t *usage_json(const struct survey *survey)
{
    json_t *tasks = json_array();

    for (size_t i = 0; i < survey->probes.count; i++) {
        const struct task_usage_list *own = &survey->probes.items[i].usage.tasks;

        for (size_t j = 0; j < own->count; j++) {
            json_t *row = NULL;
            int rc = fields_to_json(&task_usage_type, &own->items[j], FIELDS_JSON_PLAIN, &row);

            list_json_add(&tasks, rc < 0 ? NULL : row);
        }
    }
    return json_pack("{s:i,s:i,s:o}", "IntervalSeconds", (int)(USAGE_INTERVAL_NS / NS_PER_S),
                     "SamplesMax", USAGE_SAMPLES_MAX, "Tasks", tasks);
}

static void on_surveyed(void *owner)
{
    struct request *r = owner;

    if (!request_is_over(r))
        reply_json(r, MHD_HTTP_OK, usage_json(r->state));
    fields_deinit(&survey_type, r->state);
    request_release(r);
}

void handle_usage(struct request *r)
{
    const struct api_backend *b = &r->api->cfg.backend;
    struct survey *survey;
    struct id subject;
    int rc;

    if (request_refuse_without_manager(r))
        return;
    survey = request_state(r, sizeof(*survey));
    if (survey == NULL)
        return;
    request_hold(r);
    if (request_store(r) == NULL || b->survey == NULL)
        rc = ERR_UNAVAILABLE;
    else if (id_parse(slice_of_str(r->args[0]), &subject) < 0)
        rc = ERR_NOT_FOUND;
    else
        rc = survey_plan_usage(request_store(r), &subject, survey);
    if (rc == 0)
        rc = b->survey(b->ctx, survey, on_surveyed, r);
    if (rc == ERR_NOT_FOUND)
        reply_status(r, MHD_HTTP_NOT_FOUND, "no service or node has this ID");
    else if (rc < 0)
        reply_error(r, rc, NULL);
    if (rc < 0)
        on_surveyed(r);
}
