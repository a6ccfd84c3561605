/* node/api/image_transfer.c - Images in and out: load, import, pull, save.
 *
 * Archives stream through a socket pair between the connection and the runtime's own threads:
 * upload.c on the way in, struct pump on the way out. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/err.h"
#include "node/api/api_impl.h"
#include "node/api/image_json.h"
#include "node/api/image_pull.h"
#include "node/api/image_query.h"

#define NAMES_MAX  128 /* of one save */
#define PUMP_BYTES (64 * KIB)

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

static void import(struct request *r, struct runtime *rt, const char *source)
{
    char name[IMAGE_NAME_MAX], *config;
    int fd;

    if (strcmp(source, "-") != 0) {
        reply_status(r, MHD_HTTP_NOT_IMPLEMENTED,
                     "import from %.200s: importing from a URL is not supported; download the "
                     "archive and use fromSrc=-",
                     source);
        return;
    }
    if (!query_image_name(r, "repo", name))
        return;
    config = query_changed_config(r, json_object());
    fd = config != NULL ? upload_open(r) : -1;
    if (fd >= 0) {
        request_hold(r);
        runtime_image_import(rt, NULL, fd, name[0] != '\0' ? name : NULL, config, on_imported, r);
    }
    free(config);
}

/* --- Pull ----------------------------------------------------------------------------------- */

static void on_pulled(void *owner, int err, const char *message)
{
    if (err < 0)
        progress_fail(owner, err, message);
    stream_end(owner);
    request_release(owner);
}

static void pull(struct request *r)
{
    char name[IMAGE_NAME_MAX];

    if (!query_image_name(r, "fromImage", name))
        return;
    request_hold(r);
    image_pull(r, name, PULL_ALWAYS, on_pulled);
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

/* Bytes that the runtime writes to one end go to the client from the other. The answer begins with
 * the first of them, so that an unknown image is still a clear error. */
struct pump {
    uv_poll_t poll; /* first: freed as it */
    struct request *r;
    int fd;
};

static void on_readable(uv_poll_t *poll, int status, int events);

static void on_pump_closed(uv_handle_t *handle)
{
    struct pump *p = handle->data;

    (void)close(p->fd); /* was only read */
    request_release(p->r);
    free(p);
}

static void close_pump(struct pump *p)
{
    p->r->stream.source = NULL;
    (void)uv_poll_stop(&p->poll); /* cannot fail */
    uv_close((uv_handle_t *)&p->poll, on_pump_closed);
}

static void hold_pump(struct request *r)
{
    struct pump *p = r->stream.source;

    if (p != NULL)
        (void)uv_poll_stop(&p->poll); /* cannot fail */
}

static void resume_pump(struct request *r)
{
    struct pump *p = r->stream.source;

    if (p != NULL && uv_poll_start(&p->poll, UV_READABLE, on_readable) < 0)
        stream_end(r);
}

static void abandon_pump(struct request *r)
{
    if (r->stream.source != NULL)
        close_pump(r->stream.source);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct pump *p = poll->data;
    struct request *r = p->r;
    uint8_t bytes[PUMP_BYTES];
    ssize_t n;

    (void)status; /* shows at the read */
    (void)events;
    n = read(p->fd, bytes, sizeof(bytes));
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (n > 0 && !r->stream.open && !request_is_over(r))
        (void)stream_open(r, "application/x-tar"); /* shows at the write */
    if (n > 0 && stream_write(r, slice_of(bytes, (size_t)n), slice_of("", 0)))
        return;
    close_pump(p);
    stream_end(r);
}

/* All that was written is in the pair by now, or read. Once bytes have gone to the client a failure
 * can only show as an archive that is cut short. */
static void on_saved(void *owner, int err, const char *message)
{
    struct request *r = owner;

    if (!request_is_over(r) && err < 0)
        reply_error(r, err, message);
    request_release(r);
}

static void save(struct request *r, const char *const *names)
{
    struct runtime *rt = request_runtime(r);
    struct pump *p;
    int fds[2];

    if (rt == NULL)
        return;
    p = calloc(1, sizeof(*p));
    if (p == NULL || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0) {
        free(p);
        reply_error(r, -ENOMEM, NULL);
        return;
    }
    p->r = r;
    p->fd = fds[0];
    if (uv_poll_init(r->api->cfg.loop, &p->poll, p->fd) < 0) {
        (void)close(fds[0]); /* nothing was written */
        (void)close(fds[1]);
        free(p);
        reply_error(r, -ENOMEM, NULL);
        return;
    }
    p->poll.data = p;
    request_hold(r); /* of the pump */
    r->stream.source = p;
    r->stream.on_hold = hold_pump;
    r->stream.on_resume = resume_pump;
    r->stream.on_gone = abandon_pump;
    resume_pump(r);
    request_hold(r);
    runtime_image_save(rt, names, fds[1], on_saved, r);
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
