/* node/daemon/api/images/push.c - Serves POST /images/NAME/push, which sends an image to its registry. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/reference.h"
#include "node/daemon/api/http/platform.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/images/auth.h"
#include "node/daemon/api/images/pull.h"

#define NAME_LEN_MAX 512

struct push {
    char name[NAME_LEN_MAX]; /* with the tag */
    const char *tag;
};

/* The answer begins with the first progress, so that a missing image or a refusal is a plain error. */
static void begin_answer(struct request *r)
{
    const struct push *p = r->state;

    if (!r->stream.open && !request_is_over(r) && stream_open(r, "application/json"))
        (void)stream_json(r, json_pack("{s:o}", "status",
                                       json_sprintf("The push refers to repository [%.*s]",
                                                    (int)(p->tag - 1 - p->name), p->name)));
}

static void on_progress(void *owner, const struct pull_progress *p)
{
    const char *text = p->phase == PUSH_SENDING     ? "Pushing"
                       : p->phase == PUSH_WAS_THERE ? "Layer already exists"
                                                    : "Pushed";
    struct request *r = owner;
    json_auto_t *detail = p->phase == PUSH_SENDING
                              ? json_pack("{s:I,s:I}", "current", (json_int_t)p->current, "total",
                                          (json_int_t)p->total)
                              : json_object();

    begin_answer(r);
    /* The client draws what arrives; when it is slow, it misses steps and not the end. Without a
     * terminal it prints only lines that have no numbers. */
    if (!r->stream.out.is_held)
        (void)stream_json(r, json_pack("{s:s,s:O,s:s%}", "status", text, "progressDetail", detail,
                                       "id", p->digest + strlen("sha256:"), (size_t)12));
}

static void on_pushed(void *owner, int err, const char *message, const char *digest, uint64_t size)
{
    struct request *r = owner;
    const struct push *p = r->state;

    if (err < 0) {
        progress_fail(r, err, message);
    } else {
        begin_answer(r);
        events_repository(r->api, "push", p->name);
        (void)stream_json(r, json_pack("{s:o}", "status",
                                       json_sprintf("%s: digest: %s size: %llu", p->tag, digest,
                                                    (unsigned long long)size)));
        (void)stream_json(r, json_pack("{s:{s:s,s:s,s:I}}", "aux", "Tag", p->tag, "Digest", digest,
                                       "Size", (json_int_t)size));
    }
    stream_end(r, 0);
    request_release(r);
}

void handle_image_push(struct request *r)
{
    struct runtime *rt = request_runtime(r);
    const char *tag = request_query(r, "tag"), *name = r->args[0];
    int len = (int)reference_untagged(name).len;
    struct registry_auth auth;
    struct push *p;
    json_t *held;

    if (rt == NULL)
        return;
    if (strchr(name, '@') != NULL) {
        reply_status(r, MHD_HTTP_BAD_REQUEST, "cannot push a digest reference; name a tag");
        return;
    }
    if (str_is_empty(tag) && name[len] == ':')
        tag = name + len + 1;
    if (str_is_empty(tag)) {
        reply_status(r, MHD_HTTP_BAD_REQUEST,
                     "tag: is required; pushing all tags at once is not supported");
        return;
    }
    if (platform_check(request_query(r, "platform"), &r->err) < 0) {
        reply_error(r, ERR_UNSUPPORTED, r->err.text);
        return;
    }
    p = request_state(r, sizeof(*p));
    if (p == NULL)
        return;
    if (snprintf(p->name, sizeof(p->name), "%.*s:%s", len, name, tag) >= (int)sizeof(p->name)) {
        reply_status(r, MHD_HTTP_BAD_REQUEST, "image name is longer than %d bytes", NAME_LEN_MAX);
        return;
    }
    p->tag = strrchr(p->name, ':') + 1;
    held = auth_parse(request_header(r, "X-Registry-Auth"), &auth);
    request_hold(r);
    runtime_image_push(rt, p->name, &auth, on_progress, on_pushed, r);
    json_decref(held);
}
