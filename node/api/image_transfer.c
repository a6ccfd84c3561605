/* node/api/image_transfer.c - Images in and out: load, import, pull, save.
 *
 * Archives stream through a socket pair between the connection and the runtime's own threads:
 * upload.c on the way in, download.c on the way out. */
#include <stdio.h>
#include <stdlib.h>

#include "base/attr.h"
#include "base/err.h"
#include "node/api/api_impl.h"
#include "node/api/auth.h"
#include "node/api/download.h"
#include "node/api/image_json.h"
#include "node/api/platform.h"

#define NAMES_MAX    128 /* of one save */
#define NAME_LEN_MAX 512

/* --- Load ----------------------------------------------------------------------------------- */

static void on_image(void *owner, const char *image_id, const char *name)
{
    struct request *r = owner;
    json_t *line = name != NULL && name[0] != '\0'
                       ? json_sprintf("Loaded image: %s\n", image_familiar_name(name))
                       : json_sprintf("Loaded image ID: %s\n", image_id);
    json_t *object = json_pack("{s:o}", "stream", line);
    char *text = object != NULL ? json_dumps(object, JSON_COMPACT) : NULL;

    events_image(r->api, "load", image_id, name != NULL && name[0] != '\0' ? name : image_id);
    if (text != NULL && buf_append_str(&r->body, text) == 0)
        IGNORE(buf_append_str(&r->body, "\r\n")); /* too many images to name are not named */
    free(text);
    json_decref(object);
}

static void on_loaded(void *owner, int err, const char *message)
{
    struct request *r = owner;

    if (!request_is_over(r) && err < 0) {
        reply_error(r, err, message);
    } else if (!request_is_over(r)) {
        if (buf_append_byte(&r->body, 0) < 0)
            reply_error(r, -ENOMEM, NULL);
        else
            reply_text(r, MHD_HTTP_OK, "application/json", (const char *)r->body.ptr);
    }
    request_release(r);
}

void handle_image_load(struct request *r)
{
    struct runtime *rt = request_runtime(r);
    int fd = rt != NULL ? upload_open(r) : -1;

    if (fd < 0)
        return;
    request_hold(r);
    runtime_image_load(rt, NULL, fd, NULL, on_image, on_loaded, r);
}

/* --- Import --------------------------------------------------------------------------------- */

static void on_imported(void *owner, int err, const char *message, const struct image_info *image)
{
    struct request *r = owner;

    if (err == 0)
        events_image(r->api, "import", image->id,
                     image->names[0] != NULL ? image->names[0] : image->id);
    reply_result_json(r, err, message, MHD_HTTP_OK,
                      err < 0 ? NULL : json_pack("{s:s}", "status", image->id));
}

/* "repo[:tag]" of two parameters; false: too long. */
static bool join_name(const struct request *r, const char *repo, char out[NAME_LEN_MAX])
{
    const char *tag = request_query(r, "tag");
    const char *mark = tag == NULL || tag[0] == '\0'     ? ""
                       : strncmp(tag, "sha256:", 7) == 0 ? "@"
                                                         : ":";
    int n = snprintf(out, NAME_LEN_MAX, "%s%s%s", repo, mark, tag != NULL ? tag : "");

    return n > 0 && n < NAME_LEN_MAX;
}

static void import(struct request *r, struct runtime *rt, const char *source)
{
    const char *repo = request_query(r, "repo");
    char name[NAME_LEN_MAX] = "";
    int fd;

    if (strcmp(source, "-") != 0) {
        reply_status(r, MHD_HTTP_NOT_IMPLEMENTED,
                     "import from %.200s: importing from a URL is not supported; download the "
                     "archive and use fromSrc=-",
                     source);
        return;
    }
    if (repo != NULL && repo[0] != '\0' && !join_name(r, repo, name)) {
        reply_status(r, MHD_HTTP_BAD_REQUEST, "image name is longer than %d bytes", NAME_LEN_MAX);
        return;
    }
    fd = upload_open(r);
    if (fd < 0)
        return;
    request_hold(r);
    runtime_image_import(rt, NULL, fd, name[0] != '\0' ? name : NULL, NULL, on_imported, r);
}

/* --- Pull ----------------------------------------------------------------------------------- */

/* The answer begins with the first progress, so that an image that cannot be had is a plain error. False:
 * the client has gone. */
static bool begin_answer(struct request *r)
{
    return r->stream.open || (!request_is_over(r) && stream_open(r, "application/json"));
}

static void on_progress(void *owner, const struct pull_progress *p)
{
    static const char *const texts[] = { "Resolving", "Downloading", "Verifying Checksum",
                                         "Extracting", "Pull complete" };
    struct request *r = owner;
    const char *digest = strncmp(p->digest, "sha256:", 7) == 0 ? p->digest + 7 : p->digest;

    /* The client draws what arrives; when it is slow, it misses steps and not the end. */
    if (begin_answer(r) && !r->stream.held)
        (void)stream_json(r, json_pack("{s:s,s:{s:I,s:I},s:s%}", "status", texts[p->phase],
                                       "progressDetail", "current", (json_int_t)p->current, "total",
                                       (json_int_t)p->total, "id", digest,
                                       MIN(strlen(digest), (size_t)12)));
}

static void end_pull(struct request *r, int err, const char *message, const char *digest,
                     const char *status)
{
    if (err < 0 && !request_is_over(r)) {
        reply_error(r, err, message);
    } else if (err < 0) {
        const char *text = message != NULL && message[0] != '\0' ? message : err_text(err);

        (void)stream_json(
            r, json_pack("{s:{s:s},s:s}", "errorDetail", "message", text, "error", text));
    } else if (begin_answer(r)) {
        (void)stream_json(r, json_pack("{s:o}", "status", json_sprintf("Digest: %s", digest)));
        (void)stream_json(r, json_pack("{s:o}", "status", json_sprintf("Status: %s", status)));
    }
    stream_end(r);
    request_release(r);
}

static const char *digest_of(const struct image_info *image)
{
    return image->index_digest[0] != '\0' ? image->index_digest : image->manifest_digest;
}

/* Of a pull: what the name means, here and where it was looked up. */
struct pull {
    char name[NAME_LEN_MAX];
    char pinned[NAME_LEN_MAX + 80]; /* the name with `digest` */
    char before[80], digest[80];    /* before: "" if the image was not here */
};

static void end_known(struct request *r, int err, const char *message)
{
    const struct pull *p = r->state;
    bool is_new = strcmp(p->before, p->digest) != 0;
    char status[NAME_LEN_MAX + 64];

    if (err == 0)
        events_repository(r->api, "pull", p->name);
    (void)snprintf(status, sizeof(status), "%s for %s",
                   is_new ? "Downloaded newer image" : "Image is up to date", p->name);
    end_pull(r, err, message, p->digest, status);
}

static void on_named(void *owner, int err, const char *message)
{
    end_known(owner, err, message);
}

static void on_fetched(void *owner, int err, const char *why)
{
    struct request *r = owner;
    const struct pull *p = r->state;

    if (err < 0 || strchr(p->name, '@') != NULL)
        end_known(r, err, why);
    else
        runtime_image_tag(r->api->cfg.runtime, p->pinned, p->name, on_named, r);
}

/* By digest, so that the nodes that have it are asked first. */
static void on_resolved(void *owner, int err, const char *why, const struct distribution_info *info)
{
    struct request *r = owner;
    const struct api_backend *b = &r->api->cfg.backend;
    struct pull *p = r->state;
    struct registry_auth auth;
    json_t *held;

    if (err < 0 || r->conn == NULL) {
        end_pull(r, err < 0 ? err : ERR_CLOSED, why, "", "");
        return;
    }
    (void)snprintf(p->digest, sizeof(p->digest), "%s", info->digest);
    if (strcmp(p->before, p->digest) == 0) {
        end_known(r, 0, "");
        return;
    }
    (void)snprintf(p->pinned, sizeof(p->pinned), "%s%s%s", p->name,
                   strchr(p->name, '@') != NULL ? "" : "@",
                   strchr(p->name, '@') != NULL ? "" : p->digest);
    held = auth_parse(request_header(r, "X-Registry-Auth"), &auth);
    b->fetch_image(b->ctx, p->pinned, &auth, on_progress, on_fetched, r);
    json_decref(held);
}

static void on_pulled(void *owner, int err, const char *message, const struct image_info *image)
{
    struct request *r = owner;
    struct pull *p = r->state;

    if (err == 0)
        (void)snprintf(p->digest, sizeof(p->digest), "%s", digest_of(image));
    end_known(r, err, message);
}

/* Each pull looks the tag up again. */
static void on_inspected(void *owner, int err, const char *message, const struct image_info *image)
{
    struct request *r = owner;
    const struct api_backend *b = &r->api->cfg.backend;
    struct pull *p = r->state;
    struct registry_auth auth;
    struct api_status st;
    json_t *held;

    (void)message;
    if (err == 0)
        (void)snprintf(p->before, sizeof(p->before), "%s", digest_of(image));
    held = auth_parse(request_header(r, "X-Registry-Auth"), &auth);
    request_status(r, &st);
    if (b->resolve_image != NULL && b->fetch_image != NULL && st.membership == API_ACTIVE)
        b->resolve_image(b->ctx, p->name, &auth, on_resolved, r);
    else
        runtime_image_pull(r->api->cfg.runtime, p->name, &auth, on_progress, on_pulled, r);
    json_decref(held);
}

static void pull(struct request *r, struct runtime *rt, const char *image)
{
    char name[NAME_LEN_MAX];
    struct pull *p;

    if (!join_name(r, image, name)) {
        reply_status(r, MHD_HTTP_BAD_REQUEST, "image name is longer than %d bytes", NAME_LEN_MAX);
        return;
    }
    if (platform_check(request_query(r, "platform"), &r->err) < 0) {
        reply_error(r, ERR_UNSUPPORTED, r->err.text);
        return;
    }
    p = request_state(r, sizeof(*p));
    if (p == NULL)
        return;
    memcpy(p->name, name, sizeof(name));
    request_hold(r);
    runtime_image_inspect(rt, p->name, on_inspected, r);
}

void handle_image_create(struct request *r)
{
    struct runtime *rt = request_runtime(r);
    const char *source = request_query(r, "fromSrc"), *image = request_query(r, "fromImage");

    if (rt == NULL)
        return;
    if (source != NULL && source[0] != '\0')
        import(r, rt, source);
    else if (image != NULL && image[0] != '\0')
        pull(r, rt, image);
    else
        reply_status(r, MHD_HTTP_BAD_REQUEST, "fromImage=NAME or fromSrc=- is required");
}

/* --- Save ----------------------------------------------------------------------------------- */

static void save(struct request *r, const char *const *names)
{
    struct runtime *rt = request_runtime(r);
    int fd = rt != NULL ? download_open(r) : -1;

    if (fd >= 0)
        runtime_image_save(rt, names, fd, download_done, r);
}

void handle_image_save(struct request *r)
{
    save(r, (const char *const[]){ r->args[0], NULL });
}

struct names {
    const char *items[NAMES_MAX + 1];
    size_t count;
};

static enum MHD_Result add_name(void *cls, enum MHD_ValueKind kind, const char *key,
                                const char *value)
{
    struct names *n = cls;

    (void)kind;
    if (strcmp(key, "names") == 0 && value != NULL && n->count < NAMES_MAX)
        n->items[n->count++] = value;
    return MHD_YES;
}

void handle_image_save_many(struct request *r)
{
    struct names n = { 0 };

    (void)MHD_get_connection_values(r->conn, MHD_GET_ARGUMENT_KIND, add_name, &n);
    if (n.count == 0)
        reply_status(r, MHD_HTTP_BAD_REQUEST, "names is required: at least one image");
    else
        save(r, n.items);
}
