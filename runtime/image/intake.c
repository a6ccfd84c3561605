/* A thread reads each blob's temporary file behind its writer. The file is the queue between them: it
 * costs no memory of ours, and a slow unpacker holds up neither the sender nor nodes that this one relays to.
 *
 *     writer   on_written .. on_written   on_end(digest)        or on_end(NULL): dropped
 *     thread        read .. read .. read  the end; is_done         fails, and removes its tree
 *
 * An arrival is found by the digest that the writer has computed, so never before it is verified. */
#include "runtime/image/intake.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"

#define STOP_CHECK_NS (100 * NS_PER_MS)

struct arrival {
    struct intake *intake;
    struct blob_watcher watcher;
    struct unpack_source source; /* its descriptor is ours */
    uint64_t offset;             /* of the next read */
    atomic_bool is_dropped;

    uv_cond_t grown; /* from here on under the intake's mutex */
    uint64_t len;
    struct digest digest; /* "" until the blob is complete */
    bool is_done, is_taken;

    int err; /* these three are the thread's until is_done */
    struct errmsg errmsg;
    struct layer_unpack layer;
};

struct intake {
    struct image_store *store;
    const atomic_bool *cancel;
    uv_mutex_t mutex;  /* guards what follows */
    uv_cond_t changed; /* an arrival is new or done, or is_ending */
    struct arrival *arrivals[LAYER_COUNT_MAX];
    size_t count, begun;
    uv_thread_t threads[UNPACK_THREADS];
    size_t thread_count;
    bool is_ending;
};

static bool is_cancelled(const struct intake *in)
{
    return in->cancel != NULL && atomic_load(in->cancel);
}

/* --- The writer's side */

static void on_written(struct blob_watcher *watcher, uint64_t len)
{
    struct arrival *a = CONTAINER_OF(watcher, struct arrival, watcher);

    uv_mutex_lock(&a->intake->mutex);
    a->len = len;
    uv_mutex_unlock(&a->intake->mutex);
    uv_cond_signal(&a->grown);
}

static void on_end(struct blob_watcher *watcher, const struct digest *digest)
{
    struct arrival *a = CONTAINER_OF(watcher, struct arrival, watcher);

    uv_mutex_lock(&a->intake->mutex);
    if (digest != NULL)
        a->digest = *digest;
    else
        atomic_store(&a->is_dropped, true);
    uv_mutex_unlock(&a->intake->mutex);
    uv_cond_signal(&a->grown);
}

/* --- The threads */

static ssize_t read_arrival(struct unpack_source *source, void *bytes, size_t len)
{
    struct arrival *a = CONTAINER_OF(source, struct arrival, source);
    uint64_t left;
    ssize_t n;

    uv_mutex_lock(&a->intake->mutex);
    while (a->offset == a->len && a->digest.text[0] == '\0' && !atomic_load(&a->is_dropped))
        uv_cond_wait(&a->grown, &a->intake->mutex);
    left = a->len - a->offset;
    uv_mutex_unlock(&a->intake->mutex);
    if (atomic_load(&a->is_dropped) || is_cancelled(a->intake))
        return -ECANCELED;
    if (left == 0)
        return 0;
    do {
        n = pread(source->fd, bytes, (size_t)MIN(len, left), (off_t)a->offset);
    } while (n < 0 && errno == EINTR);
    if (n <= 0)
        return n < 0 ? -errno : -EIO;
    a->offset += (uint64_t)n;
    return n;
}

static void unpack_arrival(struct arrival *a)
{
    a->err =
        layer_unpack(&a->intake->store->layers, &a->source, &a->is_dropped, &a->layer, &a->errmsg);
    if (a->err < 0 && is_cancelled(a->intake))
        a->err = errmsg_set(&a->errmsg, ERR_CLOSED, "the runtime is closing");
    close(a->source.fd);
}

static void thread_main(void *arg)
{
    struct intake *in = arg;

    uv_mutex_lock(&in->mutex);
    while (in->begun < in->count || !in->is_ending) {
        struct arrival *a;

        if (in->begun == in->count) {
            uv_cond_wait(&in->changed, &in->mutex);
            continue;
        }
        a = in->arrivals[in->begun++];
        uv_mutex_unlock(&in->mutex);
        unpack_arrival(a);
        uv_mutex_lock(&in->mutex);
        a->is_done = true;
        uv_cond_broadcast(&in->changed);
    }
    uv_mutex_unlock(&in->mutex);
}

/* --- Following */

/* Under the mutex. */
static bool has_room(struct intake *in)
{
    if (in->count == ARRAY_LEN(in->arrivals))
        return false;
    if (in->thread_count < UNPACK_THREADS &&
        uv_thread_create(&in->threads[in->thread_count], thread_main, in) == 0)
        in->thread_count++;
    return in->thread_count > 0;
}

/* Under the mutex. */
static void add_arrival(struct intake *in, struct blob_writer *w)
{
    struct arrival *a = calloc(1, sizeof(*a));
    int fd = a == NULL ? -1 : fcntl(w->fd, F_DUPFD_CLOEXEC, 0);

    if (fd < 0) {
        free(a);
        return;
    }
    a->intake = in;
    a->watcher = (struct blob_watcher){ .on_written = on_written, .on_end = on_end };
    a->source = (struct unpack_source){ .fd = fd, .read = read_arrival, .digest = &a->digest };
    a->len = w->hash.len;
    CHECK(uv_cond_init(&a->grown) == 0);
    w->watcher = &a->watcher;
    in->arrivals[in->count++] = a;
    uv_cond_broadcast(&in->changed);
}

void intake_follow(struct intake *in, struct blob_writer *w)
{
    if (in == NULL || w->watcher != NULL)
        return;
    uv_mutex_lock(&in->mutex);
    if (has_room(in))
        add_arrival(in, w);
    uv_mutex_unlock(&in->mutex);
}

/* Another image may have the layer, from a blob that is packed in another way. Only the config tells,
 * and it may not have arrived yet. */
static bool is_unpacked(struct image_store *store, const struct digest *manifest, size_t i)
{
    struct errmsg ignored;
    struct image image;
    struct layer layer;
    bool is_found;

    if (image_open(store, manifest, &image, &ignored) < 0)
        return false;
    is_found = layer_find(&store->layers, &image.chains[i], &layer) == 0;
    image_deinit(&image);
    return is_found;
}

void intake_follow_layer(struct intake *in, struct blob_writer *w, const struct digest *blob,
                         const struct digest *image)
{
    struct digest manifest;
    struct errmsg ignored;
    struct manifest m;
    bool is_index;

    if (in == NULL || image_choose_manifest(in->store, image, &manifest, &is_index, &ignored) < 0 ||
        image_read_manifest(in->store, &manifest, &m, &ignored) < 0)
        return;
    for (size_t i = 0; i < m.layers.count; i++) {
        struct digest layer = descriptor_digest(&m.layers.items[i]);

        if (digest_equal(&layer, blob) && !is_unpacked(in->store, &manifest, i))
            intake_follow(in, w);
    }
    fields_deinit(&manifest_type, &m);
}

/* --- Taking */

/* Under the mutex. */
static struct arrival *find_arrival(const struct intake *in, const struct digest *blob)
{
    for (size_t i = 0; i < in->count; i++) {
        if (!in->arrivals[i]->is_taken && digest_equal(&in->arrivals[i]->digest, blob))
            return in->arrivals[i];
    }
    return NULL;
}

int intake_take(struct intake *in, const struct digest *blob, const atomic_bool *stop,
                struct layer_unpack *out, struct errmsg *f)
{
    struct arrival *a;
    int rc = ERR_NOT_FOUND;

    if (in == NULL)
        return rc;
    uv_mutex_lock(&in->mutex);
    while ((a = find_arrival(in, blob)) != NULL && !a->is_done && !atomic_load(stop))
        (void)uv_cond_timedwait(&in->changed, &in->mutex,
                                STOP_CHECK_NS); /* either way, look again */
    if (a != NULL && a->is_done) {
        a->is_taken = true;
        *out = a->layer;
        a->layer = (struct layer_unpack){ 0 };
        *f = a->errmsg;
        rc = a->err;
    } else if (a != NULL) {
        rc = errmsg_set(f, ERR_CLOSED, "unpacking was stopped");
    }
    uv_mutex_unlock(&in->mutex);
    return rc;
}

/* --- Its life */

struct intake *intake_new(struct image_store *store, const atomic_bool *cancel)
{
    struct intake *in = calloc(1, sizeof(*in));

    if (in == NULL)
        return NULL;
    in->store = store;
    in->cancel = cancel;
    CHECK(uv_mutex_init(&in->mutex) == 0);
    CHECK(uv_cond_init(&in->changed) == 0);
    return in;
}

void intake_free(struct intake *in)
{
    if (in == NULL)
        return;
    uv_mutex_lock(&in->mutex);
    in->is_ending = true;
    for (size_t i = 0; i < in->count; i++)
        atomic_store(&in->arrivals[i]->is_dropped, true); /* none waits: the writers have ended */
    uv_cond_broadcast(&in->changed);
    uv_mutex_unlock(&in->mutex);
    for (size_t i = 0; i < in->thread_count; i++)
        CHECK(uv_thread_join(&in->threads[i]) == 0);
    for (size_t i = 0; i < in->count; i++) {
        layer_unpack_abort(&in->store->layers, &in->arrivals[i]->layer);
        if (in->arrivals[i]->digest.text[0] != '\0') /* no image of this host needs it yet */
            IGNORE(blob_flush(&in->store->blobs, &in->arrivals[i]->digest));
        uv_cond_destroy(&in->arrivals[i]->grown);
        free(in->arrivals[i]);
    }
    uv_cond_destroy(&in->changed);
    uv_mutex_destroy(&in->mutex);
    free(in);
}
