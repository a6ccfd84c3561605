/* node/worker/peer/images/images_serve.c - Answers other nodes' requests about images: for the digest of an image
 * that is here, for what a reference means, for the node that relays a blob, or for a blob's bytes. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/worker/peer/images/image_answer.h"
#include "node/worker/peer/images/images_impl.h"

#define PIECE_LEN (64 * KIB)

static const char *subject_of(const struct peer_call *call)
{
    return str_or_empty(((const struct peer_text *)call->request)->text);
}

/* --- Short answers */

static void on_image(void *owner, int err, UNUSED const char *message,
                     const struct image_info *image)
{
    peer_reply(owner, err, err < 0 ? NULL : &(struct peer_text){ unconst(image->manifest_digest) });
}

int images_serve_image(const struct peer_call *call)
{
    runtime_image_inspect(call->server->runtime, subject_of(call), on_image, call->reply);
    return 0;
}

static void on_answer(void *owner, int err, const struct image_answer *answer)
{
    peer_reply(owner, err, answer);
}

int images_serve_resolve(const struct peer_call *call)
{
    const struct images_config *cfg = &call->server->images->cfg;

    cfg->on_name_asked(cfg->ctx);
    return image_answer_find(call->server->runtime, subject_of(call), on_answer, call->reply);
}

int images_serve_source(const struct peer_call *call)
{
    struct id relay =
        image_relay_join(&call->server->images->relay, subject_of(call), call->from, uv_hrtime());

    peer_reply(call->reply, 0, &(struct peer_text){ relay.text });
    return 0;
}

/* --- Blobs */

struct serve_flow {
    struct peer_stream stream;
    uv_loop_t *loop;
    struct blob_follower blob;  /* also of a blob that is complete */
    struct blob_reader *stored; /* NULL for one that is arriving */
    uv_work_t read;
    ssize_t len; /* to read; then the result */
    uint64_t offset;
    bool busy; /* a call of the runtime or a read is under way */
    uint8_t piece[PIECE_LEN];
};

static void advance(struct serve_flow *f);

static void read_on_worker(uv_work_t *req)
{
    struct serve_flow *f = CONTAINER_OF(req, struct serve_flow, read);

    if (f->stored != NULL)
        f->len = runtime_blob_read(f->stored, f->piece, (size_t)f->len);
    else if ((f->len = pread(f->blob.fd, f->piece, (size_t)f->len, (off_t)f->offset)) < 0)
        f->len = -errno;
}

static void on_read(uv_work_t *req, UNUSED int status)
{
    struct serve_flow *f = CONTAINER_OF(req, struct serve_flow, read);
    ssize_t n = f->len;

    if (n <= 0) {
        peer_stream_abort(&f->stream, n < 0 ? (int)n : ERR_CORRUPT);
    } else {
        f->offset += (size_t)n;
        (void)peer_stream_send(&f->stream, slice_of("", 0), slice_of(f->piece, (size_t)n));
    }
    f->busy = false;
    advance(f);
}

static void read_on(struct serve_flow *f)
{
    uint64_t left = f->blob.available - f->offset;
    int rc = f->blob.err;

    f->len = (ssize_t)MIN(left, PIECE_LEN);
    if (rc == 0 && left > 0)
        rc = uv_queue_work(f->loop, &f->read, read_on_worker, on_read);
    if (rc < 0)
        peer_stream_abort(&f->stream, rc);
    else if (left > 0)
        f->busy = true;
    else if (!list_is_linked(&f->blob.link))
        peer_stream_finish(&f->stream, 0);
}

static void advance(struct serve_flow *f)
{
    if (f->busy)
        return;
    if (f->stream.is_over) {
        list_remove(&f->blob.link);
        if (f->blob.fd >= 0)
            (void)close(f->blob.fd); /* read only */
        runtime_blob_close(f->stored);
        free(f);
    } else if (!f->stream.out.is_held) {
        read_on(f);
    }
}

static void on_blob_changed(struct blob_follower *follower)
{
    advance(CONTAINER_OF(follower, struct serve_flow, blob));
}

static void on_blob(void *owner, int err, UNUSED const char *message, struct blob_reader *reader,
                    uint64_t size)
{
    struct serve_flow *f = owner;

    f->busy = false;
    f->stored = reader;
    f->blob.err = err;
    f->blob.available = size;
    advance(f);
}

static void hold(struct peer_stream *s, UNUSED bool is_held)
{
    advance(CONTAINER_OF(s, struct serve_flow, stream));
}

static void on_end(struct peer_stream *s, UNUSED int outcome)
{
    advance(CONTAINER_OF(s, struct serve_flow, stream));
}

int images_serve_blob(const struct peer_call *call)
{
    static const struct peer_stream_ops ops = { .hold = hold, .on_end = on_end };
    struct serve_flow *f = calloc(1, sizeof(*f));

    if (f == NULL)
        return -ENOMEM;
    f->loop = call->server->loop;
    f->blob = (struct blob_follower){ .fd = -1, .on_change = on_blob_changed };
    list_init(&f->blob.link);
    peer_stream_accept(&f->stream, &ops, call->stream);
    if (!blob_follow(call->server->images, subject_of(call), call->from, &f->blob)) {
        f->busy = true;
        runtime_blob_open(call->server->runtime, subject_of(call), on_blob, f);
    }
    return 0;
}
