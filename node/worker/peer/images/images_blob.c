/* node/worker/peer/images/images_blob.c - Fetches one blob of an image from another node.
 *
 * Bytes arrive in pieces of at most a window's size. They are written one piece at a time, and the
 * next one waits in the stream.
 *
 * For a large blob the source is first asked which node relays it (image_relay.h). If the relay fails,
 * the source sends the blob itself. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "node/worker/peer/images/images_impl.h"

/* The manifest has the sizes of all other blobs; its own is unknown. */
#define MANIFEST_LEN_MAX (4 * MIB)

struct blob_flow {
    struct list link;      /* in images.flows */
    struct images *images; /* NULL: closed */
    char digest[IMAGES_DIGEST_MAX];
    uint64_t size;    /* 0: unknown */
    struct id source; /* has the blob */
    struct id sender; /* the source or a relay */
    struct list followers;
    int read_fd; /* for them; -1 before the first write */
    uint64_t written;
    struct peer_stream bytes;
    struct peer_stream *stream; /* `bytes`, or the question for a relay; NULL: over */
    struct image_arrival *arrival;
    struct blob_ingest *ingest;
    bool is_writing, committing;
    int err;
    mono_ns progress; /* when the last bytes arrived */
    uint64_t received;
    blob_done done;
    void *owner;
};

static void advance(struct blob_flow *f);
static int restart_at_source(struct blob_flow *f);

/* --- Followers */

static void update_follower(const struct blob_flow *f, struct blob_follower *follower)
{
    follower->available = f->written;
    follower->err = f->err;
    if (f->err == 0 && f->written > 0 && follower->fd < 0) {
        follower->fd = fcntl(f->read_fd, F_DUPFD_CLOEXEC, 0);
        if (follower->fd < 0)
            follower->err = ERR_UNAVAILABLE;
    }
    if (follower->err < 0 || f->written == f->size || f->ingest == NULL)
        list_remove(&follower->link);
    follower->on_change(follower);
}

static void update_followers(struct blob_flow *f)
{
    LIST_EACH_SAFE (link, &f->followers) {
        update_follower(f, CONTAINER_OF(link, struct blob_follower, link));
    }
}

bool blob_follow(struct images *im, const char *digest, const struct id *reader,
                 struct blob_follower *follower)
{
    LIST_EACH (link, &im->flows) {
        struct blob_flow *f = CONTAINER_OF(link, struct blob_flow, link);

        if (f->size >= RELAY_BYTES_MIN && strcmp(f->digest, digest) == 0 &&
            !id_equal(&f->sender, reader)) {
            list_push_back(&f->followers, &follower->link);
            update_follower(f, follower);
            return true;
        }
    }
    return false;
}

/* --- Receiving */

static void release(struct blob_flow *f)
{
    if (f->ingest != NULL)
        runtime_blob_abort(f->ingest);
    f->ingest = NULL;
    update_followers(f);
    if (f->read_fd >= 0)
        (void)close(f->read_fd); /* was only read */
}

static void end(struct blob_flow *f)
{
    release(f);
    if (f->err < 0 && f->images != NULL && !id_equal(&f->sender, &f->source)) {
        f->err = restart_at_source(f);
        if (f->err == 0)
            return;
    }
    list_remove(&f->link);
    f->done(f->owner, f->err);
    free(f);
}

static void on_written(void *owner, int err, UNUSED const char *message)
{
    struct blob_flow *f = owner;

    f->is_writing = false;
    if (err < 0 && f->err == 0)
        f->err = err;
    if (err == 0 && f->written == 0)
        f->read_fd = runtime_blob_peek(f->ingest); /* a failure concerns only followers */
    f->written = f->received;
    update_followers(f);
    f->progress = uv_hrtime();
    advance(f);
}

static void on_committed(void *owner, int err, UNUSED const char *message)
{
    struct blob_flow *f = owner;

    f->committing = false;
    f->ingest = NULL;
    f->err = err;
    f->progress = uv_hrtime();
    advance(f);
}

/* May free `f`. */
static void advance(struct blob_flow *f)
{
    if (f->is_writing || f->committing)
        return;
    if (f->stream != NULL && f->err < 0) {
        peer_stream_abort(f->stream, ERR_CLOSED);
    } else if (f->stream != NULL) {
        peer_stream_resume(f->stream);
    } else if (f->err < 0 || f->ingest == NULL) {
        end(f);
    } else {
        f->committing = true;
        runtime_blob_commit(f->ingest, on_committed, f);
    }
}

/* The sender's full disk must not be taken for this node's. */
static int peer_error(int err)
{
    return err == ERR_NOT_FOUND || err == ERR_CORRUPT ? err : ERR_UNAVAILABLE;
}

static int take(struct peer_stream *s, struct slice bytes)
{
    struct blob_flow *f = CONTAINER_OF(s, struct blob_flow, bytes);

    if (f->is_writing)
        return ERR_FULL;
    f->received += bytes.len;
    f->is_writing = true;
    runtime_blob_write(f->ingest, bytes, on_written, f);
    return (int)bytes.len;
}

static void on_end(struct peer_stream *s, int outcome)
{
    struct blob_flow *f = CONTAINER_OF(s, struct blob_flow, bytes);

    f->stream = NULL;
    if (outcome < 0 && f->err == 0)
        f->err = peer_error(outcome);
    advance(f);
}

mono_ns blob_last_progress(const struct blob_flow *f)
{
    return f->is_writing || f->committing ? uv_hrtime() : f->progress; /* this disk is slow */
}

uint64_t blob_received(const struct blob_flow *f)
{
    return f->received;
}

void blob_cancel(struct blob_flow *f, int err)
{
    if (f->err == 0)
        f->err = err;
    advance(f);
}

/* --- Requests */

static int request_bytes(struct blob_flow *f)
{
    static const struct peer_stream_ops ops = { .take = take, .on_end = on_end };
    int rc = f->images == NULL ? ERR_CLOSED
                               : peer_open(f->images->cfg.links, &f->sender, PEER_BLOB,
                                           &(struct peer_text){ f->digest }, &ops, &f->bytes);

    f->progress = uv_hrtime();
    f->stream = rc == 0 ? &f->bytes : NULL;
    return rc;
}

/* A source that names no relay sends the blob itself. */
static void on_relay(void *owner, UNUSED const struct id *node, int err, void *answer)
{
    struct blob_flow *f = owner;
    const struct peer_text *relay = answer;

    f->stream = NULL;
    if (err == 0) /* without an id the sender stays the source */
        IGNORE(id_parse(slice_of_str(str_or_empty(relay->text)), &f->sender));
    if (f->err == 0)
        f->err = request_bytes(f);
    advance(f);
}

static int request_relay(struct blob_flow *f)
{
    f->progress = uv_hrtime();
    return peer_ask(f->images->cfg.links, &f->source, PEER_SOURCE, &(struct peer_text){ f->digest },
                    on_relay, f, &f->stream);
}

static int start(struct blob_flow *f, int (*first_request)(struct blob_flow *f))
{
    int rc = runtime_blob_begin(f->images->cfg.runtime, f->digest,
                                f->size == 0 ? MANIFEST_LEN_MAX : f->size, &f->ingest);

    if (rc < 0)
        return rc;
    runtime_arrival_add(f->arrival, f->ingest);
    f->sender = f->source;
    f->read_fd = -1;
    f->received = f->written = 0;
    rc = first_request(f);
    if (rc < 0)
        runtime_blob_abort(f->ingest);
    return rc;
}

static int restart_at_source(struct blob_flow *f)
{
    log_warn("images", "blob %s from node %s: %s; fetching it from node %s", f->digest,
             f->sender.text, err_text(f->err), f->source.text);
    return start(f, request_bytes);
}

int blob_fetch(struct images *im, const struct id *peer, const char *digest, uint64_t size,
               struct image_arrival *arrival, blob_done done, void *owner, struct blob_flow **out)
{
    struct blob_flow *f = malloc(sizeof(*f));
    int rc;

    if (f == NULL)
        return -ENOMEM;
    *f = (struct blob_flow){ .images = im,
                             .size = size,
                             .source = *peer,
                             .arrival = arrival,
                             .done = done,
                             .owner = owner };
    (void)snprintf(f->digest, sizeof(f->digest), "%s", digest);
    list_init(&f->followers);
    rc = start(f, size >= RELAY_BYTES_MIN ? request_relay : request_bytes);
    if (rc < 0) {
        free(f);
        return rc;
    }
    list_push_back(&im->flows, &f->link);
    *out = f;
    return 0;
}

void blob_flows_close(struct images *im)
{
    struct list *link;

    while ((link = list_pop_front(&im->flows)) != NULL)
        CONTAINER_OF(link, struct blob_flow, link)->images = NULL;
}
