#include "runtime/image/compose.h"

#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "runtime/image/archive_members.h"

/* --- Parts of existing images */

void layer_blobs_of(const struct manifest *m, struct layer_blobs *out)
{
    out->count = m->layers.count;
    for (size_t i = 0; i < out->count; i++)
        out->items[i] = descriptor_digest(&m->layers.items[i]);
}

int layer_blobs_read(struct image_store *store, const struct digest *manifest,
                     struct layer_blobs *out, struct errmsg *f)
{
    struct manifest m;
    int rc = image_read_manifest(store, manifest, &m, f);

    if (rc < 0)
        return rc;
    layer_blobs_of(&m, out);
    fields_deinit(&manifest_type, &m);
    return 0;
}

/* A broken image has nothing to share. */
static void take_shared(struct image_store *store, const char *manifest_text,
                        const struct str_list *diff_ids, struct layer_blobs *out)
{
    struct layer_blobs blobs;
    struct digest manifest;
    struct errmsg ignored;
    struct image image;
    uint64_t size;

    if (digest_parse(slice_of_str(manifest_text), &manifest) < 0 ||
        layer_blobs_read(store, &manifest, &blobs, &ignored) < 0 ||
        image_open(store, &manifest, &image, &ignored) < 0)
        return;
    for (size_t i = 0; i < diff_ids->count; i++)
        for (size_t k = 0; k < blobs.count && out->items[i].text[0] == '\0'; k++)
            if (strcmp(image.config.rootfs.diff_ids.items[k], diff_ids->items[i]) == 0 &&
                blob_find(&store->blobs, &blobs.items[k], &size) == 0)
                out->items[i] = blobs.items[k];
    image_deinit(&image);
}

int layer_blobs_find(struct image_store *store, const struct str_list *diff_ids,
                     struct layer_blobs *out, struct errmsg *f)
{
    struct image_references refs;
    int rc = image_references_copy(store, &refs);

    if (rc < 0)
        return errmsg_system(f, rc, "images");
    *out = (struct layer_blobs){ .count = diff_ids->count };
    for (size_t i = 0; i < refs.names.count; i++)
        take_shared(store, refs.names.items[i].value.manifest, diff_ids, out);
    fields_deinit(&image_references_type, &refs);
    return 0;
}

/* Build caches compare histories, so the entries name the image. */
static int complete_history(json_t *config, const struct image *image)
{
    json_t *history = json_object_get(config, "history");
    const char *created = str_or(image->config.created, "1970-01-01T00:00:00Z");
    size_t count = 0;

    if (!json_is_array(history)) {
        history = json_array();
        if (json_object_set_new(config, "history", history) < 0)
            return -ENOMEM;
    }
    for (size_t i = 0; i < json_array_size(history); i++)
        count += json_object_get(json_array_get(history, i), "empty_layer") != json_true();
    for (; count < image->layer_count; count++) {
        json_t *entry = json_pack("{s:s,s:s+}", "created", created, "comment", "layer of ",
                                  image->config_digest.text);

        if (json_array_insert_new(history, 0, entry) < 0)
            return -ENOMEM;
    }
    return 0;
}

int compose_read_config(struct image_store *store, const struct image *image, json_t **out,
                        struct errmsg *f)
{
    json_t *config = NULL;
    struct buf text;
    int rc;

    buf_init(&text, IMAGE_CONFIG_BYTES_MAX);
    rc = blob_read(&store->blobs, &image->config_digest, &text, f);
    if (rc == 0)
        config = json_loadb((const char *)text.ptr, text.len, 0, NULL); /* it was parsed before */
    buf_deinit(&text);
    if (rc == 0 && complete_history(config, image) < 0)
        rc = errmsg_system(f, -ENOMEM, "image %s", image->config_digest.text);
    if (rc == 0)
        *out = config;
    else
        json_decref(config);
    return rc;
}

/* --- The new image */

static int full_name(const char *name, char out[REFERENCE_TEXT_MAX], struct errmsg *f)
{
    struct reference ref;
    int rc = reference_parse(name, &ref, f);

    if (rc < 0)
        return rc;
    reference_format(&ref, out);
    return ref.digest.text[0] == '\0'
               ? 0
               : errmsg_set(f, ERR_INVALID, "tag %.300s: must not have a digest", name);
}

int compose_check_names(const struct str_list *names, struct errmsg *f)
{
    char full[REFERENCE_TEXT_MAX];
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < names->count; i++)
        rc = full_name(names->items[i], full, f);
    return rc;
}

int compose_set_names(struct image_store *store, const struct str_list *names,
                      const struct image_meaning *meaning, struct errmsg *f)
{
    char full[REFERENCE_TEXT_MAX];
    int rc = names->count == 0 ? image_set_name(store, NULL, meaning, f) : 0;

    for (size_t i = 0; rc == 0 && i < names->count; i++) {
        rc = full_name(names->items[i], full, f);
        if (rc == 0)
            rc = image_set_name(store, full, meaning, f);
    }
    return rc;
}

static int describe(struct archive_members *all, const struct digest *blob, const char *media_type,
                    struct descriptor *out)
{
    struct archive_member member = { .digest = *blob };
    int rc = out == NULL ? -ENOMEM : blob_find(&all->store->blobs, blob, &member.size);

    if (rc == 0)
        rc = archive_describe_member(out, media_type, &member);
    return rc < 0 ? errmsg_system(all->f, rc, "blob %s", blob->text) : 0;
}

static int put_manifest(struct archive_members *all, const struct composition *c,
                        struct image_meaning *out)
{
    struct manifest m = { .schema_version = 2, .config = calloc(1, sizeof(struct descriptor)) };
    int rc = str_set(&m.media_type, MEDIA_OCI_MANIFEST);

    if (rc == 0)
        rc = blob_put(&all->store->blobs, c->config, &out->config);
    rc = rc < 0 ? errmsg_system(all->f, rc, "image config")
                : describe(all, &out->config, MEDIA_OCI_CONFIG, m.config);
    for (size_t i = 0; rc == 0 && i < c->layers->count; i++) {
        const struct digest *blob = &c->layers->items[i];

        rc = describe(all, blob, archive_layer_media_type(all, blob), LIST_ADD(&m.layers));
    }
    if (rc == 0)
        rc = archive_put_manifest(all, &m, &out->manifest);
    fields_deinit(&manifest_type, &m);
    return rc;
}

int compose_manifest(struct image_store *store, const struct composition *c,
                     struct image_meaning *out, struct errmsg *f)
{
    const struct image_progress progress = { .cancel = c->cancel };
    struct archive_members members;
    int rc;

    archive_members_init(&members, store, &progress, f);
    rc = put_manifest(&members, c, out);
    archive_members_deinit(&members);
    return rc;
}

int compose_image(struct image_store *store, const struct composition *c, struct image_meaning *out,
                  struct errmsg *f)
{
    const struct image_progress progress = { .cancel = c->cancel };
    struct image_meaning meaning = { .named_at = clock_wall_exact(), .namer = c->namer };
    struct image image;
    int rc = compose_manifest(store, c, &meaning, f);

    if (rc == 0)
        rc = image_unpack(store, &meaning.manifest, &progress, &image, f);
    if (rc < 0)
        return rc;
    image_deinit(&image);
    *out = meaning;
    return compose_set_names(store, c->names, &meaning, f);
}
