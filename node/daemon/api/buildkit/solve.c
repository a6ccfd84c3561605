/* node/daemon/api/buildkit/solve.c - Serves the four calls that make one build of buildx. The first three come in any order.
 *
 *     Control.Solve      names the session and the output; is answered last
 *     Control.Status     streams the progress
 *     LLBBridge.Solve    has the options; is answered when the build has ended. A probe leaves it out
 *     LLBBridge.Return   the client's verdict
 *
 * The client cancels the build by ending one of them. */
#include <stdio.h>

#include "base/err.h"
#include "node/daemon/api/buildkit/calls.h"
#include "node/daemon/api/buildkit/job.h"
#include "runtime/host/digest.h"

enum part { CONTROL, STATUS, BRIDGE, RETURN, PART_COUNT };

struct solve {
    struct actor actor;
    struct grpc_call *calls[PART_COUNT]; /* NULL: it has not come, or is answered */
    bool has_come[PART_COUNT];
    bool is_read;
    struct build_job job;
};

static void turn(struct actor *a);

static void send_status(void *owner, const Bk__Status *status)
{
    grpc_send(((struct solve *)owner)->calls[STATUS], status);
}

/* --- Targets of a bake that are contexts of others */

/* The result is a graph whose only source is this build's ID. The client gives it to the others. */
static void answer_bridge(struct solve *s)
{
    char place[sizeof(ORDER_LINK) + ACTOR_NAME_MAX];
    uint8_t packed[2][2 * sizeof(place)];
    ProtobufCBinaryData operations[2] = { { .data = packed[0] }, { .data = packed[1] } };
    Bk__Operation first = BK__OPERATION__INIT, last = BK__OPERATION__INIT;
    Bk__BridgeSolved solved = BK__BRIDGE_SOLVED__INIT;
    Bk__Result result = BK__RESULT__INIT;
    Bk__Input reference = BK__INPUT__INIT;
    Bk__Graph graph = BK__GRAPH__INIT;
    Bk__Text text = BK__TEXT__INIT;
    struct digest digest;

    (void)snprintf(place, sizeof(place), ORDER_LINK "%s", s->actor.name);
    first.source = last.input = &text;
    text.text = place;
    operations[0].len = bk__operation__pack(&first, packed[0]);
    digest = digest_of(message_slice(operations[0]));
    text.text = digest.text;
    operations[1].len = bk__operation__pack(&last, packed[1]);
    graph.notes = &text; /* without any, the client takes the graph for none */
    graph.operations = operations;
    graph.n_operations = ARRAY_LEN(operations);
    reference.name = s->actor.name;
    reference.graph = &graph;
    result.reference = &reference;
    solved.result = &result;
    grpc_answer(&s->calls[BRIDGE], &solved);
}

/* It did not know that its image would be needed. Its steps are in the cache now. */
static void build_image(struct solve *s)
{
    struct order *o = &s->job.order;

    if (o->options.output == BUILD_TO_OCI)
        str_list_clear(&o->options.names); /* they were for the archive */
    o->options.output = BUILD_TO_IMAGE;
    o->options.no_cache = o->pulls = o->names_cache = false;
    str_list_clear(&o->options.uncached_stages);
    build_job_start(&s->job, &s->actor, -1);
}

/* Puts the image of the other build in the place of a link. 1: that is not there yet. */
static int follow_link(struct solve *s, const struct str_map_item *context)
{
    struct solve *other = actor_find(s->actor.api, turn, context->value + strlen(ORDER_LINK));
    char place[sizeof("docker-image://") + DIGEST_TEXT_LEN];

    if (other == NULL || other->job.phase == JOB_NEW || other->job.err < 0)
        return errmsg_set(&s->job.why, ERR_NOT_FOUND,
                          "context %.200s: the target that provides this context has failed or is "
                          "not being built; build both targets with one command",
                          context->key);
    if (!build_job_is_busy(&other->job) && other->job.image_id.text[0] == '\0')
        build_image(other);
    if (build_job_is_busy(&other->job))
        return 1;
    (void)snprintf(place, sizeof(place), "docker-image://%s", other->job.image_id.text);
    return str_map_set(&s->job.order.options.contexts, context->key, place);
}

/* --- Turns */

static int read_order(struct solve *s)
{
    Bk__Solve *solve = MESSAGE_UNPACK(solve, grpc_message(s->calls[CONTROL]));
    Bk__BridgeSolve *bridge = MESSAGE_UNPACK(bridge_solve, grpc_message(s->calls[BRIDGE]));
    int rc = solve != NULL && bridge != NULL ? order_read(&s->job.order, solve, bridge, &s->job.why)
                                             : ERR_MALFORMED;

    message_free(solve);
    message_free(bridge);
    s->job.progress = (struct progress){ .send = send_status, .owner = s };
    s->is_read = true;
    return rc;
}

static void start(struct solve *s)
{
    const struct str_map *contexts = &s->job.order.options.contexts;
    int rc = s->is_read ? 0 : read_order(s);

    (void)session_claim(s->actor.api, s->job.order.session); /* a link may take long */
    for (size_t i = 0; rc == 0 && i < contexts->count; i++)
        if (strncmp(contexts->items[i].value, ORDER_LINK, strlen(ORDER_LINK)) == 0)
            rc = follow_link(s, &contexts->items[i]);
    if (rc < 0)
        build_job_fail(&s->job, rc);
    else if (rc == 0)
        build_job_start(&s->job, &s->actor, -1);
}

/* For an image that stays on this node, both digests are its ID, which is what commands take. */
static void answer_control(struct solve *s)
{
    const struct str_list *names = &s->job.order.options.names;
    Bk__Pair config = message_pair("containerimage.config.digest", s->job.config.text);
    Bk__Pair image = message_pair("containerimage.digest",
                                  str_or(s->job.manifest.text, s->job.config.text)),
             name;
    Bk__Solved solved = BK__SOLVED__INIT;
    struct buf joined;

    buf_init(&joined, MESSAGE_LEN_MAX);
    for (size_t i = 0; i < names->count; i++) {
        buf_put_str(&joined, names->items[i]);
        buf_put_byte(&joined, i + 1 < names->count ? ',' : 0);
    }
    name = message_pair("image.name", (const char *)joined.ptr);
    solved.facts = (Bk__Pair *[]){ &config, &image, &name };
    if (s->job.config.text[0] != '\0')
        solved.n_facts = names->count > 0 && buf_error(&joined) == 0 ? 3 : 2;
    grpc_answer(&s->calls[CONTROL], &solved);
    buf_deinit(&joined);
}

static void take_verdict(struct solve *s)
{
    Bk__Return *verdict = MESSAGE_UNPACK(return, grpc_message(s->calls[RETURN]));

    if (s->job.err < 0)
        grpc_finish(&s->calls[CONTROL], s->job.err, s->job.why.text);
    else if (verdict == NULL || verdict->failure != NULL)
        grpc_finish(&s->calls[CONTROL], ERR_MALFORMED,
                    verdict != NULL ? verdict->failure->message : NULL);
    else
        answer_control(s);
    message_free(verdict);
    grpc_answer(&s->calls[RETURN], NULL);
}

static void end(struct solve *s)
{
    grpc_finish(&s->calls[STATUS], 0, NULL);
    for (size_t i = 0; i < PART_COUNT; i++)
        grpc_finish(&s->calls[i], ERR_CLOSED, "the build was cancelled");
    build_job_deinit(&s->job);
    actor_free(&s->actor);
}

static void turn(struct actor *a)
{
    struct solve *s = (struct solve *)a;
    bool is_open = s->has_come[CONTROL] && s->has_come[STATUS];
    bool is_lost = !is_open && actor_is_late(a);

    for (size_t i = 0; i < PART_COUNT; i++)
        is_lost |= s->calls[i] != NULL && s->calls[i]->is_over;
    if (is_lost || s->has_come[RETURN])
        build_job_cancel(&s->job);
    else if (is_open && s->has_come[BRIDGE] && s->job.phase == JOB_NEW)
        start(s);
    build_job_turn(&s->job, is_open && grpc_is_backed_up(s->calls[STATUS]));
    if (build_job_is_busy(&s->job))
        return;
    if (s->job.err < 0)
        grpc_finish(&s->calls[BRIDGE], s->job.err, s->job.why.text);
    else if (s->job.phase == JOB_ENDED && s->calls[BRIDGE] != NULL)
        answer_bridge(s);
    if (is_open && s->has_come[RETURN])
        take_verdict(s);
    else if (!is_lost)
        return;
    end(s);
}

/* --- Calls */

static void join(struct api *api, const char *id, enum part part, struct grpc_call *call)
{
    struct solve *s = actor_find(api, turn, id);
    struct errmsg why = { "the gRPC call has no build ID" };

    if (s == NULL && id[0] != '\0')
        s = actor_new(api, sizeof(*s), turn, id, &why);
    if (s == NULL || s->has_come[part]) {
        grpc_finish(&call, ERR_INVALID,
                    s == NULL ? why.text : "a second request in one build: " ORDER_WAY_OUT);
        return;
    }
    s->calls[part] = call;
    s->has_come[part] = true;
    actors_wake(api);
}

void serve_solve(struct api *api, struct grpc_call *call)
{
    Bk__Solve *solve = MESSAGE_UNPACK(solve, grpc_message(call));

    if (solve != NULL && (solve->graph != NULL || solve->frontend[0] != '\0'))
        grpc_finish(&call, ERR_UNSUPPORTED,
                    "a build without the calls of LLBBridge: " ORDER_WAY_OUT);
    else
        join(api, solve != NULL ? solve->id : "", CONTROL, call);
    message_free(solve);
}

void serve_status(struct api *api, struct grpc_call *call)
{
    Bk__Text *id = MESSAGE_UNPACK(text, grpc_message(call));

    join(api, id != NULL ? id->text : "", STATUS, call);
    message_free(id);
}

void serve_bridge_solve(struct api *api, struct grpc_call *call)
{
    join(api, call->build_id, BRIDGE, call);
}

void serve_return(struct api *api, struct grpc_call *call)
{
    join(api, call->build_id, RETURN, call);
}
