/* Pulling an image, and asking a registry about one.
 *
 *     manifest, or index and then the manifest of this platform   verified, stored
 *     config and layers that are not here yet                     several at a time
 *     layers unpacked meanwhile, then checked and published       intake.c, image_unpack.c
 *     names: the reference, and repository@digest
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "base/check.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/sys/clock.h"
#include "runtime/calls/credentials.h"
#include "runtime/container/job.h"
#include "runtime/image/intake.h"
#include "runtime/image/registry_set.h"
#include "runtime/spec/names.h"

#define DOWNLOAD_THREADS 3
#define INQUIRY_ATTEMPTS 2 /* a client waits for the answer, and nodes may have one */

struct pull {
    struct job job;
    char text[REFERENCE_LEN_MAX + 1];
    struct reference reference;
    struct registry_set registries;
    bool is_inquiry;
    struct credentials credentials;
    struct progress *progress;
    runtime_image_done done;
    void *owner;

    struct digest top, manifest_digest; /* what the name means; the image for this host */
    struct manifest manifest;
    struct intake *intake; /* NULL in an inquiry */

    uv_mutex_t mutex; /* guards what follows */
    size_t next;      /* 0 = config, i = layer i - 1 */
    int err;
    struct errmsg errmsg;
};

static void report(struct pull *p, enum pull_phase phase, const char *digest, uint64_t current,
                   uint64_t total)
{
    const struct pull_progress news = { phase, digest, current, total };

    progress_note(p->progress, &news);
}

/* --- Manifests */

/* The bytes of a manifest by tag or digest, stored; from the store when it has the digest. */
static int fetch_manifest(struct pull *p, const char *what, struct manifest *out,
                          struct digest *out_digest)
{
    struct blob_store *blobs = &p->job.rt->images.blobs;
    struct digest known = { "" };
    struct buf text;
    uint64_t size;
    bool here;
    int rc;

    buf_init(&text, MANIFEST_BYTES_MAX);
    here = digest_parse(slice_of_str(what), &known) == 0 && blob_find(blobs, &known, &size) == 0;
    if (here) {
        *out_digest = known;
        rc = blob_read(blobs, &known, &text, &p->job.errmsg);
    } else {
        rc = registry_set_get_manifest(&p->registries, what, &text, out_digest, &p->job.errmsg);
    }
    if (rc == 0)
        rc = manifest_parse(buf_slice(&text), out, &p->job.errmsg);
    if (rc == 0 && !here) {
        rc = blob_put(blobs, buf_slice(&text), out_digest);
        if (rc < 0) {
            errmsg_system(&p->job.errmsg, rc, "manifest");
            fields_deinit(&manifest_type, out);
        }
    }
    buf_deinit(&text);
    return rc;
}

static int resolve(struct pull *p)
{
    const char *what =
        p->reference.digest.text[0] != '\0' ? p->reference.digest.text : p->reference.tag;
    int rc = fetch_manifest(p, what, &p->manifest, &p->top);

    p->manifest_digest = p->top;
    for (unsigned depth = 0; rc == 0 && manifest_is_index(&p->manifest); depth++) {
        struct digest next;

        rc = manifest_descend(&p->manifest, depth, &next, &p->job.errmsg);
        fields_deinit(&manifest_type, &p->manifest);
        if (rc == 0)
            rc = fetch_manifest(p, next.text, &p->manifest, &p->manifest_digest);
    }
    if (rc == 0) /* not earlier: with the first progress, the API commits itself to status 200 */
        report(p, PULL_RESOLVING, "", 0, 0);
    return rc;
}

/* --- Blobs */

struct download {
    struct pull *pull;
    struct digest digest;
    uint64_t size;
};

static void on_begin(void *arg, struct blob_writer *w)
{
    const struct download *d = arg;

    intake_follow_layer(d->pull->intake, w, &d->digest, &d->pull->manifest_digest);
}

static void on_bytes(void *arg, uint64_t count)
{
    const struct download *d = arg;

    report(d->pull, PULL_DOWNLOADING, d->digest.text, count, d->size);
}

static int fetch_blob(struct pull *p, const struct descriptor *descriptor, struct errmsg *f)
{
    struct blob_store *blobs = &p->job.rt->images.blobs;
    struct download d = { .pull = p, .size = descriptor->size };
    struct registry_blob blob = {
        .size = descriptor->size, .on_begin = on_begin, .on_bytes = on_bytes, .arg = &d
    };
    uint64_t size;
    int rc;

    IGNORE(digest_parse(slice_of_str(descriptor->digest), &blob.digest)); /* checked when parsed */
    d.digest = blob.digest;
    if (blob_find(blobs, &blob.digest, &size) == 0)
        return 0;
    rc = registry_set_get_blob(&p->registries, blobs, &blob, f);
    if (rc == 0)
        report(p, PULL_VERIFYING, d.digest.text, d.size, d.size);
    return rc;
}

static bool take(struct pull *p, const struct descriptor **out)
{
    bool taken = false;

    uv_mutex_lock(&p->mutex);
    if (p->err == 0 && p->next <= p->manifest.layers.count) {
        *out = p->next == 0 ? p->manifest.config : &p->manifest.layers.items[p->next - 1];
        p->next++;
        taken = true;
    }
    uv_mutex_unlock(&p->mutex);
    return taken;
}

static void download_main(void *arg)
{
    struct pull *p = arg;
    const struct descriptor *d;

    while (take(p, &d)) {
        struct errmsg f;
        int rc = fetch_blob(p, d, &f);

        if (rc == 0)
            continue;
        uv_mutex_lock(&p->mutex);
        if (p->err == 0) {
            p->err = rc;
            p->errmsg = f;
        }
        uv_mutex_unlock(&p->mutex);
    }
}

static int download(struct pull *p)
{
    uv_thread_t threads[DOWNLOAD_THREADS];
    size_t count = 0;
    int rc = uv_mutex_init(&p->mutex);

    if (rc < 0)
        return errmsg_system(&p->job.errmsg, rc, "download");
    while (count + 1 < DOWNLOAD_THREADS && count < p->manifest.layers.count &&
           uv_thread_create(&threads[count], download_main, p) == 0)
        count++;
    download_main(p);
    for (size_t i = 0; i < count; i++)
        CHECK(uv_thread_join(&threads[i]) == 0);
    uv_mutex_destroy(&p->mutex);
    if (p->err < 0)
        p->job.errmsg = p->errmsg;
    return p->err;
}

/* --- The whole */

static int name_it(struct pull *p, const struct image *image)
{
    struct image_store *store = &p->job.rt->images;
    char name[REFERENCE_TEXT_MAX], repository[REFERENCE_TEXT_MAX - 80];
    struct image_meaning meaning = { .manifest = p->manifest_digest,
                                     .config = image->config_digest,
                                     .origin = IMAGE_FROM_REGISTRY,
                                     .named_at = clock_wall_exact() };
    int rc;

    if (!digest_equal(&p->top, &p->manifest_digest))
        meaning.index = p->top;

    (void)snprintf(repository, sizeof(repository), "%s/%s", p->reference.registry,
                   p->reference.repository);
    (void)snprintf(name, sizeof(name), "%s@%s", repository, p->top.text);
    rc = image_set_name(store, name, &meaning, &p->job.errmsg);
    if (rc < 0 || p->reference.digest.text[0] != '\0')
        return rc;
    reference_format(&p->reference, name);
    return image_set_name(store, name, &meaning, &p->job.errmsg);
}

static int pull_with(struct pull *p, struct image *image)
{
    const struct image_progress progress = { .on_progress = progress_note,
                                             .arg = p->progress,
                                             .cancel = &p->job.rt->closing,
                                             .intake = p->intake };
    int rc = resolve(p);

    if (rc == 0)
        rc = download(p);
    if (rc == 0 && digest_equal(&p->top, &p->manifest_digest))
        rc = image_check_platform(&p->job.rt->images, &p->top, &p->job.errmsg);
    if (rc == 0)
        rc =
            image_unpack(&p->job.rt->images, &p->manifest_digest, &progress, image, &p->job.errmsg);
    if (rc == 0) {
        rc = name_it(p, image);
        if (rc < 0)
            image_deinit(image);
    }
    if (rc == 0)
        report(p, PULL_DONE, "", 0, 0);
    fields_deinit(&manifest_type, &p->manifest);
    return rc;
}

static int open_registries(struct pull *p)
{
    const struct registry_auth auth = credentials_auth(&p->credentials);
    const struct registry_set_options options = { .config_path = p->job.rt->config.registry_config,
                                                  .cancel = &p->job.rt->closing,
                                                  .attempts = p->is_inquiry ? INQUIRY_ATTEMPTS : 0,
                                                  .is_inquiry = p->is_inquiry };
    int rc = reference_parse(p->text, &p->reference, &p->job.errmsg);

    return rc < 0
               ? rc
               : registry_set_open(&p->registries, &p->reference, &auth, &options, &p->job.errmsg);
}

static void report_postponement(struct pull *p)
{
    long seconds = atomic_load(&p->registries.items[p->registries.count - 1].retry_after_s);

    if (seconds > 0)
        report(p, PULL_POSTPONED, "", 0, (uint64_t)seconds);
}

static int run_pull(struct job *job)
{
    struct pull *p = CONTAINER_OF(job, struct pull, job);
    struct blob_use use;
    struct image *image;
    int rc = open_registries(p);

    if (rc < 0)
        return rc;
    image = calloc(1, sizeof(*image));
    if (image == NULL)
        return errmsg_system(&job->errmsg, -ENOMEM, "pull");
    blob_use_begin(&job->rt->images.blobs, &use);
    p->intake = intake_new(&job->rt->images, &job->rt->closing);
    rc = pull_with(p, image);
    if (rc == ERR_UNAVAILABLE)
        report_postponement(p);
    intake_free(p->intake);
    blob_use_end(&job->rt->images.blobs, &use);
    if (rc == 0)
        image_deinit(image);
    free(image);
    return rc < 0 ? errmsg_prefix(&job->errmsg, rc, "image %.300s", p->text) : 0;
}

static void free_pull(struct pull *p)
{
    registry_set_close(&p->registries);
    credentials_wipe(&p->credentials);
    free(p);
}

/* Reports what inspect would: the image is in the store under its name. */
static void report_pull(struct job *job)
{
    struct pull *p = CONTAINER_OF(job, struct pull, job);

    progress_free(p->progress);
    if (job->err < 0)
        p->done(p->owner, job->err, job->errmsg.text, NULL);
    else
        runtime_image_inspect(job->rt, p->text, p->done, p->owner);
    free_pull(p);
}

static struct pull *new_pull(struct runtime *rt, const char *reference,
                             const struct registry_auth *auth, int (*run)(struct job *),
                             void (*done)(struct job *), void *owner, size_t size)
{
    struct pull *p = job_new(rt, size, run, done);

    (void)snprintf(p->text, sizeof(p->text), "%s", reference);
    if (credentials_copy(&p->credentials, auth) < 0)
        p->job.err = errmsg_system(&p->job.errmsg, -ENOMEM, "pull");
    p->owner = owner;
    return p;
}

void runtime_image_pull(struct runtime *rt, const char *reference, const struct registry_auth *auth,
                        runtime_progress on_progress, runtime_image_done done, void *owner)
{
    struct pull *p = new_pull(rt, reference, auth, run_pull, report_pull, owner, sizeof(*p));

    p->done = done;
    p->progress = progress_new(rt, on_progress, owner);
    job_start(&p->job, POOL_SLOW);
}

/* --- Distribution */

struct inquiry {
    struct pull pull; /* first */
    void (*done)(void *owner, int err, const char *message, const struct distribution_info *info);
    struct distribution_info info;
    char media_type[257];
    struct str_list platforms, volumes;
    /* If true, inquire_volumes() reads only blobs that are stored locally, and asks no registry. It
     * is set when the caller passes no login (`auth` is NULL). */
    bool is_offline;
};

static int add_platform(struct inquiry *q, const struct image_platform *p)
{
    char text[256];
    bool variant = !str_is_empty(p->variant);

    (void)snprintf(text, sizeof(text), "%.64s/%.64s%s%.64s", p->os, p->architecture,
                   variant ? "/" : "", p->variant);
    return str_list_append(&q->platforms, text);
}

static int note_volumes(struct inquiry *q, const struct image_config *config)
{
    for (size_t i = 0; i < config->config.volumes.count; i++) {
        char path[NORMAL_PATH_MAX];

        if (path_normalize_in_root(config->config.volumes.items[i].key, PATH_RESOLVE_PARENTS,
                                   path) &&
            str_list_append(&q->volumes, path) < 0)
            return -ENOMEM;
    }
    q->info.volumes = &q->volumes;
    return 0;
}

static int read_config(struct pull *p, const struct descriptor *descriptor,
                       struct image_config *out)
{
    struct digest digest = { "" };
    struct buf text;
    int rc = fetch_blob(p, descriptor, &p->job.errmsg);

    buf_init(&text, IMAGE_CONFIG_BYTES_MAX);
    IGNORE(digest_parse(slice_of_str(descriptor->digest), &digest)); /* checked when parsed */
    if (rc == 0)
        rc = blob_read(&p->job.rt->images.blobs, &digest, &text, &p->job.errmsg);
    if (rc == 0)
        rc = image_config_parse(buf_slice(&text), out, &p->job.errmsg);
    buf_deinit(&text);
    return rc;
}

static int inquire_config(struct inquiry *q, const struct descriptor *descriptor)
{
    struct image_config config;
    struct image_platform platform;
    int rc = read_config(&q->pull, descriptor, &config);

    if (rc < 0)
        return rc;
    platform = (struct image_platform){ .os = config.os,
                                        .architecture = config.architecture,
                                        .variant = config.variant };
    rc = add_platform(q, &platform);
    if (rc == 0)
        rc = note_volumes(q, &config);
    fields_deinit(&image_config_type, &config);
    return rc;
}

static bool can_read(const struct inquiry *q, const struct descriptor *d)
{
    const struct digest digest = descriptor_digest(d);
    uint64_t size;

    return !q->is_offline || blob_find(&q->pull.job.rt->images.blobs, &digest, &size) == 0;
}

/* Finds the volumes that a multi-platform image declares. All platforms are assumed to declare the
 * same volumes, so only one platform's configuration is read. This host's platform is preferred;
 * the fallback is the first in `index`. After an error, the volumes stay unknown. */
static void inquire_volumes(struct inquiry *q, const struct manifest *index)
{
    const struct descriptor *chosen = manifest_choose(index, manifest_host_platform());
    struct image_config config;
    struct manifest manifest;
    struct digest digest;

    if (chosen == NULL && index->manifests.count > 0)
        chosen = &index->manifests.items[0];
    if (chosen == NULL || !can_read(q, chosen) ||
        fetch_manifest(&q->pull, chosen->digest, &manifest, &digest) < 0)
        return;
    if (!manifest_is_index(&manifest) && can_read(q, manifest.config) &&
        read_config(&q->pull, manifest.config, &config) == 0) {
        IGNORE(note_volumes(q, &config));
        fields_deinit(&image_config_type, &config);
    }
    fields_deinit(&manifest_type, &manifest);
}

static int inquire(struct inquiry *q)
{
    struct pull *p = &q->pull;
    const char *what =
        p->reference.digest.text[0] != '\0' ? p->reference.digest.text : p->reference.tag;
    uint64_t size = 0;
    int rc = fetch_manifest(p, what, &p->manifest, &p->top);

    if (rc < 0)
        return rc;
    IGNORE(blob_find(&p->job.rt->images.blobs, &p->top, &size)); /* it was just stored */
    q->info.size = size;
    (void)snprintf(q->media_type, sizeof(q->media_type), "%s",
                   !str_is_empty(p->manifest.media_type) ? p->manifest.media_type
                   : manifest_is_index(&p->manifest)     ? MEDIA_OCI_INDEX
                                                         : MEDIA_OCI_MANIFEST);
    for (size_t i = 0; rc == 0 && i < p->manifest.manifests.count; i++) {
        const struct descriptor *d = &p->manifest.manifests.items[i];

        if (d->platform != NULL) {
            rc = add_platform(q, d->platform);
        } else if (!str_is_empty(d->media_type) && strcmp(d->media_type, MEDIA_OCI_INDEX) == 0) {
            str_list_clear(&q->platforms); /* a partial list would exclude nodes that can run it */
            break;
        }
    }
    if (rc == 0 && !manifest_is_index(&p->manifest))
        rc = inquire_config(q, p->manifest.config);
    else if (rc == 0 && p->reference.digest.text[0] != '\0')
        inquire_volumes(q, &p->manifest);
    fields_deinit(&manifest_type, &p->manifest);
    return rc;
}

static int run_inquiry(struct job *job)
{
    struct inquiry *q = CONTAINER_OF(job, struct inquiry, pull.job);
    struct blob_use use;
    int rc;

    q->pull.is_inquiry = true;
    rc = open_registries(&q->pull);
    if (rc < 0)
        return rc;
    blob_use_begin(&job->rt->images.blobs, &use);
    rc = inquire(q);
    blob_use_end(&job->rt->images.blobs, &use);
    if (rc == ERR_UNAVAILABLE && registry_set_has_answered(&q->pull.registries))
        rc = -EREMOTEIO; /* it exists, unlike one that cannot be reached */
    return rc < 0 ? errmsg_prefix(&job->errmsg, rc, "image %.300s", q->pull.text) : 0;
}

static void report_inquiry(struct job *job)
{
    struct inquiry *q = CONTAINER_OF(job, struct inquiry, pull.job);
    const char **platforms = calloc(q->platforms.count + 1, sizeof(*platforms));

    CHECK(platforms != NULL);
    for (size_t i = 0; i < q->platforms.count; i++)
        platforms[i] = q->platforms.items[i];
    q->info.digest = q->pull.top.text;
    q->info.media_type = q->media_type;
    q->info.platforms = platforms;
    q->done(q->pull.owner, job->err, job_message(job), job->err == 0 ? &q->info : NULL);
    free((void *)(uintptr_t)platforms);
    str_list_clear(&q->platforms);
    str_list_clear(&q->volumes);
    free_pull(&q->pull);
}

void runtime_image_distribution(struct runtime *rt, const char *reference,
                                const struct registry_auth *auth,
                                void (*done)(void *owner, int err, const char *message,
                                             const struct distribution_info *info),
                                void *owner)
{
    struct inquiry *q = (struct inquiry *)(void *)new_pull(rt, reference, auth, run_inquiry,
                                                           report_inquiry, owner, sizeof(*q));

    q->done = done;
    q->is_offline = auth == NULL;
    job_start(&q->pull.job, POOL_SLOW);
}
