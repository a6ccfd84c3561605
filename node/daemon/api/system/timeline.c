/* Answers GET /usage: who used memory and processor time in a period. It needs no leader, like the history. */
#include "base/err.h"
#include "base/sys/clock.h"
#include "base/text/parse.h"
#include "node/daemon/api/handlers.h"
#include "node/daemon/api/http/server.h"
#include "node/shared/report/readings.h"
#include "node/shared/report/timeline_report.h"

/* The figures are kept by name, so that they outlast a service that is made anew. */
static const char *name_of(const struct store *store, const char *text)
{
    const struct service *service;
    const struct node *node;
    struct id id;

    if (store == NULL || text == NULL || id_parse(slice_of_str(text), &id) < 0)
        return text;
    service = store_service(store, &id);
    node = store_node(store, &id);
    if (service != NULL)
        return service->spec.name;
    return node != NULL ? str_or_empty(node->description.hostname) : text;
}

static bool read_query(struct request *r, struct timeline_query *q)
{
    const wall_ns now = clock_wall();
    int64_t leaders;

    if (!request_moment(r, "since", &q->since) || !request_moment(r, "until", &q->until)) {
        reply_status(r, MHD_HTTP_BAD_REQUEST,
                     "since and until: must be times, such as 12h or 2026-01-31T22:00:00Z");
        return false;
    }
    if (!parse_int(str_or(request_query(r, "steps"), "0"), 0, TIMELINE_LEADERS_MAX, &leaders)) {
        reply_status(r, MHD_HTTP_BAD_REQUEST, "steps: must be a number from 0 to %d",
                     TIMELINE_LEADERS_MAX);
        return false;
    }
    q->until = q->until == 0 ? now : q->until;
    q->since = q->since == 0 ? now - TIMELINE_KEPT_S * (wall_ns)NS_PER_S : q->since;
    if (q->since >= q->until) {
        reply_status(r, MHD_HTTP_BAD_REQUEST, "since: must be earlier than until");
        return false;
    }
    q->leaders = (unsigned)leaders;
    q->name = name_of(request_store(r), str_or(request_query(r, "name"), NULL));
    return true;
}

void handle_timeline(struct request *r)
{
    const struct api_backend *b = &r->api->cfg.backend;
    const struct readings *readings = b->readings == NULL ? NULL : b->readings(b->ctx);
    struct timeline_query q = { 0 };
    struct usage_report report;
    json_t *answer = NULL;
    int rc;

    if (!read_query(r, &q))
        return;
    if (readings == NULL || request_store(r) == NULL) {
        reply_status(r, MHD_HTTP_SERVICE_UNAVAILABLE,
                     "only managers keep the figures of usage; run the command on a manager");
        return;
    }
    rc = timeline_report(&readings->cluster, &q, &report);
    if (rc == 0)
        rc = fields_to_json(&usage_report_type, &report, FIELDS_JSON_PLAIN, &answer);
    if (rc == 0)
        reply_json(r, MHD_HTTP_OK, answer);
    else
        reply_error(r, rc, NULL);
    fields_deinit(&usage_report_type, &report);
}
