/* node/daemon/api/images/pull.c - Pulls an image for a client of the API.
 *
 * In a cluster the steps are to inspect the local image, resolve the name, fetch by digest and tag.
 * Outside a cluster they are to inspect and pull. */
#include "node/daemon/api/images/pull.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/fields/json_builder.h"
#include "base/utf8.h"
#include "node/daemon/api/images/auth.h"
#include "node/daemon/api/images/query.h"

/* What the name means, here and where it was looked up. */
struct pull {
    struct pull_client client;
    enum pull_policy policy;
    char name[IMAGE_NAME_MAX];
    char pinned[IMAGE_NAME_MAX + 80]; /* the name with `digest` */
    char before[80], digest[80];      /* before: "" if the image was not here */
};

json_t *text_json(struct slice bytes)
{
    json_t *text = NULL;
    struct buf clean;

    buf_init(&clean, 3 * bytes.len + 1);
    if (utf8_clean(bytes, &clean) == 0 && buf_append_byte(&clean, 0) == 0)
        text = json_stringn((const char *)clean.ptr, clean.len - 1);
    buf_deinit(&clean);
    return text;
}

void progress_fail(struct request *r, int err, const char *message)
{
    json_auto_t *text =
        text_json(slice_of_str(message != NULL && message[0] != '\0' ? message : err_text(err)));

    if (!request_is_over(r))
        reply_error(r, err, json_string_value(text));
    else
        (void)stream_json(
            r, json_pack("{s:{s:O},s:O}", "errorDetail", "message", text, "error", text));
    stream_end(r, 0);
}

/* The answer begins with the first progress, so that an image that cannot be had is a plain error. False:
 * the client has gone, or wants a quiet build. */
static bool begin_answer(struct request *r)
{
    if (r == NULL)
        return false;
    if (r->stream.open)
        return !request_flag(r, "q");
    return !request_is_over(r) && stream_open(r, "application/json");
}

static void on_progress(void *owner, const struct pull_progress *p)
{
    static const char *const texts[] = { "Resolving", "Downloading", "Verifying Checksum",
                                         "Extracting", "Pull complete" };
    const struct pull_client *client = &((struct pull *)owner)->client;
    struct request *r = client->request;
    const char *digest = strncmp(p->digest, "sha256:", 7) == 0 ? p->digest + 7 : p->digest;
    struct json_builder b = { 0 };

    if (p->phase == PULL_POSTPONED)
        return; /* the error follows */
    if (r == NULL)
        client->on_progress(client->owner, p);
    /* The client draws what arrives; when it is slow, it misses steps and not the end. */
    if (!begin_answer(r) || r->stream.out.is_held)
        return;
    json_put_text(&b, "status", texts[p->phase]);
    json_put_int(&b, "progressDetail.current", (int64_t)p->current);
    json_put_int(&b, "progressDetail.total", (int64_t)p->total);
    json_put(&b, "id", json_sprintf("%.12s", digest));
    (void)stream_json(r, json_built(&b));
}

static bool is_wanted(const struct pull *p)
{
    return p->client.request != NULL ? p->client.request->conn != NULL : !p->client.api->closing;
}

static void end(struct pull *p, int err, const char *message)
{
    p->client.done(p->client.owner, err, message);
    json_decref(p->client.credentials);
    free(p);
}

static void on_stored(void *owner, int err, const char *message)
{
    struct pull *p = owner;
    const char *status =
        strcmp(p->before, p->digest) != 0 ? "Downloaded newer image" : "Image is up to date";

    if (err == 0)
        events_repository(p->client.api, "pull", p->name);
    if (err == 0 && begin_answer(p->client.request)) {
        (void)stream_json(p->client.request, json_pack("{s:s+}", "status", "Digest: ", p->digest));
        (void)stream_json(
            p->client.request,
            json_pack("{s:o}", "status", json_sprintf("Status: %s for %s", status, p->name)));
    }
    end(p, err, message);
}

static void on_fetched(void *owner, int err, const char *why)
{
    struct pull *p = owner;

    if (err < 0 || strchr(p->name, '@') != NULL)
        on_stored(p, err, why);
    else
        runtime_image_tag(p->client.api->cfg.runtime, p->pinned, p->name, IMAGE_NAMER_UNKNOWN,
                          on_stored, p);
}

/* By digest, so that the nodes that have it are asked first. */
static void on_pulled(void *owner, int err, const char *message, const struct image_info *image);

static void on_resolved(void *owner, int err, const char *why, const struct distribution_info *info)
{
    struct pull *p = owner;
    const struct api_backend *b = &p->client.api->cfg.backend;
    bool has_digest = strchr(p->name, '@') != NULL;

    if (err == -EREMOTEIO && is_wanted(p)) { /* unlike an inquiry, a pull waits and tries again */
        runtime_image_pull(p->client.api->cfg.runtime, p->name, &p->client.auth, on_progress,
                           on_pulled, p);
        return;
    }
    /* A build that only lacks its base has not asked for the registry's present one. */
    if (info != NULL && p->policy == PULL_IF_MISSING)
        err = 0;
    if (err < 0 || !is_wanted(p)) {
        end(p, err < 0 ? err : ERR_CLOSED, why);
        return;
    }
    if (why[0] != '\0' && begin_answer(p->client.request))
        (void)stream_json(p->client.request, json_pack("{s:s+}", "status", "Warning: ", why));
    (void)snprintf(p->digest, sizeof(p->digest), "%s", info->digest);
    if (strcmp(p->before, p->digest) == 0) {
        on_stored(p, 0, "");
        return;
    }
    (void)snprintf(p->pinned, sizeof(p->pinned), "%s%s%s", p->name, has_digest ? "" : "@",
                   has_digest ? "" : p->digest);
    b->fetch_image(b->ctx, p->pinned, &p->client.auth, on_progress, on_fetched, p);
}

static const char *digest_of(const struct image_info *image)
{
    return image->index_digest[0] != '\0' ? image->index_digest : image->manifest_digest;
}

static void on_pulled(void *owner, int err, const char *message, const struct image_info *image)
{
    struct pull *p = owner;

    if (err == 0)
        (void)snprintf(p->digest, sizeof(p->digest), "%s", digest_of(image));
    on_stored(p, err, message);
}

static void on_inspected(void *owner, int err, UNUSED const char *message,
                         const struct image_info *image)
{
    struct pull *p = owner;
    const struct api_backend *b = &p->client.api->cfg.backend;
    struct api_status st = { 0 };

    if (!is_wanted(p) || (err == 0 && p->policy == PULL_IF_MISSING)) {
        end(p, !is_wanted(p) ? ERR_CLOSED : 0, "");
        return;
    }
    if (err == 0)
        (void)snprintf(p->before, sizeof(p->before), "%s", digest_of(image));
    b->status(b->ctx, &st);
    if (b->resolve_image != NULL && b->fetch_image != NULL && st.membership == API_ACTIVE)
        b->resolve_image(b->ctx, p->name, "", &p->client.auth, on_resolved, p);
    else
        runtime_image_pull(p->client.api->cfg.runtime, p->name, &p->client.auth, on_progress,
                           on_pulled, p);
}

void image_pull_for(const struct pull_client *client, const char *name, enum pull_policy policy)
{
    struct pull *p = malloc(sizeof(*p));

    if (p == NULL) {
        json_decref(client->credentials);
        client->done(client->owner, -ENOMEM, "");
        return;
    }
    *p = (struct pull){ .client = *client, .policy = policy };
    if (snprintf(p->name, sizeof(p->name), "%s", name) >= IMAGE_NAME_MAX)
        end(p, ERR_INVALID, "image name is longer than 512 bytes");
    else
        runtime_image_inspect(client->api->cfg.runtime, name, on_inspected, p);
}

json_t *pull_credentials(const struct request *r, const char *name, struct registry_auth *out)
{
    const char *by_registry = request_header(r, "X-Registry-Config");

    return by_registry != NULL ? auth_parse_config(by_registry, name, out)
                               : auth_parse(request_header(r, "X-Registry-Auth"), out);
}

void image_pull(struct request *r, const char *name, api_done done)
{
    struct pull_client client = { .api = r->api, .request = r, .done = done, .owner = r };

    client.credentials = pull_credentials(r, name, &client.auth);
    image_pull_for(&client, name, PULL_ALWAYS);
}
