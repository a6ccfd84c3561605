/* Saves and restores the container images in a stack's backup.
 *
 * The images are packed into one archive, which gets its own restic snapshot. Backups with the same
 * images share that snapshot. The archive contains no image names, so loading it never changes an
 * existing tag. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/err.h"
#include "base/text/reference.h"
#include "node/daemon/catalog/entries.h"
#include "node/daemon/catalog/job.h"
#include "node/shared/object/image_name.h"
#include "node/worker/agent/login.h"

#define ARCHIVE       "images.tar"
#define INDEX_LEN_MAX (4 * MIB)

/* The state for saving or restoring one image. It carries arguments and results between the job's
 * thread and the functions that run on the event loop. */
struct image_call {
    struct background_job *bg;
    struct catalog_image *image;
    const char *name;
    char id[80], manifest[80];
    struct blob_reader *reader;
    struct blob_ingest *ingest;
};

static struct runtime *runtime_of(struct background_job *bg)
{
    return job_of(bg)->catalog->cfg.runtime;
}

static struct path archive_of(const struct catalog_job *j)
{
    return path_of("%s/" ARCHIVE, j->disk_dir.text);
}

static void on_image(void *call, int err, const char *message, const struct image_info *info)
{
    struct image_call *c = call;

    if (err == 0) {
        (void)snprintf(c->id, sizeof(c->id), "%s", info->id);
        (void)snprintf(c->manifest, sizeof(c->manifest), "%s", info->manifest_digest);
    }
    background_job_on_done(c->bg, err, message);
}

static void inspect(struct background_job *bg, void *call)
{
    runtime_image_inspect(runtime_of(bg), ((struct image_call *)call)->name, on_image, call);
}

static bool is_here(struct catalog_job *j, const char *name)
{
    return background_job_call(&j->bg, inspect,
                               &(struct image_call){ .bg = &j->bg, .name = name }) == 0;
}

/* --- Saving */

/* Finds the credentials of a service that runs the image, or else of one from the same registry.
 * Without any, the registry decides. */
static void find_login(const struct stack_manifest *m, const char *reference,
                       struct image_login *out)
{
    const struct bytes *found = NULL;

    for (size_t i = 0; i < m->services.count; i++) {
        const struct service_spec *spec = m->services.items[i].spec;
        const struct task_container *c = spec->task.container;

        if (c != NULL && spec->image_login.len > 0 && login_applies(c->image, reference) &&
            (found == NULL || strcmp(c->image, reference) == 0))
            found = &spec->image_login;
    }
    if (found != NULL)
        IGNORE(fields_decode(&image_login_type, bytes_slice(found), out, NULL));
}

static void fetch(struct background_job *bg, void *reference)
{
    struct image_login login = { 0 };
    struct registry_auth auth;

    find_login(&job_of(bg)->manifest, reference, &login);
    auth = login_auth(&login);
    if (job_manager(bg) != NULL)
        member_fetch_image(job_of(bg)->catalog->cfg.member, reference, &auth, NULL,
                           background_job_on_done, bg);
    fields_deinit(&image_login_type, &login);
}

static void on_index_open(void *call, int err, const char *message, struct blob_reader *reader,
                          UNUSED uint64_t size)
{
    struct image_call *c = call;

    c->reader = reader;
    background_job_on_done(c->bg, err, message);
}

static void open_index(struct background_job *bg, void *call)
{
    runtime_blob_open(runtime_of(bg), ((struct image_call *)call)->image->digest, on_index_open,
                      call);
}

/* Reads the index of a multi-platform image. The index is saved separately, because the archive of
 * images contains only the manifest for this node's platform. A restore needs the index if a spec
 * refers to the image by the index's digest. */
static int read_index(struct image_call *c)
{
    uint8_t piece[4096];
    struct buf bytes;
    ssize_t len;
    int rc = background_job_call(c->bg, open_index, c);

    buf_init(&bytes, INDEX_LEN_MAX);
    while (rc == 0 && (len = runtime_blob_read(c->reader, piece, sizeof(piece))) != 0)
        rc = len < 0 ? (int)len : buf_append(&bytes, piece, (size_t)len);
    if (rc == 0)
        rc = bytes_set(&c->image->index, buf_slice(&bytes));
    runtime_blob_close(c->reader);
    buf_deinit(&bytes);
    return rc;
}

struct missing_image {
    const struct catalog_job *job;
    const char *reference;
    bool is_excused;
};

static int judge_missing(struct admit *a, void *missing)
{
    struct missing_image *m = missing;
    const struct node *self = store_node(a->store, member_node_id(m->job->catalog->cfg.member));
    const int rc =
        self == NULL ? 0 : manifest_may_lack(a->store, &m->job->manifest, self, m->reference);

    m->is_excused = rc == 1;
    return MIN(rc, 0);
}

/* Notes an image that this node has failed to get. Returns 1 if the backup succeeds without it. */
static int note_missing(struct catalog_job *j, const char *reference)
{
    const struct errmsg cause = j->bg.errmsg, others = j->left_out;
    struct missing_image m = { .job = j, .reference = reference };
    struct errmsg text;
    int rc = job_propose(j, judge_missing, &m);

    if (rc < 0)
        return rc;
    if (!m.is_excused)
        return errmsg_set(&j->shortfall, 0,
                          "the backup is saved, but it lacks the image %s: %.500s",
                          image_short_name(reference).text, cause.text);
    errmsg_set(&j->left_out, 0, "%s%sthe image %s", others.text,
               others.text[0] == '\0' ? "" : " and ", image_short_name(reference).text);
    errmsg_set(&text, 0, "the backup leaves out the image %s, so its tasks need its registry",
               image_short_name(reference).text);
    rc = stack_manifest_omit(&j->manifest, text.text, /*is_gap=*/false);
    return rc < 0 ? rc : 1;
}

/* Prepares an image for the backup: fetches it to this node, records its digest, and appends its
 * name to `names`, the list for runtime_image_save(). The backup continues without an image that is
 * unavailable. Returns 1 if the manifest must not list the image. */
static int describe(struct catalog_job *j, struct catalog_image *image, struct str_list *names)
{
    struct image_call c = { .bg = &j->bg, .image = image, .name = image->reference };
    const char *pinned = strchr(image->reference, '@');
    int rc =
        is_here(j, image->reference) ? 0 : background_job_call(&j->bg, fetch, image->reference);

    if (rc == 0)
        rc = background_job_call(&j->bg, inspect, &c);
    if (rc < 0)
        return note_missing(j, image->reference);
    rc = str_set(&image->digest, pinned != NULL ? pinned + 1 : c.manifest);
    if (rc == 0 && strcmp(image->digest, c.manifest) != 0)
        rc = read_index(&c);
    return rc < 0 ? rc : str_list_append(names, pinned != NULL ? image->reference : c.id);
}

struct archive_call {
    const char **names;
    int fd;
};

static void write_archive(struct background_job *bg, void *call)
{
    const struct archive_call *c = call;

    runtime_image_save(runtime_of(bg), c->names, c->fd, background_job_on_done, bg);
}

static int add_archive(struct catalog_job *j, const struct str_list *names, const char *hash)
{
    struct archive_call c = { .names = calloc(names->count + 1, sizeof(*c.names)) };
    int rc;

    if (c.names == NULL)
        return -ENOMEM;
    memcpy(c.names, names->items, names->count * sizeof(*c.names));
    c.fd = open(archive_of(j).text, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    rc = c.fd < 0 ? errmsg_system(&j->bg.errmsg, -errno, "cannot create %s", archive_of(j).text)
                  : background_job_call(&j->bg, write_archive, &c);
    free(c.names);
    return rc < 0 ? rc
                  : RESTIC(&j->restic, "backup", "--host", "shoal", "--tag",
                           path_of(TAG_PART "%s," TAG_IMAGES "%s", j->cluster.text, hash).text,
                           ARCHIVE);
}

static int find_or_add_archive(struct catalog_job *j, const struct str_list *names,
                               struct backup_history *h)
{
    const struct path hash =
        path_of("%" PRIx64, fields_hash(&stack_manifest_type,
                                        &(struct stack_manifest){ .images = j->manifest.images }));
    const struct snapshot_record *s = entries_find(h, TAG_IMAGES, hash.text);
    int rc;

    if ((s == NULL || j->is_catalog_damaged) &&
        ((rc = add_archive(j, names, hash.text)) < 0 || (rc = job_list(j, h)) < 0))
        return rc;
    if ((s = entries_find(h, TAG_IMAGES, hash.text)) == NULL)
        return errmsg_set(&j->bg.errmsg, -EIO,
                          "the repository does not list the images that were just written; check "
                          "the server that stores the repository");
    return str_set(&j->manifest.images_snapshot, s->id);
}

int catalog_save_images(struct catalog_job *j, struct backup_history *h)
{
    struct catalog_image_list *all = &j->manifest.images;
    struct str_list names = { 0 };
    size_t kept = 0;
    int rc = 0;

    for (size_t i = 0; i < all->count; i++) {
        if (rc >= 0 && (rc = describe(j, &all->items[i], &names)) == 1)
            fields_deinit(&catalog_image_type, &all->items[i]);
        else
            all->items[kept++] = all->items[i];
    }
    all->count = kept;
    rc = MIN(rc, 0);
    if (rc == 0 && names.count > 0)
        rc = find_or_add_archive(j, &names, h);
    str_list_clear(&names);
    return rc;
}

/* --- Restoring */

static void on_loaded(UNUSED void *bg, UNUSED const char *id, UNUSED const char *name)
{
}

static void load_archive(struct background_job *bg, UNUSED void *arg)
{
    runtime_image_load(runtime_of(bg), archive_of(job_of(bg)).text, -1, NULL, on_loaded,
                       background_job_on_done, bg);
}

static int fetch_archive(struct catalog_job *j)
{
    const int rc = RESTIC(&j->restic, "restore", "--no-lock", "--include", ARCHIVE, "--target",
                          j->disk_dir.text, j->manifest.images_snapshot);
    struct stat file;

    if (rc < 0 || (lstat(archive_of(j).text, &file) == 0 && S_ISREG(file.st_mode)))
        return rc;
    return errmsg_set(
        &j->bg.errmsg, ERR_MALFORMED,
        "the backup's images cannot be restored, because snapshot %.8s has no file " ARCHIVE
        "; choose another backup",
        j->manifest.images_snapshot);
}

static void on_index_written(void *call, int err, const char *message)
{
    struct image_call *c = call;

    if (err == 0) {
        runtime_blob_commit(c->ingest, background_job_on_done, c->bg);
        return;
    }
    runtime_blob_abort(c->ingest);
    background_job_on_done(c->bg, err, message);
}

static void write_index(struct background_job *bg, void *call)
{
    struct image_call *c = call;
    const int rc =
        runtime_blob_begin(runtime_of(bg), c->image->digest, c->image->index.len, &c->ingest);

    if (rc == 0)
        runtime_blob_write(c->ingest, bytes_slice(&c->image->index), on_index_written, c);
    else
        background_job_on_done(bg, rc == ERR_EXISTS ? 0 : rc, err_text(rc));
}

static void name_image(struct background_job *bg, void *call)
{
    struct image_call *c = call;

    runtime_image_register(runtime_of(bg), c->image->reference, c->image->digest, NULL, on_image,
                           c);
}

static void tag_image(struct background_job *bg, void *call)
{
    const struct image_call *c = call;

    runtime_image_tag(runtime_of(bg), c->image->reference, c->name, IMAGE_NAMER_ADMIN,
                      background_job_on_done, bg);
}

static void on_resolved(void *bg, int err, UNUSED const char *message,
                        UNUSED const struct distribution_info *info)
{
    background_job_return(bg, err);
}

static void resolve_tag(struct background_job *bg, void *tag)
{
    if (job_manager(bg) != NULL)
        member_resolve_image(job_of(bg)->catalog->cfg.member, tag, "", NULL, on_resolved, bg);
}

/* Returns "" for the ID of an image, which names no tag. */
static struct path tag_of(const char *reference)
{
    const struct path name = path_of("%.*s", (int)strcspn(reference, "@"), reference);

    if (reference_untagged(name.text).len != strlen(name.text))
        return name;
    return strspn(name.text, "0123456789abcdef") == strlen(name.text) &&
                   strchr(reference, '@') == NULL
               ? (struct path){ "" }
               : path_of("%s:latest", name.text);
}

/* Registers an image that was loaded from the backup, and restores its tag, so that the next deploy
 * of the Compose file finds the image. The tag is not set if it already exists on any node. */
static int restore_image(struct catalog_job *j, struct catalog_image *image)
{
    struct path tag = tag_of(image->reference);
    struct image_call c = { .bg = &j->bg, .image = image, .name = tag.text };
    const bool gets_tag =
        tag.text[0] != '\0' && background_job_call(&j->bg, resolve_tag, tag.text) == ERR_NOT_FOUND;
    int rc = image->index.len == 0 ? 0 : background_job_call(&j->bg, write_index, &c);

    if (rc == 0)
        rc = background_job_call(&j->bg, name_image, &c);
    if (rc == 0 && gets_tag)
        rc = background_job_call(&j->bg, tag_image, &c);
    return rc < 0 ? errmsg_prefix(&j->bg.errmsg, rc, "image %s",
                                  image_short_name(image->reference).text)
                  : 0;
}

/* If the archive is for another architecture, the registries may have the images for this one. */
static int load_images(struct catalog_job *j, const bool *lacks)
{
    const struct catalog_image_list *all = &j->manifest.images;
    const int loaded = background_job_call(&j->bg, load_archive, NULL);
    const struct errmsg cause = j->bg.errmsg;
    int rc = loaded == ERR_UNSUPPORTED ? 0 : loaded;

    for (size_t i = 0; rc == 0 && i < all->count; i++) {
        if (!lacks[i])
            continue;
        if (loaded == 0)
            rc = restore_image(j, &all->items[i]);
        else if ((rc = background_job_call(&j->bg, fetch, all->items[i].reference)) < 0)
            errmsg_prefix(&j->bg.errmsg, rc, "%.300s, and image %s cannot be pulled", cause.text,
                          image_short_name(all->items[i].reference).text);
    }
    return rc;
}

static void check_archive(struct background_job *bg, void *check)
{
    runtime_image_check_archive(runtime_of(bg), check, background_job_on_done, bg);
}

static int try_images(struct catalog_job *j)
{
    const struct catalog_image_list *all = &j->manifest.images;
    const struct path archive = archive_of(j), dir = path_of("%s/store", j->disk_dir.text);
    struct archived_image *images = calloc(all->count, sizeof(*images));
    int rc;

    if (images == NULL)
        return -ENOMEM;
    for (size_t i = 0; i < all->count; i++)
        images[i] =
            (struct archived_image){ all->items[i].digest, bytes_slice(&all->items[i].index) };
    rc = background_job_call(&j->bg, check_archive,
                             &(struct archive_check){ archive.text, dir.text, images, all->count });
    free(images);
    return rc < 0 ? errmsg_prefix(&j->bg.errmsg, rc, "the backup's images cannot be loaded") : 0;
}

static int do_without_archive(struct catalog_job *j)
{
    return j->request.skips_damaged
               ? str_list_append(&j->answer.warnings,
                                 "the backup's images cannot be read, so each must come from its "
                                 "registry, or be built or loaded again")
               : errmsg_prefix(&j->bg.errmsg, -EIO,
                               "the backup's images cannot be read; restore another backup, or "
                               "the rest of this one with --skip-damaged");
}

/* Loads container images from the backup, unless this node has them already.
 *
 * A trial restore (a test of the backup) loads them into an empty, temporary store instead. Its tasks
 * then run the cluster's copies, which have the same digests. Loading them for the cluster would
 * mean trusting the backup repository, which Shoal does only when an admin requests a real restore. */
int catalog_restore_images(struct catalog_job *j)
{
    const struct catalog_image_list *all = &j->manifest.images;
    const bool is_trial = !str_is_empty(j->request.trial_of);
    bool *lacks = calloc(all->count + 1, sizeof(*lacks)), lacks_any = false;
    int rc = lacks == NULL ? -ENOMEM : 0;

    for (size_t i = 0; rc == 0 && i < all->count; i++) {
        const struct catalog_image *image = &all->items[i];

        lacks[i] = !str_is_empty(image->digest) && (is_trial || !is_here(j, image->reference));
        lacks_any = lacks_any || lacks[i];
        if (!str_is_empty(image->digest))
            continue;
        errmsg_set(&j->bg.errmsg, 0, "the backup lacks the image %s",
                   image_short_name(image->reference).text);
        rc = is_trial ? ERR_NOT_FOUND : str_list_append(&j->answer.warnings, j->bg.errmsg.text);
    }
    if (rc == 0 && lacks_any) {
        rc = fetch_archive(j);
        if (rc == -EIO)
            rc = do_without_archive(j);
        else if (rc == 0)
            rc = is_trial ? try_images(j) : load_images(j, lacks);
    }
    free(lacks);
    return rc;
}
