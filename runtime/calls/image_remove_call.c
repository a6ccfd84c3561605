/* The calls of runtime.h that remove images. The loop first notes which images containers use; then a
 * thread removes names, and image_collect() what no name refers to any more. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "runtime/calls/image_job.h"
#include "runtime/container/bundle/image_mount.h"

/* --- Remove */

struct remove_job {
    struct image_job image; /* first */
    struct digest *used;    /* manifests that containers use, those of running ones first */
    size_t used_count, running_count;
    bool is_forced;
    struct blob_prune result;

    /* of a prune */
    struct str_list names, removed;
    void (*each)(void *owner, const char *name);
    void (*prune_done)(void *owner, int err, const char *message, uint64_t freed_bytes);
};

static void note_manifest(struct remove_job *r, const char *manifest)
{
    if (manifest != NULL && digest_parse(slice_of_str(manifest), &r->used[r->used_count]) == 0)
        r->used_count++;
}

static void note_containers(struct runtime *rt, struct remove_job *r, bool running)
{
    LIST_EACH (it, &rt->containers) {
        const struct container *c = CONTAINER_OF(it, struct container, link);
        const struct str_map *mounted = image_mounts_of(c);

        if ((c->info.pid != 0) != running || atomic_load(&c->is_resolving_image))
            continue;
        note_manifest(r, c->record.manifest);
        for (size_t i = 0; i < mounted->count; i++)
            note_manifest(r, mounted->items[i].value);
    }
}

static void note_used(struct runtime *rt, struct remove_job *r)
{
    size_t count = rt->container_count;

    LIST_EACH (it, &rt->containers) {
        count += image_mounts_of(CONTAINER_OF(it, struct container, link))->count;
    }
    r->used = calloc(count + 1, sizeof(*r->used));
    if (r->used == NULL) {
        r->image.job.err = errmsg_system(&r->image.job.errmsg, -ENOMEM, "images");
        return;
    }
    note_containers(rt, r, true);
    r->running_count = r->used_count;
    note_containers(rt, r, false);
}

static bool is_among(const struct digest *all, size_t count, const struct digest *manifest)
{
    for (size_t i = 0; i < count; i++) {
        if (digest_equal(&all[i], manifest))
            return true;
    }
    return false;
}

static bool is_of_repository(const char *name, const char *other)
{
    return slice_equal(reference_untagged(name), reference_untagged(other));
}

/* As in Docker, the names REPOSITORY@DIGEST of an image go with its last tag of that repository. */
static bool is_last_tag_of_repository(const struct image_references *refs,
                                      const struct image *image, const char *tag)
{
    for (size_t i = 0; i < refs->names.count; i++) {
        const struct image_reference_map_item *item = &refs->names.items[i];

        if (strcmp(item->value.manifest, image->manifest.text) == 0 &&
            strchr(item->key, '@') == NULL && strcmp(item->key, tag) != 0 &&
            is_of_repository(item->key, tag))
            return false;
    }
    return strchr(tag, '@') == NULL;
}

/* All names of the image, or the one; the last one only when no container uses it. */
static int remove_names(struct remove_job *r, const struct image *image, const char *full)
{
    struct image_store *store = &r->image.job.rt->images;
    struct errmsg *f = &r->image.job.errmsg;
    struct image_references refs;
    bool last = true, is_running = is_among(r->used, r->running_count, &image->manifest);
    int rc = image_references_copy(store, &refs);

    if (rc < 0)
        return errmsg_system(f, rc, "image %s", r->image.name);
    for (size_t i = 0; i < refs.names.count; i++) {
        const struct image_reference_map_item *item = &refs.names.items[i];

        /* Digest names of the pull that gave the tag do not keep an image by themselves. */
        last &= full == NULL || strcmp(item->value.manifest, image->manifest.text) != 0 ||
                strcmp(item->key, full) == 0 || strchr(item->key, '@') != NULL;
    }
    if (last && !r->is_forced && is_among(r->used, r->used_count, &image->manifest))
        rc = errmsg_set(f, ERR_IN_USE,
                        "image %s: image is being used by a container; remove the container first",
                        r->image.name);
    for (size_t i = 0; rc == 0 && i < refs.names.count; i++) {
        const struct image_reference_map_item *item = &refs.names.items[i];

        if (strcmp(item->value.manifest, image->manifest.text) != 0)
            continue;
        if (is_running && item->key[0] == '@')
            continue;
        if (last || strcmp(item->key, full) == 0 ||
            (is_of_repository(item->key, full) && is_last_tag_of_repository(&refs, image, full)))
            rc = image_remove_name(store, item->key,
                                   is_running ? UNNAME_KEEP_IMAGE : UNNAME_DROP_IMAGE, f);
    }
    fields_deinit(&image_references_type, &refs);
    return rc;
}

/* Of r->image.name. */
static int remove_named(struct remove_job *r)
{
    struct job *job = &r->image.job;
    struct image_store *store = &job->rt->images;
    char full[REFERENCE_TEXT_MAX];
    struct errmsg ignored;
    struct reference ref;
    struct image image;
    struct image_references refs;
    bool by_name = false;
    int rc = image_resolve(store, r->image.name, &image, &job->errmsg);

    if (rc < 0)
        return rc;
    if (reference_parse(r->image.name, &ref, &ignored) == 0 &&
        image_references_copy(store, &refs) == 0) {
        reference_format(&ref, full);
        by_name = fields_map_get(&image_reference_type, &refs.names, full) != NULL;
        fields_deinit(&image_references_type, &refs);
    }
    rc = remove_names(r, &image, by_name ? full : NULL);
    image_deinit(&image);
    return rc;
}

static int run_remove(struct job *job)
{
    struct remove_job *r = CONTAINER_OF(job, struct remove_job, image.job);
    int rc = remove_named(r);

    return rc < 0
               ? rc
               : image_collect(&job->rt->images, r->used, r->used_count, &r->result, &job->errmsg);
}

static void report_remove(struct job *job)
{
    struct remove_job *r = CONTAINER_OF(job, struct remove_job, image.job);

    r->image.plain_done(r->image.owner, job->err, job_message(job));
    free(r->used);
    free(r);
}

static struct job *new_removal(struct runtime *rt, const char *name, runtime_done done, void *owner,
                               bool is_forced)
{
    struct remove_job *r = job_new(rt, sizeof(*r), run_remove, report_remove);

    (void)snprintf(r->image.name, sizeof(r->image.name), "%s", name);
    r->image.plain_done = done;
    r->image.owner = owner;
    r->is_forced = is_forced;
    note_used(rt, r);
    return &r->image.job;
}

void runtime_image_remove(struct runtime *rt, const char *name, runtime_done done, void *owner)
{
    job_start(new_removal(rt, name, done, owner, /*is_forced=*/false), POOL_SLOW);
}

void runtime_image_remove_forced(struct runtime *rt, const char *name, runtime_done done,
                                 void *owner)
{
    job_start(new_removal(rt, name, done, owner, /*is_forced=*/true), POOL_SLOW);
}

/* --- Prune */

static int run_prune(struct job *job)
{
    struct remove_job *r = CONTAINER_OF(job, struct remove_job, image.job);

    for (size_t i = 0; i < r->names.count; i++) {
        int rc;

        (void)snprintf(r->image.name, sizeof(r->image.name), "%s", r->names.items[i]);
        rc = remove_named(r);
        if (rc == 0)
            IGNORE(str_list_append(&r->removed, r->image.name)); /* else it is not reported */
        else if (rc != ERR_IN_USE && rc != ERR_NOT_FOUND)
            return rc;
    }
    job->errmsg.text[0] = '\0';
    return image_collect(&job->rt->images, r->used, r->used_count, &r->result, &job->errmsg);
}

static void report_prune(struct job *job)
{
    struct remove_job *r = CONTAINER_OF(job, struct remove_job, image.job);

    for (size_t i = 0; r->each != NULL && i < r->removed.count; i++)
        r->each(r->image.owner, r->removed.items[i]);
    r->prune_done(r->image.owner, job->err, job_message(job), r->result.bytes);
    str_list_clear(&r->names);
    str_list_clear(&r->removed);
    free(r->used);
    free(r);
}

void runtime_image_prune(
    struct runtime *rt, const struct str_list *names, void (*each)(void *owner, const char *name),
    void (*done)(void *owner, int err, const char *message, uint64_t freed_bytes), void *owner)
{
    struct remove_job *r = job_new(rt, sizeof(*r), run_prune, report_prune);

    r->each = each;
    r->prune_done = done;
    r->image.owner = owner;
    for (size_t i = 0; i < names->count; i++)
        if (str_list_append(&r->names, names->items[i]) < 0)
            r->image.job.err = errmsg_system(&r->image.job.errmsg, -ENOMEM, "images");
    note_used(rt, r);
    job_start(&r->image.job, POOL_SLOW);
}
