/* The calls of runtime.h about blobs: sending them to peers and receiving them. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/slice.h"
#include "base/text/digest.h"
#include "runtime/calls/arrival_call.h"
#include "runtime/container/job.h"

static int parse(struct job *j, const char *text, struct digest *out)
{
    if (digest_parse(slice_of_str(text), out) == 0)
        return 0;
    return errmsg_set(&j->errmsg, ERR_INVALID,
                      "digest \"%.80s\": must be sha256: and 64 hex digits", text);
}

/* --- What is missing */

struct missing_job {
    struct job job;
    char digest_text[DIGEST_TEXT_LEN + 2];
    void (*done)(void *owner, int err, const char *message, const struct blob_need *needs,
                 size_t count);
    void *owner;
    struct {
        struct digest digest;
        char media_type[257];
    } texts[LAYER_COUNT_MAX + 1];
    struct blob_need needs[LAYER_COUNT_MAX + 1];
    size_t count;
};

static void need(struct missing_job *m, const struct descriptor *d)
{
    struct digest digest;
    uint64_t size;

    if (digest_parse(slice_of_str(d->digest), &digest) < 0 ||
        blob_find(&m->job.rt->images.blobs, &digest, &size) == 0)
        return;
    for (size_t i = 0; i < m->count; i++) {
        if (digest_equal(&m->texts[i].digest, &digest))
            return; /* an image may have a blob twice, usually an empty layer */
    }
    CHECK(m->count < ARRAY_LEN(m->needs));
    m->texts[m->count].digest = digest;
    (void)snprintf(m->texts[m->count].media_type, sizeof(m->texts[m->count].media_type), "%s",
                   str_or_empty(d->media_type));
    m->needs[m->count] = (struct blob_need){ .digest = m->texts[m->count].digest.text,
                                             .media_type = m->texts[m->count].media_type,
                                             .size = d->size };
    m->count++;
}

/* Without a manifest nothing below it is known. */
static int need_below(struct missing_job *m, struct digest *digest, unsigned depth)
{
    struct manifest manifest;
    int rc;

    need(m, &(struct descriptor){ .digest = digest->text });
    if (m->count > 0)
        return 0;
    rc = image_read_manifest(&m->job.rt->images, digest, &manifest, &m->job.errmsg);
    if (rc < 0)
        return rc;
    if (manifest_is_index(&manifest)) {
        rc = manifest_descend(&manifest, depth, digest, &m->job.errmsg);
        rc = rc < 0 ? errmsg_prefix(&m->job.errmsg, rc, "image %s", m->digest_text)
                    : need_below(m, digest, depth + 1);
    } else {
        need(m, manifest.config);
        for (size_t i = 0; i < manifest.layers.count; i++)
            need(m, &manifest.layers.items[i]);
    }
    fields_deinit(&manifest_type, &manifest);
    return rc;
}

static int run_missing(struct job *job)
{
    struct missing_job *m = CONTAINER_OF(job, struct missing_job, job);
    struct digest digest;
    int rc = parse(job, m->digest_text, &digest);

    return rc < 0 ? rc : need_below(m, &digest, 0);
}

static void report_missing(struct job *job)
{
    struct missing_job *m = CONTAINER_OF(job, struct missing_job, job);

    m->done(m->owner, job->err, job_message(job), m->needs, job->err == 0 ? m->count : 0);
    free(m);
}

void runtime_image_missing(struct runtime *rt, const char *digest,
                           void (*done)(void *owner, int err, const char *message,
                                        const struct blob_need *needs, size_t count),
                           void *owner)
{
    struct missing_job *m = job_new(rt, sizeof(*m), run_missing, report_missing);

    (void)snprintf(m->digest_text, sizeof(m->digest_text), "%s", digest);
    m->done = done;
    m->owner = owner;
    job_start(&m->job, POOL_QUICK);
}

/* --- Serving */

struct open_job {
    struct job job;
    char digest_text[DIGEST_TEXT_LEN + 2];
    void (*done)(void *owner, int err, const char *message, struct blob_reader *reader,
                 uint64_t size);
    void *owner;
    struct blob_reader *reader;
};

static int run_open(struct job *job)
{
    struct open_job *o = CONTAINER_OF(job, struct open_job, job);
    struct digest digest;
    int rc = parse(job, o->digest_text, &digest);

    if (rc == 0) {
        rc = blob_open(&job->rt->images.blobs, &digest, &o->reader);
        if (rc < 0)
            errmsg_system(&job->errmsg, rc, "blob %s", digest.text);
    }
    return rc;
}

static void report_open(struct job *job)
{
    struct open_job *o = CONTAINER_OF(job, struct open_job, job);

    o->done(o->owner, job->err, job_message(job), o->reader, job->err == 0 ? o->reader->size : 0);
    free(o);
}

void runtime_blob_open(struct runtime *rt, const char *digest,
                       void (*done)(void *owner, int err, const char *message,
                                    struct blob_reader *reader, uint64_t size),
                       void *owner)
{
    struct open_job *o = job_new(rt, sizeof(*o), run_open, report_open);

    (void)snprintf(o->digest_text, sizeof(o->digest_text), "%s", digest);
    o->done = done;
    o->owner = owner;
    job_start(&o->job, POOL_QUICK);
}

ssize_t runtime_blob_read(struct blob_reader *reader, void *bytes, size_t len)
{
    ssize_t n = blob_next(reader, bytes, len);

    if (n < 0)
        log_warn("runtime", "%s", reader->errmsg.text);
    return n;
}

void runtime_blob_close(struct blob_reader *reader)
{
    blob_close(reader);
}

/* --- Receiving: one writer per ingest, opened by the first write */

struct blob_ingest {
    struct open_call open;
    struct job job; /* of the write or commit under way */
    struct runtime *rt;
    struct digest digest;
    uint64_t size;
    struct blob_use use;
    struct blob_writer writer;
    struct image_arrival *arrival; /* held; or NULL */
    struct buf bytes;
    bool busy, aborted;
    bool reporting; /* inside `done`, which may write on or give up */
    runtime_done done;
    void *owner;
};

static void free_ingest(struct blob_ingest *in)
{
    list_remove(&in->open.link);
    in->rt->ingest_count--;
    blob_use_end(&in->rt->images.blobs, &in->use);
    blob_write_abort(&in->rt->images.blobs, &in->writer);
    arrival_release(in->arrival);
    buf_deinit(&in->bytes);
    free(in);
}

static int run_discard(struct job *job)
{
    blob_write_abort(&job->rt->images.blobs, &CONTAINER_OF(job, struct blob_ingest, job)->writer);
    return 0;
}

static void report_discard(struct job *job)
{
    free_ingest(CONTAINER_OF(job, struct blob_ingest, job));
}

/* Deleting gigabytes takes seconds, so a thread does it. */
static void discard_ingest(struct blob_ingest *in)
{
    if (in->writer.fd == 0 || atomic_load(&in->rt->closing)) {
        free_ingest(in);
        return;
    }
    in->busy = true;
    in->job = (struct job){ .rt = in->rt, .run = run_discard, .done = report_discard };
    job_start(&in->job, POOL_SLOW);
}

static void report_write(struct job *job)
{
    struct blob_ingest *in = CONTAINER_OF(job, struct blob_ingest, job);

    in->busy = false;
    in->reporting = true;
    in->done(in->owner, job->err, job_message(job));
    in->reporting = false;
    if (in->aborted && !in->busy)
        discard_ingest(in);
}

/* The runtime closes. The owner of an idle ingest must not use it again; a commit frees by itself.
 */
static void abort_ingest(struct open_call *call)
{
    struct blob_ingest *in = CONTAINER_OF(call, struct blob_ingest, open);

    if (!in->busy)
        free_ingest(in);
    else if (in->job.done == report_write)
        in->aborted = true;
}

int runtime_blob_begin(struct runtime *rt, const char *digest, uint64_t size,
                       struct blob_ingest **out)
{
    struct blob_ingest *in;
    struct digest parsed;

    if (digest_parse(slice_of_str(digest), &parsed) < 0 || size > BLOB_BYTES_MAX)
        return ERR_INVALID;
    if (!rt->is_ready || atomic_load(&rt->closing))
        return ERR_CLOSED;
    if (rt->ingest_count >= INGEST_COUNT_MAX)
        return ERR_FULL;
    in = calloc(1, sizeof(*in));
    if (in == NULL)
        return -ENOMEM;
    in->rt = rt;
    in->digest = parsed;
    in->size = size;
    buf_init(&in->bytes, (size_t)MIN(size + 1, 64 * MIB));
    blob_use_begin(&rt->images.blobs, &in->use);
    in->open.abort = abort_ingest;
    list_init(&in->open.link);
    list_push_back(&rt->open_calls, &in->open.link);
    rt->ingest_count++;
    *out = in;
    return 0;
}

void runtime_arrival_add(struct image_arrival *arrival, struct blob_ingest *in)
{
    CHECK(!in->busy);
    CHECK(in->arrival == NULL);
    in->arrival = arrival_hold(arrival);
}

static int open_writer(struct blob_ingest *in)
{
    int rc;

    if (in->writer.fd != 0)
        return 0;
    rc = blob_write_begin(&in->rt->images.blobs, &in->writer);
    if (rc == 0 && in->arrival != NULL)
        intake_follow_layer(in->arrival->intake, &in->writer, &in->digest, &in->arrival->digest);
    return rc;
}

static int run_write(struct job *job)
{
    struct blob_ingest *in = CONTAINER_OF(job, struct blob_ingest, job);
    int rc = open_writer(in);

    if (rc == 0 && in->bytes.len > in->size - in->writer.hash.len)
        return errmsg_set(&job->errmsg, ERR_TOO_LARGE,
                          "blob %s: longer than the announced %llu bytes", in->digest.text,
                          (unsigned long long)in->size);
    if (rc == 0)
        rc = blob_write(&in->writer, buf_slice(&in->bytes));
    return rc < 0 ? errmsg_system(&job->errmsg, rc, "blob %s", in->digest.text) : 0;
}

static int run_commit(struct job *job)
{
    struct blob_ingest *in = CONTAINER_OF(job, struct blob_ingest, job);
    int rc = open_writer(in);

    if (rc == 0)
        rc = blob_write_commit(&in->rt->images.blobs, &in->writer, &in->digest, NULL);
    if (rc == ERR_CORRUPT)
        return errmsg_set(&job->errmsg, rc, "blob %s: digest mismatch", in->digest.text);
    return rc < 0 ? errmsg_system(&job->errmsg, rc, "blob %s", in->digest.text) : 0;
}

static void report_commit(struct job *job)
{
    struct blob_ingest *in = CONTAINER_OF(job, struct blob_ingest, job);

    in->done(in->owner, job->err, job_message(job));
    free_ingest(in);
}

static void start(struct blob_ingest *in, int (*run)(struct job *), void (*report)(struct job *),
                  runtime_done done, void *owner)
{
    CHECK(!in->busy);
    in->busy = true;
    in->job = (struct job){ .rt = in->rt, .run = run, .done = report };
    in->done = done;
    in->owner = owner;
}

void runtime_blob_write(struct blob_ingest *in, struct slice bytes, runtime_done done, void *owner)
{
    int rc;

    start(in, run_write, report_write, done, owner);
    buf_clear(&in->bytes);
    rc = buf_append_slice(&in->bytes, bytes);
    if (rc < 0)
        in->job.err = errmsg_system(&in->job.errmsg, rc, "blob %s", in->digest.text);
    job_start(&in->job, POOL_SLOW);
}

int runtime_blob_peek(const struct blob_ingest *in)
{
    int fd;

    CHECK(!in->busy);
    CHECK(in->writer.fd != 0);
    fd = fcntl(in->writer.fd, F_DUPFD_CLOEXEC, 0);
    return fd < 0 ? -errno : fd;
}

void runtime_blob_commit(struct blob_ingest *in, runtime_done done, void *owner)
{
    start(in, run_commit, report_commit, done, owner);
    job_start(&in->job, POOL_SLOW);
}

void runtime_blob_abort(struct blob_ingest *in)
{
    if (in->busy || in->reporting)
        in->aborted = true;
    else
        discard_ingest(in);
}
