/* Blobs belong to the store and not to a repository: every name reaches all of them. */
#include <inttypes.h>

#include "base/err.h"
#include "base/log.h"
#include "base/text/parse.h"
#include "runtime/serve/call.h"

/* False: answered. */
static bool read_digest(struct call *c, const char *text, struct digest *out)
{
    if (digest_parse(slice_of_str(text), out) == 0)
        return true;
    answer_error(c, MHD_HTTP_BAD_REQUEST, "DIGEST_INVALID",
                 "digest: must be sha256: and 64 hex digits");
    return false;
}

static ssize_t on_read(void *arg, UNUSED uint64_t position, char *bytes, size_t len)
{
    struct blob_reader *r = arg;
    ssize_t n = blob_next(r, bytes, len);

    if (n < 0)
        log_warn("registry", "%s", r->errmsg.text);
    return n > 0 ? n : MHD_CONTENT_READER_END_WITH_ERROR;
}

static void on_sent(void *arg)
{
    blob_close(arg);
}

void serve_blob(struct call *c)
{
    struct byte_range range;
    struct digest digest;
    uint64_t size;
    bool is_part;
    struct blob_reader *r;
    int rc;

    if (!read_digest(c, c->resource.item, &digest))
        return;
    rc = blob_open(&c->store->blobs, &digest, &r);
    if (rc < 0) {
        answer_errmsg(c, errmsg_system(&c->errmsg, rc, "blob %s", digest.text), "BLOB_UNKNOWN");
        return;
    }
    size = r->size;
    range = (struct byte_range){ .len = size };
    is_part = byte_range_parse(call_header(c, "Range"), size, &range);
    c->status = is_part ? MHD_HTTP_PARTIAL_CONTENT : MHD_HTTP_OK;
    r->offset = range.offset;
    r->end = range.offset + range.len;
    c->response = MHD_create_response_from_callback(range.len, 64 * KIB, on_read, r, on_sent);
    if (c->response == NULL)
        blob_close(r);
    answer_header(c, "Content-Type", "application/octet-stream");
    answer_header(c, "Docker-Content-Digest", "%s", digest.text);
    if (is_part)
        answer_header(c, "Content-Range", "bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64, range.offset,
                      range.offset + range.len - 1, size);
}

/* Whether the store has it; if so, a push can rely on it. */
static bool reuse(struct call *c, const char *text, struct digest *out)
{
    uint64_t size;

    pushes_lease(c->pushes, c->resource.name, uv_hrtime());
    return digest_parse(slice_of_str(text), out) == 0 &&
           blob_find(&c->store->blobs, out, &size) == 0;
}

void serve_blob_check(struct call *c)
{
    struct digest digest;

    (void)reuse(c, c->resource.item, &digest); /* shows in the answer */
    serve_blob(c);
}

/* --- Uploads */

static void answer_progress(struct call *c, unsigned status)
{
    uint64_t len = c->upload->writer.hash.len;

    answer_empty(c, status);
    answer_header(c, "Location", "/v2/%s/blobs/uploads/%s", c->resource.name, c->upload->id.text);
    answer_header(c, "Docker-Upload-UUID", "%s", c->upload->id.text);
    answer_header(c, "Range", "0-%" PRIu64, len > 0 ? len - 1 : 0);
}

static void answer_not_stored(struct call *c, int err)
{
    answer_errmsg(c, errmsg_system(&c->errmsg, err, "cannot store the blob on this node"),
                  "BLOB_UPLOAD_INVALID");
}

void serve_upload_begin(struct call *c)
{
    struct digest digest;
    int rc;

    if (reuse(c, call_parameter(c, "mount"), &digest)) {
        answer_created(c, "blobs", &digest);
        return;
    }
    rc = pushes_begin(c->pushes, &c->upload);
    if (rc == ERR_FULL)
        answer_error(c, MHD_HTTP_TOO_MANY_REQUESTS, "TOOMANYREQUESTS",
                     "128 uploads are in progress; try again later");
    else if (rc < 0)
        answer_not_stored(c, rc);
}

void serve_upload_resume(struct call *c)
{
    const char *range = call_header(c, "Content-Range");
    int rc = pushes_take(c->pushes, c->resource.item, &c->upload);

    if (rc < 0) {
        errmsg_set(&c->errmsg, rc, "upload %s: %s; push again", c->resource.item, err_text(rc));
        answer_errmsg(c, rc, "BLOB_UPLOAD_UNKNOWN");
    } else if (range != NULL && leading_uint(range) != c->upload->writer.hash.len) {
        answer_progress(c, MHD_HTTP_RANGE_NOT_SATISFIABLE);
    }
}

void serve_upload_bytes(struct call *c, struct slice bytes)
{
    int rc = blob_write(&c->upload->writer, bytes);

    if (rc < 0) {
        blob_write_abort(&c->store->blobs, &c->upload->writer);
        answer_not_stored(c, rc);
    }
}

void serve_upload_post(struct call *c)
{
    if (call_parameter(c, "digest")[0] != '\0')
        serve_upload_commit(c);
    else
        answer_progress(c, MHD_HTTP_ACCEPTED);
}

void serve_upload_patch(struct call *c)
{
    answer_progress(c, MHD_HTTP_ACCEPTED);
}

void serve_upload_status(struct call *c)
{
    answer_progress(c, MHD_HTTP_NO_CONTENT);
}

void serve_upload_commit(struct call *c)
{
    struct digest digest;
    int rc;

    if (!read_digest(c, call_parameter(c, "digest"), &digest)) {
        blob_write_abort(&c->store->blobs, &c->upload->writer);
        return;
    }
    pushes_lease(c->pushes, c->resource.name, uv_hrtime());
    rc = blob_write_commit(&c->store->blobs, &c->upload->writer, &digest, NULL);
    if (rc == ERR_CORRUPT)
        answer_errmsg(
            c, errmsg_set(&c->errmsg, rc, "blob %s: digest mismatch; push again", digest.text),
            "DIGEST_INVALID");
    else if (rc < 0)
        answer_not_stored(c, rc);
    else
        answer_created(c, "blobs", &digest);
}

void serve_upload_cancel(struct call *c)
{
    blob_write_abort(&c->store->blobs, &c->upload->writer);
    answer_empty(c, MHD_HTTP_NO_CONTENT);
}
