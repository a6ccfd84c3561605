/* Answers to peers: a digest, what a reference means, who relays a blob, or the bytes of a blob. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "node/peer/image_answer.h"
#include "node/peer/images_impl.h"

#define PIECE_LEN (64 * KIB)

struct serve_flow {
    struct images *images;
    struct id client;
    struct link_stream *stream; /* NULL: the client has disconnected */
    struct blob_follower blob;  /* also of a blob that is complete */
    uv_fs_t read;
    uint64_t offset;
    bool busy;    /* a call of the runtime or a read is under way */
    bool blocked; /* waiting for on_writable */
    uint8_t piece[PIECE_LEN];
    size_t piece_len;
};

static void end_if_over(struct serve_flow *f)
{
    if (f->busy || f->stream != NULL)
        return;
    list_remove(&f->blob.link);
    if (f->blob.fd >= 0)
        (void)close(f->blob.fd); /* read only */
    free(f);
}

static void refuse(struct serve_flow *f, int err)
{
    if (f->stream != NULL)
        link_stream_reset(f->stream, err);
    f->stream = NULL;
    end_if_over(f);
}

static void on_image(void *owner, int err, const char *message, const struct image_info *image)
{
    struct serve_flow *f = owner;

    (void)message;
    f->busy = false;
    if (f->stream == NULL) {
        end_if_over(f);
        return;
    }
    if (err == 0)
        err = link_stream_write(f->stream, slice_of_str(image->manifest_digest));
    if (err < 0)
        refuse(f, err);
    else
        link_stream_finish(f->stream, 0);
}

static void on_answer(void *owner, int err, const struct image_answer *answer)
{
    struct serve_flow *f = owner;
    struct buf bytes;

    f->busy = false;
    if (f->stream == NULL) {
        end_if_over(f);
        return;
    }
    buf_init(&bytes, IMAGE_ANSWER_LEN_MAX);
    if (err == 0)
        err = fields_encode(&image_answer_type, answer, &bytes, NULL);
    if (err == 0)
        err = link_stream_write(f->stream, buf_slice(&bytes));
    buf_deinit(&bytes);
    if (err < 0)
        refuse(f, err);
    else
        link_stream_finish(f->stream, 0);
}

static void read_on(struct serve_flow *f);

static void write_piece(struct serve_flow *f)
{
    int rc = link_stream_write(f->stream, slice_of(f->piece, f->piece_len));

    if (rc == ERR_FULL) {
        f->blocked = true;
        return;
    }
    if (rc < 0) {
        refuse(f, rc);
        return;
    }
    f->offset += f->piece_len;
    read_on(f);
}

static void on_read(uv_fs_t *req)
{
    struct serve_flow *f = CONTAINER_OF(req, struct serve_flow, read);
    ssize_t n = req->result;

    uv_fs_req_cleanup(req);
    f->busy = false;
    if (f->stream == NULL) {
        end_if_over(f);
    } else if (n <= 0) {
        refuse(f, n < 0 ? (int)n : ERR_CORRUPT);
    } else {
        f->piece_len = (size_t)n;
        write_piece(f);
    }
}

static void read_on(struct serve_flow *f)
{
    uint64_t left = f->blob.available - f->offset;
    uv_buf_t piece = uv_buf_init((char *)f->piece, (unsigned)MIN(left, PIECE_LEN));
    int rc = f->blob.err;

    if (rc == 0 && left > 0)
        rc = uv_fs_read(f->images->cfg.loop, &f->read, f->blob.fd, &piece, 1, (int64_t)f->offset,
                        on_read);
    if (rc < 0)
        refuse(f, rc);
    else if (left > 0)
        f->busy = true;
    else if (!list_is_linked(&f->blob.link))
        link_stream_finish(f->stream, 0);
}

static void on_blob_changed(struct blob_follower *follower)
{
    struct serve_flow *f = CONTAINER_OF(follower, struct serve_flow, blob);

    if (!f->busy && !f->blocked)
        read_on(f);
}

static void on_blob(void *owner, int err, const char *message, int fd, uint64_t size)
{
    struct serve_flow *f = owner;

    (void)message;
    f->busy = false;
    f->blob.fd = err < 0 ? -1 : fd;
    f->blob.available = size;
    if (f->stream == NULL)
        end_if_over(f);
    else if (err < 0)
        refuse(f, err);
    else
        read_on(f);
}

static void on_data(void *ctx, struct link_stream *s, struct slice data)
{
    (void)ctx;
    link_stream_consume(s, data.len); /* nothing is expected */
}

static void on_writable(void *ctx, struct link_stream *s)
{
    struct serve_flow *f = ctx;

    (void)s;
    if (f->blocked) {
        f->blocked = false;
        write_piece(f);
    }
}

static void on_finish(void *ctx, struct link_stream *s, int status)
{
    (void)ctx;
    (void)s;
    (void)status; /* the header was all of the request */
}

static void on_closed(void *ctx, struct link_stream *s, int reason)
{
    struct serve_flow *f = ctx;

    (void)s;
    (void)reason;
    f->stream = NULL;
    end_if_over(f);
}

/* "blob sha256:.." -> the text after the word, NUL-terminated. */
static bool split(struct slice header, const char *word, char *out, size_t cap)
{
    size_t len = strlen(word);

    if (header.len <= len || header.len - len >= cap || memcmp(header.ptr, word, len) != 0 ||
        memchr(header.ptr, '\0', header.len) != NULL)
        return false;
    memcpy(out, header.ptr + len, header.len - len);
    out[header.len - len] = '\0';
    return true;
}

static void serve_image(struct serve_flow *f, const char *reference)
{
    f->busy = true;
    runtime_image_inspect(f->images->cfg.runtime, reference, on_image, f);
}

static void serve_resolve(struct serve_flow *f, const char *reference)
{
    f->busy = true;
    if (image_answer_find(f->images->cfg.runtime, reference, on_answer, f) < 0)
        on_answer(f, -ENOMEM, NULL);
}

static void serve_source(struct serve_flow *f, const char *digest)
{
    struct id relay = image_relay_join(&f->images->relay, digest, &f->client, uv_hrtime());

    link_stream_finish(f->stream,
                       id_is_none(&relay) ? 0 : link_stream_write(f->stream, id_slice(&relay)));
}

static void serve_blob(struct serve_flow *f, const char *digest)
{
    if (blob_follow(f->images, digest, &f->client, &f->blob))
        return;
    f->busy = true;
    runtime_blob_open(f->images->cfg.runtime, digest, on_blob, f);
}

int images_on_stream(void *ctx, const struct link_peer *from, enum link_channel channel,
                     struct slice header, struct link_stream *stream)
{
    static const struct link_stream_callbacks callbacks = { .on_data = on_data,
                                                            .on_writable = on_writable,
                                                            .on_finish = on_finish,
                                                            .on_closed = on_closed };
    static const struct {
        const char *verb;
        void (*serve)(struct serve_flow *f, const char *subject);
    } requests[] = { { "image ", serve_image },
                     { "resolve ", serve_resolve },
                     { "source ", serve_source },
                     { "blob ", serve_blob } };
    char subject[IMAGES_REFERENCE_MAX];
    struct serve_flow *f;
    size_t i = 0;

    (void)channel;
    while (i < ARRAY_LEN(requests) && !split(header, requests[i].verb, subject, sizeof(subject)))
        i++;
    if (i == ARRAY_LEN(requests))
        return ERR_UNSUPPORTED;
    f = calloc(1, sizeof(*f));
    if (f == NULL)
        return -ENOMEM;
    f->images = ctx;
    f->client = from->node;
    f->stream = stream;
    f->blob = (struct blob_follower){ .fd = -1, .on_change = on_blob_changed };
    list_init(&f->blob.link);
    link_stream_accept(stream, &callbacks, f);
    requests[i].serve(f, subject);
    return 0;
}
