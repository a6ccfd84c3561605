/* node/daemon/api/system/health.c - Answers GET /health for load balancers, and /health/cluster and /overview for people.
 *
 * The first is 503 when this node cannot serve requests. The others ask every node for its report,
 * and answer from this manager's store also without a leader, when they are needed most. */
#include "node/daemon/api/system/health.h"

#include "base/err.h"
#include "base/sys/clock.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/system/overview.h"
#include "node/manager/history/observer.h"
#include "node/manager/operations/operations.h"

static enum reachability reachability_of(void *ctx, const struct id *manager)
{
    const struct api_backend *b = ctx;

    return b->reachability(b->ctx, manager);
}

int health_probe_self(const struct request *r, struct survey *survey)
{
    const struct api_backend *b = &r->api->cfg.backend;
    struct node_probe *p = LIST_ADD(&survey->probes);
    struct api_status status;
    int rc;

    if (p == NULL)
        return -ENOMEM;
    request_status(r, &status);
    rc = b->report == NULL ? 0 : b->report(b->ctx, &p->report);
    p->node = status.node_id;
    p->result = PROBE_ANSWERED;
    p->asked_at = p->answered_at = p->report.time;
    return rc < 0 ? rc : str_set(&p->name, b->description(b->ctx)->hostname);
}

static int add_no_leader(struct cluster_health *out)
{
    finding_add(out, FINDING_NO_LEADER, NULL,
                "this manager is not in sync with a leader: it accepts no changes, and what "
                "it shows may be outdated");
    return out->err;
}

static bool lacks_leader(const struct api_status *status)
{
    return status->is_manager && id_is_none(&status->leader);
}

static int check_membership(const struct request *r, struct cluster_health *out)
{
    struct api_status status;

    request_status(r, &status);
    if (status.membership == API_LOCKED)
        finding_add(out, FINDING_LOCKED, NULL, "this manager is locked");
    else if (status.membership == API_ERROR)
        finding_add(out, FINDING_NOT_ACTIVE, NULL, "%s", status.error);
    else if (lacks_leader(&status))
        return add_no_leader(out);
    return out->err;
}

/* The first probe is this node's. */
static bool is_excluded(const struct request *r, const struct survey *survey)
{
    struct api_status status;

    request_status(r, &status);
    return lacks_leader(&status) && survey->probes.count > 0 &&
           survey->probes.items[0].report.is_refused;
}

static int add_excluded(struct cluster_health *out)
{
    finding_add(out, FINDING_EXCLUDED, NULL,
                "the other managers refuse this node: it accepts no changes, and what it shows is "
                "outdated");
    return out->err;
}

/* Only the leader sees it, and writes it into the history. */
static void check_deliveries(const struct history *h, struct cluster_health *out)
{
    const char *code = enum_text(&finding_kind_names, FINDING_NOT_DELIVERED);

    for (size_t i = 0; h != NULL && i < h->notices.count; i++) {
        const struct notice *n = &h->notices.items[i];

        if (strcmp(n->code, code) == 0 && notice_is_open(h, n))
            finding_add(out, FINDING_NOT_DELIVERED, &n->subject, "%s", n->message);
    }
}

int health_collect(const struct request *r, const struct survey *survey, struct cluster_health *out)
{
    const struct health_view view = { .ctx = &r->api->cfg.backend,
                                      .reachability = reachability_of };
    const struct store *store = request_store(r);
    struct operation_list operations = { 0 };
    int rc;

    *out = (struct cluster_health){ .is_healthy = true };
    if (is_excluded(r, survey))
        return add_excluded(out); /* its store would blame the others */
    rc = store == NULL ? 0 : health_check(store, &view, clock_wall(), out);
    if (rc == 0 && store != NULL)
        rc = operations_list(store, clock_wall(), ACCESS_ADMIN, &operations);
    if (rc == 0)
        rc = health_check_operations(store, clock_wall(), &operations, out);
    operations_deinit(&operations);
    check_deliveries(request_history(r), out);
    if (store != NULL && request_history(r) != NULL)
        crashes_check(store, request_history(r), clock_wall(), out);
    if (rc == 0)
        rc = check_membership(r, out);
    return rc < 0 ? rc : survey_check(survey, out);
}

/* Why this node cannot do its work; NULL: it can. */
static const struct finding *outage_of(const struct cluster_health *health)
{
    const struct finding *f = finding_find(health, FINDING_NOT_ACTIVE, NULL);

    f = f != NULL ? f : finding_find(health, FINDING_NO_LEADER, NULL);
    return f != NULL ? f : finding_find(health, FINDING_NO_MANAGER, NULL);
}

/* --- This node */

/* Findings quote errors of tasks and paths, which are not for anonymous clients, or for
 * those that may not read logs. */
static void reply_health(struct request *r, const struct cluster_health *health)
{
    const struct finding *outage = outage_of(health);

    if (r->is_anonymous || !role_includes(r->role, ACCESS_READ))
        reply_json(r, outage == NULL ? MHD_HTTP_OK : MHD_HTTP_SERVICE_UNAVAILABLE,
                   json_pack("{s:b}", "Healthy", health->is_healthy));
    else if (outage != NULL)
        reply_status(r, MHD_HTTP_SERVICE_UNAVAILABLE, "%s; %s", outage->message, outage->remedy);
    else
        reply_object(r, &cluster_health_type, health);
}

void handle_health(struct request *r)
{
    struct cluster_health health = { 0 };
    struct survey survey = { 0 };
    struct api_status status;
    int rc;

    request_status(r, &status);
    if (!lacks_leader(&status) && request_refresh(r))
        return; /* a manager proves that it can read the cluster's state */
    rc = health_probe_self(r, &survey);
    if (rc == 0)
        rc = health_collect(r, &survey, &health);
    if (rc < 0)
        reply_error(r, rc, NULL);
    else
        reply_health(r, &health);
    fields_deinit(&cluster_health_type, &health);
    fields_deinit(&survey_type, &survey);
}

/* --- All nodes */

struct inquiry {
    struct survey survey;
    bool is_stale;                                            /* the read barrier has failed */
    json_t *(*wrap)(const struct request *r, json_t *health); /* NULL: the answer is the health */
};

static json_t *health_json(const struct request *r, const struct inquiry *q)
{
    struct cluster_health health;
    json_t *json = NULL, *reports = NULL;
    int rc = health_collect(r, &q->survey, &health);

    if (rc == 0 && q->is_stale && finding_find(&health, FINDING_NO_LEADER, NULL) == NULL)
        rc = add_no_leader(&health);
    if (rc == 0)
        rc = fields_to_json(&cluster_health_type, &health, FIELDS_JSON_PLAIN, &json);
    if (rc == 0)
        rc = fields_to_json(&survey_type, &q->survey, FIELDS_JSON_PLAIN, &reports);
    fields_deinit(&cluster_health_type, &health);
    if (rc == 0 && json_object_update_new(json, reports) == 0)
        return json;
    json_decref(json);
    return NULL;
}

/* The survey has dialled other nodes, which may have refused. */
static void update_refused_links(const struct request *r, struct node_report *own)
{
    struct refused_link_list before = own->refused_links;
    struct survey again = { 0 };

    if (health_probe_self(r, &again) == 0) {
        own->refused_links = again.probes.items[0].report.refused_links;
        again.probes.items[0].report.refused_links = before;
    }
    fields_deinit(&survey_type, &again);
}

static void on_surveyed(void *owner)
{
    struct request *r = owner;
    struct inquiry *q = r->state;

    if (!request_is_over(r)) {
        json_t *json;

        if (q->survey.probes.count > 1)
            update_refused_links(r, &q->survey.probes.items[0].report);
        json = health_json(r, q);
        reply_json(r, MHD_HTTP_OK, q->wrap == NULL ? json : q->wrap(r, json));
    }
    fields_deinit(&survey_type, &q->survey);
    request_release(r);
}

/* 1: on_surveyed() follows. 0: there are no other nodes to ask. */
static int start_survey(struct request *r, struct survey *survey)
{
    const struct api_backend *b = &r->api->cfg.backend;
    struct id self;
    int rc = health_probe_self(r, survey);

    if (rc < 0 || request_store(r) == NULL || b->survey == NULL)
        return rc;
    self = survey->probes.items[0].node;
    rc = survey_plan(request_store(r), &self, survey);
    if (rc == 0)
        rc = b->survey(b->ctx, survey, on_surveyed, r);
    return rc < 0 ? rc : 1;
}

static void on_read(void *owner, int err, const struct errmsg *why)
{
    struct request *r = owner;
    struct inquiry *q = r->state;
    int rc = request_is_over(r) ? 0 : start_survey(r, &q->survey);

    (void)why;
    q->is_stale = err < 0;
    if (rc < 0)
        reply_error(r, rc, NULL);
    if (rc <= 0)
        on_surveyed(r);
}

static void inquire(struct request *r, json_t *(*wrap)(const struct request *r, json_t *health))
{
    const struct api_backend *b = &r->api->cfg.backend;
    struct inquiry *q = request_state(r, sizeof(*q));
    struct api_status status;

    if (q == NULL)
        return;
    q->wrap = wrap;
    request_status(r, &status);
    request_hold(r);
    if (request_store(r) == NULL || lacks_leader(&status))
        on_read(r, 0, NULL);
    else
        b->read(b->ctx, on_read, r);
}

void handle_cluster_health(struct request *r)
{
    inquire(r, NULL);
}

void handle_overview(struct request *r)
{
    if (!request_refuse_without_manager(r))
        inquire(r, overview_json);
}
