/* node/daemon/api/images/transfer.c - Serves the requests that move images into and out of this host:
 * load, import, pull and save.
 *
 * Archives stream through a socket pair between the connection and the runtime's own threads:
 * upload.c on the way in, download.c on the way out. */
#include <stdio.h>
#include <stdlib.h>

#include "base/attr.h"
#include "base/text/reference.h"
#include "node/daemon/api/http/download.h"
#include "node/daemon/api/http/platform.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/images/pull.h"
#include "node/daemon/api/images/query.h"

#define URL_LEN_MAX 8192

/* --- Load ----------------------------------------------------------------------------------- */

static void on_image(void *owner, const char *image_id, const char *name)
{
    struct request *r = owner;
    json_t *line = name != NULL && name[0] != '\0'
                       ? json_sprintf("Loaded image: %s\n", reference_familiar(name))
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
        events_image_info(r->api, "import", image,
                          image->names[0] != NULL ? image->names[0] : image->id);
    reply_result_json(r, err, message, MHD_HTTP_OK,
                      err < 0 ? NULL : json_pack("{s:s}", "status", image->id));
}

/* An image for another architecture can be stored and pushed, though not run. */
static json_t *config_for(const char *platform)
{
    struct errmsg ignored;

    return platform_check(platform, &ignored) < 0
               ? json_pack("{s:s}", "architecture",
                           platform_architecture(platform + strlen("linux/")))
               : json_object();
}

static void import(struct request *r, struct runtime *rt, const char *source)
{
    bool is_sent = strcmp(source, "-") == 0;
    char name[IMAGE_NAME_MAX], url[URL_LEN_MAX + sizeof("http://")], *config;
    int fd;

    if (source[0] == '/' || strlen(source) > URL_LEN_MAX) {
        reply_status(r, MHD_HTTP_BAD_REQUEST,
                     "fromSrc %.200s: must be - or a URL of at most %d bytes", source, URL_LEN_MAX);
        return;
    }
    (void)snprintf(url, sizeof(url), "%s%s", strstr(source, "://") == NULL ? "http://" : "",
                   source);
    if (!query_image_name(r, "repo", name))
        return;
    config = query_changed_config(r, config_for(request_query(r, "platform")));
    fd = config != NULL && is_sent ? upload_open(r) : -1;
    if (is_sent ? fd >= 0 : config != NULL) {
        request_hold(r);
        runtime_image_import(rt, is_sent ? NULL : url, fd, name[0] != '\0' ? name : NULL, config,
                             on_imported, r);
    }
    free(config);
}

/* --- Pull ----------------------------------------------------------------------------------- */

static void on_pulled(void *owner, int err, const char *message)
{
    if (err < 0)
        progress_fail(owner, err, message);
    stream_end(owner, 0);
    request_release(owner);
}

static void pull(struct request *r)
{
    char name[IMAGE_NAME_MAX];

    if (!query_image_name(r, "fromImage", name))
        return;
    request_hold(r);
    image_pull(r, name, on_pulled);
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
        pull(r);
    else
        reply_status(r, MHD_HTTP_BAD_REQUEST, "fromImage=NAME or fromSrc=- is required");
}

/* --- Save ----------------------------------------------------------------------------------- */

static void on_saved_image(void *owner, int err, const char *message,
                           const struct image_info *image)
{
    struct request *r = owner;

    (void)message; /* the download reports it */
    if (err == 0)
        events_image_info(r->api, "save", image, image->id);
    request_release(r);
}

static void save(struct request *r, const char *const *names)
{
    struct runtime *rt = request_runtime(r);
    int fd = rt != NULL ? download_open(r) : -1;

    for (const char *const *name = names; fd >= 0 && *name != NULL; name++) {
        request_hold(r);
        runtime_image_inspect(rt, *name, on_saved_image, r);
    }
    if (fd >= 0)
        runtime_image_save(rt, names, fd, download_done, r);
}

void handle_image_save(struct request *r)
{
    save(r, (const char *const[]){ r->args[0], NULL });
}

struct names {
    const char **items; /* has room for all parameters, and NULL */
    size_t count;
};

static enum MHD_Result add_name(void *cls, UNUSED enum MHD_ValueKind kind, const char *key,
                                const char *value)
{
    struct names *n = cls;

    if (strcmp(key, "names") == 0 && value != NULL)
        n->items[n->count++] = value;
    return MHD_YES;
}

void handle_image_save_many(struct request *r)
{
    int count = MHD_get_connection_values(r->conn, MHD_GET_ARGUMENT_KIND, NULL, NULL);
    struct names n = { .items = request_state(r, ((size_t)count + 1) * sizeof(*n.items)) };

    if (n.items == NULL)
        return;
    (void)MHD_get_connection_values(r->conn, MHD_GET_ARGUMENT_KIND, add_name, &n);
    if (n.count == 0)
        reply_status(r, MHD_HTTP_BAD_REQUEST, "names is required: at least one image");
    else
        save(r, n.items);
}
