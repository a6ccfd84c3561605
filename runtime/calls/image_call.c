/* The calls of runtime.h that inspect, list and tag images. Each is a job for a thread; lists are
 * collected there and reported on the loop. image_load_call.c and pull.c add images,
 * image_remove_call.c removes them. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "runtime/calls/image_job.h"

/* --- Inspect */

static int run_inspect(struct job *job)
{
    struct image_job *j = CONTAINER_OF(job, struct image_job, job);
    struct image image;
    int rc = image_resolve(&job->rt->images, j->name, &image, &job->errmsg);

    return rc < 0 ? rc : image_job_describe(j, &image);
}

void runtime_image_inspect(struct runtime *rt, const char *name, runtime_image_done done,
                           void *owner)
{
    struct image_job *j = image_job_new(rt, name, run_inspect, image_job_report);

    j->done = done;
    j->owner = owner;
    job_start(&j->job, POOL_QUICK);
}

bool runtime_image_name_has_moved(struct runtime *rt, const char *name, const char *id)
{
    return image_name_has_moved(&rt->images, name, id);
}

/* --- List */

uint64_t runtime_image_generation(struct runtime *rt)
{
    return atomic_load(&rt->images.generation);
}

struct list_job {
    struct job job;
    void (*each)(void *owner, const struct image_info *image);
    runtime_done done;
    void *owner;
    struct image_description **items;
    size_t count;
};

static bool is_listed(const struct list_job *l, const struct digest *manifest)
{
    for (size_t i = 0; i < l->count; i++) {
        if (digest_equal(&l->items[i]->manifest, manifest))
            return true;
    }
    return false;
}

static int run_list(struct job *job)
{
    struct list_job *l = CONTAINER_OF(job, struct list_job, job);
    struct image_store *store = &job->rt->images;
    struct image_references refs;
    int rc = image_references_copy(store, &refs);

    if (rc < 0)
        return errmsg_system(&job->errmsg, rc, "images");
    l->count = 0;
    l->items = calloc(refs.names.count + 1, sizeof(struct image_description *));
    rc = l->items == NULL ? errmsg_system(&job->errmsg, -ENOMEM, "images") : 0;
    for (size_t i = 0; rc == 0 && i < refs.names.count; i++) {
        struct digest manifest;
        struct errmsg ignored = { "" };
        struct image image;

        if (digest_parse(slice_of_str(refs.names.items[i].value.manifest), &manifest) < 0 ||
            is_listed(l, &manifest) || image_open(store, &manifest, &image, &ignored) < 0)
            continue; /* one that is broken must not hide the others */
        if (!str_is_empty(refs.names.items[i].value.index))
            IGNORE(digest_parse(slice_of_str(refs.names.items[i].value.index), &image.index));
        if (image_describe(store, &image, &l->items[l->count], &ignored) == 0)
            l->count++;
        image_deinit(&image);
    }
    fields_deinit(&image_references_type, &refs);
    return rc;
}

static void report_list(struct job *job)
{
    struct list_job *l = CONTAINER_OF(job, struct list_job, job);

    for (size_t i = 0; i < l->count; i++) {
        image_count_users(job->rt, l->items[i]);
        if (job->err == 0)
            l->each(l->owner, &l->items[i]->info);
        image_description_free(l->items[i]);
    }
    free(l->items);
    l->done(l->owner, job->err, job_message(job));
    free(l);
}

void runtime_image_list(struct runtime *rt,
                        void (*each)(void *owner, const struct image_info *image),
                        runtime_done done, void *owner)
{
    struct list_job *l = job_new(rt, sizeof(*l), run_list, report_list);

    l->each = each;
    l->done = done;
    l->owner = owner;
    job_start(&l->job, POOL_QUICK);
}

/* --- Tag */

/* Tagging "web:1@sha256:.." as "web:1" completes a pull, and leaves the image's origin as it is. */
static enum image_origin origin_of_tag(const char *name, const char *tag)
{
    size_t len = strlen(tag);

    return strncmp(name, tag, len) == 0 && name[len] == '@' ? IMAGE_FROM_PEER : IMAGE_LOCAL;
}

static int run_tag(struct job *job)
{
    struct image_job *j = CONTAINER_OF(job, struct image_job, job);
    char full[REFERENCE_TEXT_MAX];
    struct reference ref;
    struct image image;
    int rc = reference_parse(j->other, &ref, &job->errmsg);

    if (rc == 0 && ref.digest.text[0] != '\0')
        rc = errmsg_set(&job->errmsg, ERR_INVALID, "tag %.300s: must not have a digest", j->other);
    if (rc == 0 && strcmp(ref.repository, "library/sha256") == 0)
        rc = errmsg_set(&job->errmsg, ERR_INVALID,
                        "tag %.300s: refusing to create an ambiguous tag using digest algorithm as "
                        "name; choose another name",
                        j->other);
    if (rc == 0)
        rc = image_resolve(&job->rt->images, j->name, &image, &job->errmsg);
    if (rc < 0)
        return rc;
    reference_format(&ref, full);
    rc = image_set_name(&job->rt->images, full,
                        &(struct image_meaning){ .manifest = image.manifest,
                                                 .config = image.config_digest,
                                                 .index = image.index,
                                                 .origin = origin_of_tag(j->name, j->other),
                                                 .namer = j->namer,
                                                 .named_at = clock_wall_exact() },
                        &job->errmsg);
    image_deinit(&image);
    return rc;
}

void runtime_image_tag(struct runtime *rt, const char *name, const char *new_name, uint64_t namer,
                       runtime_done done, void *owner)
{
    struct image_job *j = image_job_new(rt, name, run_tag, image_job_report_plain);

    (void)snprintf(j->other, sizeof(j->other), "%s", new_name);
    j->namer = namer;
    j->plain_done = done;
    j->owner = owner;
    job_start(&j->job, POOL_QUICK);
}
