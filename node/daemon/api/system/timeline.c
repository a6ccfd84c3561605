/* Answers GET /usage: who used memory and processor time in a period. It needs no leader, like the history.
 *
 * A report on a full timeline takes a third of a second, so a thread of the pool makes it from a copy. */
#include <stdio.h>

#include "base/check.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "base/text/parse.h"
#include "node/daemon/api/handlers.h"
#include "node/daemon/api/http/server.h"
#include "node/shared/report/readings.h"
#include "node/shared/report/timeline_report.h"

#define REPORTS_MAX    4 /* at once, since each has its own copy */
#define ANSWER_LEN_MAX (32 * MIB)

struct reporting {
    uv_work_t work; /* its `data` is the request, while the report is being made */
    struct timeline timeline;
    struct timeline_query query;
    char name[TIMELINE_NAME_LEN_MAX + 1];
    struct buf text;
    int err;
};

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

    if (!request_moment_days(r, "since", &q->since) ||
        !request_moment_days(r, "until", &q->until)) {
        reply_status(r, MHD_HTTP_BAD_REQUEST,
                     "since and until: must be times, such as 12h, 7d or 2026-01-31T22:00:00Z");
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

static void report_on_worker(uv_work_t *work)
{
    struct reporting *job = CONTAINER_OF(work, struct reporting, work);
    struct usage_report report;

    job->err = timeline_report(&job->timeline, &job->query, &report);
    fields_deinit(&timeline_type, &job->timeline);
    if (job->err == 0)
        job->err = usage_report_write(&report, &job->text);
    buf_put_byte(&job->text, '\n');
    fields_deinit(&usage_report_type, &report);
}

static void on_reported(uv_work_t *work, int status)
{
    struct request *r = work->data;
    struct reporting *job = r->state;

    (void)status; /* never cancelled */
    work->data = NULL;
    if (!request_is_over(r) && job->err < 0)
        reply_error(r, job->err, NULL);
    else if (!request_is_over(r))
        reply_buffer(r, "application/json", &job->text);
    buf_deinit(&job->text);
    request_release(r);
}

static unsigned count_reports(const struct api *api)
{
    unsigned count = 0;

    for (struct list *l = api->requests.next; l != &api->requests; l = l->next) {
        const struct request *r = CONTAINER_OF(l, struct request, link);
        const struct reporting *job = r->state;

        count += r->route != NULL && r->route->handle == handle_timeline && job != NULL &&
                 job->work.data != NULL;
    }
    return count;
}

void handle_timeline(struct request *r)
{
    const struct api_backend *b = &r->api->cfg.backend;
    const struct readings *readings = b->readings == NULL ? NULL : b->readings(b->ctx);
    struct reporting *job = request_state(r, sizeof(*job));
    int rc;

    if (job == NULL || !read_query(r, &job->query))
        return;
    if (readings == NULL || request_store(r) == NULL) {
        reply_status(r, MHD_HTTP_SERVICE_UNAVAILABLE,
                     "only managers keep the figures of usage; run the command on a manager");
        return;
    }
    if (count_reports(r->api) >= REPORTS_MAX) {
        reply_status(r, MHD_HTTP_SERVICE_UNAVAILABLE,
                     "this manager is busy with %d other reports of usage; try again", REPORTS_MAX);
        return;
    }
    rc = fields_copy(&timeline_type, &readings->cluster, &job->timeline);
    if (rc < 0) {
        reply_error(r, rc, NULL);
        return;
    }
    if (job->query.name != NULL) {
        (void)snprintf(job->name, sizeof(job->name), "%.*s", TIMELINE_NAME_LEN_MAX,
                       job->query.name);
        job->query.name = job->name;
    }
    buf_init(&job->text, ANSWER_LEN_MAX);
    request_hold(r);
    job->work.data = r;
    CHECK(uv_queue_work(r->api->cfg.loop, &job->work, report_on_worker, on_reported) == 0);
}
