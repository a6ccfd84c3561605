/* node/daemon/api/buildkit/request.c - Serves POST /build and /build/cancel. Version 1 answers with the classic builder's
 * lines, version 2 with BuildKit's messages in JSON.
 *
 * Errors before the first image or step are plain answers; later ones end the stream.
 * A client that disconnects cancels the build. */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/text/reference.h"
#include "base/utf8.h"
#include "node/daemon/api/buildkit/job.h"
#include "node/daemon/api/buildkit/query.h"
#include "node/daemon/api/images/pull.h"

#define PRINT_LEN_MAX (1 * MIB) /* of one event */

struct build {
    struct actor actor; /* has the name `buildid` */
    struct build_job job;
    bool is_quiet;
    struct buf output; /* the start of a character whose rest has not arrived */
};

static void on_gone(struct request *r)
{
    if (r->stream.source != NULL)
        actors_wake(r->api);
}

static void on_hold(struct request *r, UNUSED bool is_held)
{
    on_gone(r);
}

static void open_stream(struct build_job *j)
{
    if (!request_is_over(j->request))
        (void)stream_open(j->request, "application/json"); /* the next turn sees a failure */
}

static void send_line(struct build *b, json_t *line)
{
    open_stream(&b->job);
    (void)stream_json(b->job.request, line); /* a failure ends the stream */
}

/* --- Version 1 */

static void print(struct build *b, json_t *text)
{
    send_line(b, json_pack("{s:o}", "stream", text));
}

/* How many bytes at the end may be the start of a longer character. */
static size_t unfinished_len(const uint8_t *bytes, size_t len)
{
    for (size_t n = 1; n <= MIN(len, 3u); n++)
        if (bytes[len - n] >= 0xc0)
            return utf8_sequence_len(slice_of(bytes + len - n, n)) == 0 ? n : 0;
    return 0;
}

static void print_event(struct build_job *j, const struct build_event *e)
{
    struct build *b = CONTAINER_OF(j, struct build, job);
    struct buf *out = &b->output;
    size_t len;

    open_stream(j);
    if (b->is_quiet)
        return;
    if (e->kind == BUILD_STEP_BEGINS)
        buf_putf(out, "Step %u/%u : %.100000s\n", e->step, e->step_count, e->instruction);
    else if (e->kind == BUILD_STEP_IS_CACHED)
        buf_put_str(out, " ---> Using cache\n");
    else if (e->kind == BUILD_STEP_IS_DONE)
        buf_put_str(out, " ---> Done\n"); /* dockerd names the step's image; there is none */
    else if (e->kind == BUILD_STEP_HAS_CONTAINER)
        buf_putf(out, " ---> Running in %.12s\n", (const char *)e->text.ptr);
    else if (e->kind == BUILD_STEP_DROPS_CONTAINER)
        buf_putf(out, " ---> Removed intermediate container %.12s\n", (const char *)e->text.ptr);
    else if (e->kind == BUILD_STEP_PRINTS || e->kind == BUILD_WARNS)
        buf_put(out, e->text.ptr, e->text.len);
    if (e->kind == BUILD_WARNS)
        buf_put_byte(out, '\n');
    len = out->len - (e->kind == BUILD_STEP_PRINTS ? unfinished_len(out->ptr, out->len) : 0);
    if (len > 0)
        print(b, text_json(slice_of(out->ptr, len)));
    buf_consume(out, len);
}

/* Clients look for these lines. */
static void print_image(struct build *b)
{
    const struct str_list *names = &b->job.order.options.names;
    const struct digest *id = &b->job.image_id;

    send_line(b, json_pack("{s:{s:s}}", "aux", "ID", id->text));
    if (b->is_quiet)
        return;
    print(b, json_sprintf("Successfully built %.12s\n", digest_hex(id)));
    for (size_t i = 0; i < names->count; i++) {
        const char *name = reference_familiar(names->items[i]);

        print(b, json_sprintf("Successfully tagged %s%s\n", name,
                              reference_untagged(name).len == strlen(name) ? ":latest" : ""));
    }
}

/* --- Version 2 */

static void send_status(void *owner, const Bk__Status *status)
{
    struct buf packed;
    size_t cap;
    char *text;

    buf_init(&packed, PRINT_LEN_MAX);
    message_pack(&packed, status);
    cap = sodium_base64_encoded_len(packed.len, sodium_base64_VARIANT_ORIGINAL);
    text = buf_error(&packed) == 0 ? malloc(cap) : NULL;
    if (text != NULL)
        (void)sodium_bin2base64(text, cap, packed.ptr, packed.len, sodium_base64_VARIANT_ORIGINAL);
    send_line(owner, json_pack("{s:s,s:s}", "id", "moby.buildkit.trace", "aux", text));
    free(text);
    buf_deinit(&packed);
}

/* The body of a second request, which waits for its build. */
struct context {
    struct actor actor;
    int fd; /* -1: taken */
};

static void context_turn(struct actor *a)
{
    const struct context *c = (struct context *)a;

    if (c->fd < 0 || actor_is_late(a)) {
        fd_close(c->fd);
        actor_free(a);
    }
}

static void offer_context(struct request *r, const char *build_id)
{
    struct context *c = actor_new(r->api, sizeof(*c), context_turn, build_id, &r->err);

    if (c == NULL)
        reply_error(r, ERR_UNAVAILABLE, r->err.text);
    else if ((c->fd = upload_open(r)) >= 0)
        reply_empty(r, MHD_HTTP_OK); /* is sent after the body */
}

static void await_context(struct build *b)
{
    struct context *c = actor_find(b->actor.api, context_turn, b->actor.name);

    if (c != NULL && c->fd >= 0) {
        str_clear(&b->job.order.options.context);
        build_job_start(&b->job, &b->actor, c->fd);
        c->fd = -1;
    } else if (actor_is_late(&b->actor)) {
        build_job_fail(&b->job, errmsg_set(&b->job.why, ERR_TIMEOUT,
                                           "remote: the build context was not uploaded in time; "
                                           "send it in a request with buildid=" QUERY_UPLOAD ":%s",
                                           b->actor.name));
    }
}

/* --- Both */

/* A classic client exits with the code of the RUN that has failed. */
static void report_failure(struct build *b)
{
    const struct build_job *j = &b->job;
    json_auto_t *text = text_json(slice_of_str(j->why.text));

    if (j->exit_code > 0 && j->order.options.is_classic)
        send_line(b, json_pack("{s:{s:i,s:O},s:O}", "errorDetail", "code", j->exit_code, "message",
                               text, "error", text));
    else
        progress_fail(j->request, j->err, j->why.text);
    stream_end(j->request, 0);
}

static void report(struct build *b)
{
    struct build_job *j = &b->job;

    if (j->err < 0) {
        report_failure(b);
        return;
    }
    open_stream(j);
    if (j->order.options.is_classic)
        print_image(b);
    else if (j->image_id.text[0] != '\0')
        send_line(b,
                  json_pack("{s:s,s:{s:s}}", "id", "moby.image.id", "aux", "ID", j->image_id.text));
    if (b->is_quiet)
        print(b, json_sprintf("%s\n", j->image_id.text));
    stream_end(j->request, 0);
}

/* docker 20.10 hangs if it is refused while it still opens its session. */
static bool is_too_early(const struct build *b)
{
    const char *session = b->job.order.session;

    return !request_is_over(b->job.request) && !str_is_empty(session) &&
           session_claim(b->actor.api, session) == NULL && !actor_is_late(&b->actor);
}

static void turn(struct actor *a)
{
    struct build *b = (struct build *)a;
    struct request *r = b->job.request;

    if (request_is_over(r) && !r->stream.open)
        build_job_cancel(&b->job);
    if (b->job.phase == JOB_NEW)
        await_context(b);
    build_job_turn(&b->job, r->stream.out.is_held);
    if (b->job.phase != JOB_ENDED || is_too_early(b))
        return;
    report(b);
    r->stream.source = NULL;
    request_release(r);
    buf_deinit(&b->output);
    build_job_deinit(&b->job);
    actor_free(a);
}

static int start(struct build *b, struct request *r)
{
    const struct build_options *o = &b->job.order.options;
    int fd = -1, rc = query_order(r, &b->job.order);

    if (rc < 0)
        return errmsg_set(&b->job.why, rc, "%s", r->err.text);
    if (str_is_empty(o->context) && (fd = upload_open(r)) < 0)
        return ERR_CLOSED;
    if (o->is_classic) {
        b->job.on_event = print_event;
        b->job.on_image = open_stream;
    } else {
        b->job.progress = (struct progress){ .send = send_status, .owner = b };
    }
    if (strcmp(str_or_empty(o->context), QUERY_UPLOAD) != 0)
        build_job_start(&b->job, &b->actor, fd);
    return 0;
}

void handle_build(struct request *r)
{
    const char *id = str_or_empty(request_query(r, "buildid"));
    struct build *b;
    int rc;

    if (request_runtime(r) == NULL)
        return;
    if (role_has_scope(r->role) && id[0] != '\0') { /* it could be that of another client's build */
        reply_status(r, MHD_HTTP_FORBIDDEN, "buildid: needs the role admin; set DOCKER_BUILDKIT=0");
        return;
    }
    if (strncmp(id, QUERY_UPLOAD ":", strlen(QUERY_UPLOAD ":")) == 0) {
        offer_context(r, id + strlen(QUERY_UPLOAD ":"));
        return;
    }
    b = actor_new(r->api, sizeof(*b), turn, id, &r->err);
    if (b == NULL) {
        reply_error(r, ERR_UNAVAILABLE, r->err.text);
        return;
    }
    request_hold(r);
    r->stream.source = b;
    r->stream.on_gone = on_gone;
    r->stream.on_hold = on_hold;
    b->job.request = r;
    b->is_quiet = request_flag(r, "q");
    buf_init(&b->output, PRINT_LEN_MAX);
    rc = start(b, r);
    if (rc < 0)
        build_job_fail(&b->job, rc);
}

void handle_build_cancel(struct request *r)
{
    struct build *b = actor_find(r->api, turn, request_query(r, "id"));

    if (b != NULL) { /* else it has ended */
        build_job_cancel(&b->job);
        actors_wake(r->api);
    }
    reply_empty(r, MHD_HTTP_OK);
}
