/* Pushing an image: its blobs that the registry does not have, then the manifest. Of an image for
 * several platforms this is the one for this host, because the others are not here. */
#include <errno.h>
#include <stdlib.h>

#include "base/attr.h"
#include "base/err.h"
#include "runtime/calls/credentials.h"
#include "runtime/container/job.h"
#include "runtime/image/registry_push.h"
#include "runtime/image/registry_set.h"

struct push {
    struct job job;
    char name[REFERENCE_LEN_MAX + 1];
    struct reference reference;
    struct credentials credentials;
    struct progress *progress;
    runtime_push_done done;
    void *owner;
    struct digest digest; /* of the manifest */
    uint64_t size;
};

struct sending {
    struct push *push;
    const struct descriptor *descriptor;
};

static void report(struct push *p, enum pull_phase phase, const struct descriptor *d,
                   uint64_t current)
{
    const struct pull_progress news = { phase, d->digest, current, d->size };

    progress_note(p->progress, &news);
}

static void on_bytes(void *arg, uint64_t count)
{
    const struct sending *s = arg;

    report(s->push, PUSH_SENDING, s->descriptor, count);
}

static int push_blob(struct push *p, struct registry *r, const struct descriptor *d)
{
    struct sending sending = { .push = p, .descriptor = d };
    struct registry_blob blob = { .size = d->size, .on_bytes = on_bytes, .arg = &sending };
    bool was_there;
    int rc;

    IGNORE(digest_parse(slice_of_str(d->digest), &blob.digest)); /* checked when parsed */
    rc = registry_push_blob(r, &p->job.rt->images.blobs, &blob, &was_there, &p->job.errmsg);
    if (rc == 0)
        report(p, was_there ? PUSH_WAS_THERE : PUSH_DONE, d, d->size);
    return rc;
}

static int push_image(struct push *p, struct registry *r, struct slice text)
{
    struct manifest m = { 0 };
    int rc = manifest_parse(text, &m, &p->job.errmsg);

    if (rc < 0)
        return rc;
    for (size_t i = 0; rc == 0 && i < m.layers.count; i++)
        rc = push_blob(p, r, &m.layers.items[i]);
    if (rc == 0)
        rc = push_blob(p, r, m.config);
    if (rc == 0)
        rc = registry_push_manifest(r, p->reference.tag, str_or(m.media_type, MEDIA_OCI_MANIFEST),
                                    text, &p->job.errmsg);
    fields_deinit(&manifest_type, &m);
    return rc;
}

static int find_image(struct push *p, struct buf *manifest)
{
    struct image_store *store = &p->job.rt->images;
    struct image *image = calloc(1, sizeof(*image));
    int rc;

    if (image == NULL)
        return errmsg_system(&p->job.errmsg, -ENOMEM, "push");
    rc = image_resolve(store, p->name, image, &p->job.errmsg);
    if (rc == 0) {
        p->digest = image->manifest;
        image_deinit(image);
        rc = blob_read(&store->blobs, &p->digest, manifest, &p->job.errmsg);
        p->size = manifest->len;
    }
    free(image);
    return rc;
}

/* The image gets the name REPOSITORY@DIGEST, as from a pull. That name has the origin of the tag, so
 * an image that was built here is still never collected. A tag that has moved meanwhile gets none. */
static int note_digest(struct push *p)
{
    struct image_store *store = &p->job.rt->images;
    char tag[REFERENCE_TEXT_MAX], repository[REFERENCE_TEXT_MAX];
    struct image_meaning meaning = { .manifest = p->digest };
    const struct image_reference *tagged;
    struct image_references refs;
    struct path name;
    int rc = image_references_copy(store, &refs);

    if (rc < 0)
        return errmsg_system(&p->job.errmsg, rc, "push");
    reference_format(&p->reference, tag);
    reference_format_repository(&p->reference, repository);
    name = path_of("%s@%s", repository, p->digest.text);
    tagged = fields_map_get(&image_reference_type, &refs.names, tag);
    if (tagged != NULL && strcmp(tagged->manifest, p->digest.text) == 0 &&
        fields_map_get(&image_reference_type, &refs.names, name.text) == NULL &&
        digest_parse(slice_of_str(tagged->config), &meaning.config) == 0) {
        meaning.named_at = tagged->named_at;
        meaning.namer = tagged->namer;
        meaning.origin = (enum image_origin)tagged->origin;
        rc = image_set_name(store, name.text, &meaning, &p->job.errmsg);
    }
    fields_deinit(&image_references_type, &refs);
    return rc;
}

static int run_push(struct job *job)
{
    struct push *p = CONTAINER_OF(job, struct push, job);
    const struct registry_auth auth = credentials_auth(&p->credentials);
    const struct registry_set_options options = { .config_path = job->rt->config.registry_config,
                                                  .cancel = &job->rt->closing };
    struct registry_set registries;
    struct blob_use use;
    struct buf text;
    int rc = reference_parse(p->name, &p->reference, &job->errmsg);

    if (rc == 0 && p->reference.tag[0] == '\0')
        rc = errmsg_set(&job->errmsg, ERR_INVALID, "image %.300s: must have a tag to be pushed",
                        p->name);
    if (rc < 0)
        return rc;
    buf_init(&text, MANIFEST_BYTES_MAX);
    blob_use_begin(&job->rt->images.blobs, &use);
    rc = find_image(p, &text);
    if (rc == 0)
        rc = registry_set_open(&registries, &p->reference, &auth, &options, &job->errmsg);
    if (rc == 0) {
        struct registry *origin = &registries.items[registries.count - 1];

        origin->is_pushing = true;
        rc = push_image(p, origin, buf_slice(&text));
        registry_set_close(&registries);
    }
    if (rc == 0)
        rc = note_digest(p);
    blob_use_end(&job->rt->images.blobs, &use);
    buf_deinit(&text);
    return rc;
}

static void report_push(struct job *job)
{
    struct push *p = CONTAINER_OF(job, struct push, job);

    progress_free(p->progress);
    p->done(p->owner, job->err, job_message(job), p->digest.text, p->size);
    credentials_wipe(&p->credentials);
    free(p);
}

void runtime_image_push(struct runtime *rt, const char *name, const struct registry_auth *auth,
                        runtime_progress on_progress, runtime_push_done done, void *owner)
{
    struct push *p = job_new(rt, sizeof(*p), run_push, report_push);

    (void)snprintf(p->name, sizeof(p->name), "%s", name);
    p->done = done;
    p->owner = owner;
    p->progress = progress_new(rt, on_progress, owner);
    if (credentials_copy(&p->credentials, auth) < 0)
        p->job.err = errmsg_system(&p->job.errmsg, -ENOMEM, "push");
    job_start(&p->job, POOL_SLOW);
}
