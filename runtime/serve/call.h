/* runtime/serve/call.h - Declares one request to the built-in registry, its answer and its
 * handlers. Private to this folder. */
#ifndef RUNTIME_SERVE_CALL_H
#define RUNTIME_SERVE_CALL_H

#include <jansson.h>
#include <microhttpd.h>

#include "base/slice.h"
#include "runtime/image/image.h"
#include "runtime/serve/pushes.h"
#include "runtime/serve/route.h"

struct call {
    struct image_store *store;
    struct pushes *pushes;
    const atomic_bool *cancel;
    struct MHD_Connection *conn;
    struct resource resource;
    void (*finish)(struct call *c); /* after the body, unless it is answered by then */
    struct blob_upload *upload;     /* taken; gets the body. NULL: `body` does */
    struct buf body;
    struct errmsg errmsg;
    unsigned status; /* 0: not answered yet */
    struct MHD_Response *response;
};

static inline const char *call_header(const struct call *c, const char *name)
{
    return MHD_lookup_connection_value(c->conn, MHD_HEADER_KIND, name);
}

/* "" if it is absent. */
static inline const char *call_parameter(const struct call *c, const char *name)
{
    const char *value = MHD_lookup_connection_value(c->conn, MHD_GET_ARGUMENT_KIND, name);

    return str_or_empty(value);
}

/* --- answer.c. Without memory for an answer the connection is closed. */
void answer_empty(struct call *c, unsigned status);
void answer_bytes(struct call *c, unsigned status, const char *type, const struct buf *bytes);
void answer_json(struct call *c, unsigned status, json_t *body); /* takes it */
void answer_header(struct call *c, const char *name, const char *format, ...) PRINTF_LIKE(3, 4);
void answer_created(struct call *c, const char *collection, const struct digest *digest);
/* `code`: one of distribution-spec's error codes. */
void answer_error(struct call *c, unsigned status, const char *code, const char *message);
void answer_errmsg(struct call *c, int err, const char *code); /* with the call's error message */

/* --- blobs.c */
void serve_blob(struct call *c);
void serve_blob_check(struct call *c);
void serve_upload_begin(struct call *c); /* these two before the body */
void serve_upload_resume(struct call *c);
void serve_upload_bytes(struct call *c, struct slice bytes);
void serve_upload_post(struct call *c);
void serve_upload_patch(struct call *c);
void serve_upload_status(struct call *c);
void serve_upload_commit(struct call *c);
void serve_upload_cancel(struct call *c);

/* --- manifests.c, tags.c */
void serve_manifest(struct call *c);
void serve_manifest_put(struct call *c);
void serve_tags(struct call *c);

#endif /* RUNTIME_SERVE_CALL_H */
