/* The calls of runtime.h that add images from archives, root file systems and blobs of peers. All
 * are slow work, done by archive_in.c and image_unpack.c. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "runtime/calls/image_job.h"
#include "runtime/image/archive_in.h"
#include "runtime/image/web.h"

/* --- Load and import */

struct load_job {
    struct image_job image; /* first */
    void (*each)(void *owner, const char *image_id, const char *name);
    struct {
        struct digest id;
        char name[REFERENCE_TEXT_MAX];
    } * loaded;
    size_t count;
};

static void note_loaded(void *arg, const struct digest *config, const char *name)
{
    struct load_job *l = arg;
    void *more = realloc(l->loaded, (l->count + 1) * sizeof(*l->loaded));

    if (more == NULL)
        return; /* it is loaded, but not reported */
    l->loaded = more;
    l->loaded[l->count].id = *config;
    (void)snprintf(l->loaded[l->count].name, sizeof(l->loaded[l->count].name), "%s", name);
    l->count++;
}

static int run_load(struct job *job)
{
    struct load_job *l = CONTAINER_OF(job, struct load_job, image.job);
    const struct image_progress progress = { .on_progress = progress_note,
                                             .arg = l->image.progress,
                                             .cancel = &job->rt->closing };
    bool is_dir;
    int rc = image_job_open_source(&l->image, &is_dir);

    if (rc < 0)
        return rc;
    rc = archive_load(&job->rt->images, is_dir ? l->image.path : NULL, l->image.fd, &progress,
                      note_loaded, l, &job->errmsg);
    if (rc < 0 && l->image.path != NULL)
        errmsg_prefix(&job->errmsg, rc, "%.200s", l->image.path);
    return rc;
}

static void report_load(struct job *job)
{
    struct load_job *l = CONTAINER_OF(job, struct load_job, image.job);

    progress_free(l->image.progress);
    for (size_t i = 0; i < l->count; i++) {
        if (l->each != NULL)
            l->each(l->image.owner, l->loaded[i].id.text, l->loaded[i].name);
    }
    l->image.plain_done(l->image.owner, job->err, job_message(job));
    fd_close(l->image.fd);
    free(l->image.path);
    free(l->loaded);
    free(l);
}

void runtime_image_load(struct runtime *rt, const char *path, int fd, runtime_progress on_progress,
                        void (*each)(void *owner, const char *image_id, const char *name),
                        runtime_done done, void *owner)
{
    struct load_job *l = job_new(rt, sizeof(*l), run_load, report_load);

    l->image.fd = fd;
    l->image.path = path == NULL ? NULL : strdup(path);
    l->image.plain_done = done;
    l->image.owner = owner;
    l->image.progress = progress_new(rt, on_progress, owner);
    l->each = each;
    job_start(&l->image.job, POOL_SLOW);
}

struct check_job {
    struct job job; /* first */
    const struct archive_check *check;
    runtime_done done;
    void *owner;
};

static void ignore_loaded(UNUSED void *arg, UNUSED const struct digest *config,
                          UNUSED const char *name)
{
}

static int check_image(struct image_store *store, const struct archived_image *wanted,
                       struct errmsg *f)
{
    struct digest digest, manifest;
    struct image image;
    bool is_index;
    int rc = wanted->index.len == 0 ? 0 : blob_put(&store->blobs, wanted->index, &digest);

    if (rc < 0 || (rc = digest_parse(slice_of_str(wanted->digest), &digest)) < 0)
        return errmsg_system(f, rc, "its digest or index");
    if ((rc = image_choose_manifest(store, &digest, &manifest, &is_index, f)) < 0 ||
        (rc = image_open(store, &manifest, &image, f)) < 0)
        return rc;
    rc = image_find_layers(store, &image, f);
    image_deinit(&image);
    return rc;
}

static int run_check(struct job *job)
{
    const struct archive_check *c = CONTAINER_OF(job, struct check_job, job)->check;
    const struct image_progress progress = { .cancel = &job->rt->closing };
    struct errmsg *f = &job->errmsg;
    struct image_store store;
    int fd, rc = image_store_init(&store, c->dir, f);

    if (rc < 0)
        return rc;
    fd = open(c->path, O_RDONLY | O_CLOEXEC);
    rc = fd < 0 ? errmsg_system(f, -errno, "%s", c->path)
                : archive_load(&store, NULL, fd, &progress, ignore_loaded, NULL, f);
    for (size_t i = 0; rc == 0 && i < c->count; i++)
        if ((rc = check_image(&store, &c->images[i], f)) < 0)
            errmsg_prefix(f, rc, "image %s", c->images[i].digest);
    fd_close(fd);
    image_store_deinit(&store);
    return rc;
}

static void report_check(struct job *job)
{
    struct check_job *c = CONTAINER_OF(job, struct check_job, job);

    c->done(c->owner, job->err, job_message(job));
    free(c);
}

void runtime_image_check_archive(struct runtime *rt, const struct archive_check *check,
                                 runtime_done done, void *owner)
{
    struct check_job *c = job_new(rt, sizeof(*c), run_check, report_check);

    c->check = check;
    c->done = done;
    c->owner = owner;
    job_start(&c->job, POOL_SLOW);
}

/* Into a file without a name, so that a crash leaves nothing. */
static int download_source(struct image_job *j)
{
    struct runtime *rt = j->job.rt;
    struct errmsg *f = &j->job.errmsg;
    int rc;

    j->fd = open(rt->images.blobs.dir.text, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (j->fd < 0)
        return errmsg_system(f, -errno, "cannot store the download");
    rc = web_download(j->path, j->fd, &rt->closing, &(struct digest){ "" }, f);
    if (rc == 0 && lseek(j->fd, 0, SEEK_SET) < 0)
        return errmsg_system(f, -errno, "cannot read the download");
    return rc;
}

static int run_import(struct job *job)
{
    struct image_job *j = CONTAINER_OF(job, struct image_job, job);
    const struct image_progress progress = { .cancel = &job->rt->closing };
    char full[REFERENCE_TEXT_MAX];
    struct reference ref;
    struct image image;
    bool is_dir;
    int rc = 0;

    if (j->name[0] != '\0') {
        rc = reference_parse(j->name, &ref, &job->errmsg);
        if (rc == 0)
            reference_format(&ref, full);
    }
    if (rc == 0 && j->fd < 0 && strstr(str_or_empty(j->path), "://") != NULL)
        rc = download_source(j);
    if (rc == 0)
        rc = image_job_open_source(j, &is_dir);
    if (rc == 0 && is_dir)
        rc = errmsg_set(&job->errmsg, ERR_INVALID, "%s: is a directory; must be a tar file",
                        j->path);
    if (rc == 0)
        rc = archive_import(&job->rt->images, j->fd, j->name[0] != '\0' ? full : NULL, j->config,
                            clock_wall_exact(), &progress, &image, &job->errmsg);
    return rc < 0 ? rc : image_job_describe(j, &image);
}

void runtime_image_import(struct runtime *rt, const char *path, int fd, const char *name,
                          const char *config, runtime_image_done done, void *owner)
{
    struct image_job *j = image_job_new(rt, name, run_import, image_job_report);

    j->fd = fd;
    j->path = path == NULL ? NULL : strdup(path);
    j->config = config == NULL ? NULL : strdup(config);
    j->done = done;
    j->owner = owner;
    job_start(&j->job, POOL_SLOW);
}

/* --- Register: blobs received from peers */

/* The manifest for this host, and the index that has it, if any. */
static int find_meaning(struct image_store *store, const struct digest *digest,
                        struct image_meaning *out, struct errmsg *f)
{
    bool is_index;
    int rc = image_choose_manifest(store, digest, &out->manifest, &is_index, f);

    if (rc == 0 && is_index)
        out->index = *digest;
    return rc;
}

/* A peer says which digest the image has. If the reference has one too, that counts: the two are the
 * same, or the peer's is the manifest that the reference's index has for this host. */
static int choose_meaning(struct image_store *store, const struct reference *ref,
                          const struct digest *digest, struct image_meaning *out, struct errmsg *f)
{
    struct image_meaning pinned = { .named_at = 0 };
    struct errmsg ignored;
    int rc = find_meaning(store, digest, out, f);

    if (rc < 0 || ref->digest.text[0] == '\0' || digest_equal(&ref->digest, digest))
        return rc;
    if (find_meaning(store, &ref->digest, &pinned, &ignored) < 0 ||
        !digest_equal(&pinned.manifest, &out->manifest))
        return errmsg_set(f, ERR_CORRUPT, "digest mismatch: %s is not image %s", digest->text,
                          ref->digest.text);
    *out = pinned;
    return 0;
}

static int set_names(struct image_store *store, const struct reference *ref,
                     const struct image_meaning *meaning, struct errmsg *f)
{
    const struct digest *top =
        meaning->index.text[0] != '\0' ? &meaning->index : &meaning->manifest;
    char name[REFERENCE_TEXT_MAX], repository[REFERENCE_TEXT_MAX];
    int rc;

    reference_format(ref, name);
    rc = image_set_name(store, name, meaning, f);
    if (rc < 0)
        return rc;
    reference_format_repository(ref, repository);
    (void)snprintf(name, sizeof(name), "%.600s@%s", repository, top->text);
    return image_set_name(store, name, meaning, f);
}

static int register_image(struct image_job *j, const struct reference *ref,
                          const struct digest *digest)
{
    struct job *job = &j->job;
    struct image_store *store = &job->rt->images;
    const struct image_progress progress = { .on_progress = progress_note,
                                             .arg = j->progress,
                                             .cancel = &job->rt->closing,
                                             .intake =
                                                 j->arrival != NULL ? j->arrival->intake : NULL };
    struct image_meaning meaning = { .named_at = 0 }; /* the other node has named it */
    struct image image;
    int rc = choose_meaning(store, ref, digest, &meaning, &job->errmsg);

    if (rc == 0 && meaning.index.text[0] == '\0')
        rc = image_check_platform(store, &meaning.manifest, &job->errmsg);
    if (rc == 0)
        rc = image_unpack(store, &meaning.manifest, &progress, &image, &job->errmsg);
    if (rc < 0)
        return rc;
    meaning.config = image.config_digest;
    meaning.origin = IMAGE_FROM_PEER;
    rc = set_names(store, ref, &meaning, &job->errmsg);
    image.index = meaning.index;
    if (rc == 0)
        rc = image_describe(store, &image, &j->description, &job->errmsg);
    image_deinit(&image);
    return rc;
}

static int run_register(struct job *job)
{
    struct image_job *j = CONTAINER_OF(job, struct image_job, job);
    struct digest digest;
    struct reference ref;
    struct blob_use use;
    int rc = reference_parse(j->name, &ref, &job->errmsg);

    if (rc == 0 && digest_parse(slice_of_str(j->other), &digest) < 0)
        rc = errmsg_set(&job->errmsg, ERR_INVALID,
                        "digest \"%.80s\": must be sha256: and 64 hex digits", j->other);
    if (rc < 0)
        return rc;
    blob_use_begin(&job->rt->images.blobs, &use);
    rc = register_image(j, &ref, &digest);
    blob_use_end(&job->rt->images.blobs, &use);
    return rc;
}

void runtime_image_register(struct runtime *rt, const char *reference, const char *digest,
                            runtime_progress on_progress, runtime_image_done done, void *owner)
{
    struct image_job *j = image_job_new(rt, reference, run_register, image_job_report);

    (void)snprintf(j->other, sizeof(j->other), "%s", digest);
    j->arrival = arrival_hold(arrival_find(rt, digest));
    j->done = done;
    j->owner = owner;
    j->progress = progress_new(rt, on_progress, owner);
    job_start(&j->job, POOL_SLOW);
}
