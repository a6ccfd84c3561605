/* Answers of the registry. */
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "runtime/serve/call.h"

static void answer(struct call *c, unsigned status, void *bytes, size_t len)
{
    CHECK(c->status == 0);
    c->status = status;
    c->response = MHD_create_response_from_buffer(len, bytes, MHD_RESPMEM_MUST_COPY);
}

void answer_empty(struct call *c, unsigned status)
{
    answer(c, status, NULL, 0);
}

void answer_bytes(struct call *c, unsigned status, const char *type, const struct buf *bytes)
{
    answer(c, status, bytes->ptr, bytes->len);
    answer_header(c, "Content-Type", "%s", type);
}

void answer_json(struct call *c, unsigned status, json_t *body)
{
    char *text = json_dumps(body, JSON_COMPACT);

    if (text == NULL)
        answer_empty(c, MHD_HTTP_INTERNAL_SERVER_ERROR);
    else
        answer(c, status, text, strlen(text));
    answer_header(c, "Content-Type", "application/json");
    free(text);
    json_decref(body);
}

void answer_header(struct call *c, const char *name, const char *format, ...)
{
    char value[1024];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(value, sizeof(value), format, args);
    va_end(args);
    if (c->response != NULL && MHD_add_response_header(c->response, name, value) == MHD_NO) {
        MHD_destroy_response(c->response);
        c->response = NULL;
    }
}

void answer_created(struct call *c, const char *collection, const struct digest *digest)
{
    answer_empty(c, MHD_HTTP_CREATED);
    answer_header(c, "Location", "/v2/%s/%s/%s", c->resource.name, collection, digest->text);
    answer_header(c, "Docker-Content-Digest", "%s", digest->text);
}

void answer_error(struct call *c, unsigned status, const char *code, const char *message)
{
    answer_json(c, status,
                json_pack("{s:[{s:s,s:s}]}", "errors", "code", code, "message", message));
}

static unsigned status_of(int err)
{
    switch (err) {
    case ERR_NOT_FOUND:
        return MHD_HTTP_NOT_FOUND;
    case ERR_INVALID:
    case ERR_MALFORMED:
    case ERR_CORRUPT:
    case ERR_UNSUPPORTED:
        return MHD_HTTP_BAD_REQUEST;
    case ERR_IN_USE:
        return MHD_HTTP_CONFLICT;
    case ERR_TOO_LARGE:
        return MHD_HTTP_CONTENT_TOO_LARGE;
    case -ENOSPC:
        return MHD_HTTP_INSUFFICIENT_STORAGE;
    default:
        return MHD_HTTP_INTERNAL_SERVER_ERROR;
    }
}

void answer_errmsg(struct call *c, int err, const char *code)
{
    for (char *at = c->errmsg.text; *at != '\0'; at++)
        if ((unsigned char)*at < ' ' || (unsigned char)*at > '~') /* it may quote any bytes */
            *at = '?';
    answer_error(c, status_of(err), code, c->errmsg.text);
}
