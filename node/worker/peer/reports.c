/* node/worker/peer/reports.c - Requests and serves the health reports of nodes and their tasks' usage. */
#include "node/worker/peer/reports.h"

#include <stdlib.h>
#include <uv.h>

#include "base/check.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "node/shared/report/readings.h"
#include "node/worker/peer/docker_volumes.h"

/* --- Serving */

int reports_serve(const struct peer_call *call)
{
    struct node_report report = { 0 };

    peer_reply(call->reply, call->server->report(call->server->ctx, &report), &report);
    fields_deinit(&node_report_type, &report);
    return 0;
}

int reports_serve_ports(const struct peer_call *call)
{
    const struct peer_server *server = call->server;
    struct node_report report = { 0 };

    peer_reply(call->reply, server->ports(server->ctx, call->request, &report), &report);
    fields_deinit(&node_report_type, &report);
    return 0;
}

static void reply_with_volumes(void *reply, int err, struct docker_volumes *found)
{
    peer_reply(reply, err, found);
}

int reports_serve_docker(const struct peer_call *call)
{
    return docker_volumes_list(call->server->loop, call->server->state_dir, call->request,
                               reply_with_volumes, call->reply);
}

int reports_serve_usage(const struct peer_call *call)
{
    const struct peer_server *server = call->server;
    struct node_usage usage = { 0 };

    peer_reply(call->reply, usage_select(server->usage(server->ctx), call->request, &usage),
               &usage);
    fields_deinit(&node_usage_type, &usage);
    return 0;
}

int reports_serve_timeline(const struct peer_call *call)
{
    const struct peer_server *server = call->server;
    const struct readings *r = server->readings == NULL ? NULL : server->readings(server->ctx);
    const struct timeline_question *q = call->request;
    struct timeline_frame room[TIMELINE_PAGE_LEN];
    struct timeline page;

    if (r == NULL)
        return ERR_UNAVAILABLE;
    page = timeline_page(q->is_for_cluster ? &r->cluster : &r->own, q->change,
                         clock_wall() / (wall_ns)NS_PER_S, room);
    peer_reply(call->reply, 0, &page);
    return 0;
}

/* --- Asking */

struct question {
    struct collection *collection;
    struct node_probe *probe;
    struct peer_stream *stream; /* NULL: not open */
    /* The job that is listing Docker's volumes on this node, or NULL. */
    struct own_listing *listing;
};

/* A background job that lists Docker's volumes on this node. Its thread cannot be stopped, so the
 * job may outlive the request that collects the nodes' reports. */
struct own_listing {
    struct question *question; /* the request that waits for the result; NULL once it is gone */
};

struct collection {
    uv_timer_t deadline;
    const char *state_dir;
    void (*done)(void *owner);
    void *owner;
    size_t count, open;
    struct question questions[];
};

static void on_collected(uv_handle_t *handle)
{
    struct collection *c = handle->data;

    c->done(c->owner);
    free(c);
}

static void finish_if_complete(struct collection *c)
{
    if (c->open == 0)
        uv_close((uv_handle_t *)&c->deadline, on_collected);
}

static void on_answer(void *owner, UNUSED const struct id *node, int err, void *answer)
{
    struct question *q = owner;
    struct node_report *report = answer;
    struct node_usage *usage = answer;
    struct docker_volumes *docker = answer;

    if (err == 0 && q->probe->wants_usage != NULL) {
        q->probe->usage = *usage;
        *usage = (struct node_usage){ 0 };
    } else if (err == 0 && q->probe->wants_docker != NULL) {
        q->probe->docker = *docker;
        *docker = (struct docker_volumes){ 0 };
    } else if (err == 0) {
        q->probe->report = *report;
        *report = (struct node_report){ 0 };
    }
    if (err == 0) {
        q->probe->result = PROBE_ANSWERED;
        q->probe->answered_at = clock_wall();
    }
    q->stream = NULL;
    q->listing = NULL;
    q->collection->open--;
    finish_if_complete(q->collection);
}

static void on_deadline(uv_timer_t *timer)
{
    struct collection *c = timer->data;

    for (struct question *q = c->questions; q < c->questions + c->count; q++) {
        if (q->stream != NULL) {
            peer_stream_abort(q->stream, ERR_TIMEOUT);
        } else if (q->listing != NULL) {
            q->listing->question = NULL;
            on_answer(q, NULL, ERR_TIMEOUT, NULL);
        }
    }
}

static void on_own_listing(void *owner, int err, struct docker_volumes *found)
{
    struct own_listing *listing = owner;

    if (listing->question != NULL)
        on_answer(listing->question, NULL, err, found);
    free(listing);
}

static int list_here(struct question *q)
{
    struct own_listing *listing = malloc(sizeof(*listing));

    if (listing == NULL ||
        docker_volumes_list(q->collection->deadline.loop, q->collection->state_dir,
                            q->probe->wants_docker, on_own_listing, listing) < 0) {
        free(listing);
        return -ENOMEM;
    }
    listing->question = q;
    q->listing = listing;
    return 0;
}

static void ask(struct collection *c, struct links *links, struct node_probe *probe)
{
    struct question *q = &c->questions[c->count++];
    enum peer_request kind = probe->wants_usage != NULL ? PEER_USAGE : PEER_REPORT;
    const void *request = probe->wants_usage;

    if (probe->wants_ports != NULL) {
        kind = PEER_PORTS;
        request = probe->wants_ports;
    } else if (probe->wants_docker != NULL) {
        kind = PEER_DOCKER_VOLUMES;
        request = probe->wants_docker;
    }
    *q = (struct question){ .collection = c, .probe = probe };
    probe->asked_at = clock_wall();
    if ((probe->is_own
             ? list_here(q)
             : peer_ask(links, &probe->node, kind, request, on_answer, q, &q->stream)) == 0)
        c->open++;
}

int reports_collect(uv_loop_t *loop, const char *state_dir, struct links *links,
                    struct survey *survey, void (*done)(void *owner), void *owner)
{
    struct collection *c = calloc(1, sizeof(*c) + survey->probes.count * sizeof(struct question));

    if (c == NULL)
        return -ENOMEM;
    c->state_dir = state_dir;
    c->done = done;
    c->owner = owner;
    CHECK(uv_timer_init(loop, &c->deadline) == 0);
    CHECK(uv_timer_start(&c->deadline, on_deadline, REPORTS_WAIT_MS, 0) == 0);
    c->deadline.data = c;
    for (size_t i = 0; i < survey->probes.count; i++)
        if (survey->probes.items[i].result == PROBE_NO_ANSWER)
            ask(c, links, &survey->probes.items[i]);
    finish_if_complete(c);
    return 0;
}
