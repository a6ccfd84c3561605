/* The description of an image, from its config, manifest, layers and names. What cannot be found is
 * left empty or 0, so that an image that lost a layer can still be listed and removed. */
#include "runtime/calls/image_describe.h"
#include "base/attr.h"
#include "base/slice.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/time/time_text.h"
#include "runtime/container/bundle/image_mount.h"
#include "runtime/limits.h"

void image_description_free(struct image_description *d)
{
    if (d == NULL)
        return;
    fields_deinit(&image_config_type, &d->config);
    buf_deinit(&d->config_text);
    str_list_clear(&d->names);
    str_list_clear(&d->repo_digests);
    free((void *)(uintptr_t)d->info.names);
    free((void *)(uintptr_t)d->info.repo_digests);
    free(d);
}

static const char *const *array_of(const struct str_list *list)
{
    const char **array = calloc(list->count + 1, sizeof(*array));

    for (size_t i = 0; array != NULL && i < list->count; i++)
        array[i] = list->items[i];
    return (const char *const *)array;
}

static enum image_origin origin_of(const struct image_references *refs, const struct digest *id)
{
    uint32_t origin = IMAGE_FROM_PEER;

    for (size_t i = 0; i < refs->names.count; i++)
        if (strcmp(refs->names.items[i].value.config, id->text) == 0)
            origin = MIN(origin, refs->names.items[i].value.origin);
    return (enum image_origin)origin;
}

static int collect_names(struct image_store *store, struct image_description *d)
{
    struct image_references refs;
    int rc = image_references_copy(store, &refs);

    if (rc < 0)
        return rc;
    for (size_t i = 0; rc == 0 && i < refs.names.count; i++) {
        const char *name = refs.names.items[i].key;

        if (name[0] == '@' || strcmp(refs.names.items[i].value.manifest, d->manifest.text) != 0)
            continue;
        rc = str_list_append(strchr(name, '@') != NULL ? &d->repo_digests : &d->names, name);
    }
    d->info.origin = origin_of(&refs, &d->id);
    fields_deinit(&image_references_type, &refs);
    return rc;
}

static void describe_manifest(struct image_store *store, struct image_description *d)
{
    struct image_info *info = &d->info;
    struct manifest m;
    struct errmsg ignored;
    struct buf text;

    info->manifest_type = d->manifest_type;
    buf_init(&text, MANIFEST_BYTES_MAX);
    if (blob_read(&store->blobs, &d->manifest, &text, &ignored) == 0 &&
        manifest_parse(buf_slice(&text), &m, &ignored) == 0) {
        (void)snprintf(d->manifest_type, sizeof(d->manifest_type), "%s",
                       str_or(m.media_type, MEDIA_OCI_MANIFEST));
        info->manifest_size = text.len;
        info->blob_size = text.len + (m.config != NULL ? m.config->size : 0);
        for (size_t i = 0; i < m.layers.count; i++)
            info->blob_size += m.layers.items[i].size;
        fields_deinit(&manifest_type, &m);
    }
    buf_deinit(&text);
}

static void fill_info(struct image_store *store, struct image_description *d,
                      const struct image *image)
{
    struct image_info *i = &d->info;
    const char *created = d->config.created;

    i->id = d->id.text;
    i->manifest_digest = d->manifest.text;
    i->index_digest = d->index.text;
    i->names = array_of(&d->names);
    i->repo_digests = array_of(&d->repo_digests);
    i->config = (const char *)d->config_text.ptr;
    i->architecture = str_or_empty(d->config.architecture);
    i->os = str_or_empty(d->config.os);
    i->variant = str_or_empty(d->config.variant);
    if (created == NULL || time_parse(slice_of_str(created), &i->created) < 0)
        i->created = 0;
    for (size_t k = 0; k < image->layer_count; k++) {
        d->layer_sizes[k] = image->layers[k].bytes;
        i->size += image->layers[k].bytes;
    }
    i->layer_sizes = d->layer_sizes;
    i->layer_count = image->layer_count;
    i->named_at = image->named_at;
    i->namer = image->namer;
    describe_manifest(store, d);
}

int image_describe(struct image_store *store, struct image *image, struct image_description **out,
                   struct errmsg *f)
{
    struct image_description *d = calloc(1, sizeof(*d));
    struct errmsg ignored;
    int rc = d == NULL ? -ENOMEM : 0;

    if (rc == 0) {
        d->id = image->config_digest;
        d->manifest = image->manifest;
        d->index = image->index;
        buf_init(&d->config_text, IMAGE_CONFIG_BYTES_MAX + 1);
        rc = blob_read(&store->blobs, &d->id, &d->config_text, f);
    }
    if (rc == 0)
        rc = buf_append_byte(&d->config_text, '\0');
    if (rc == 0)
        rc = collect_names(store, d);
    if (rc == 0) {
        IGNORE(image_find_layers(store, image, &ignored)); /* a size that is unknown is 0 */
        d->config = image->config;
        image->config = (struct image_config){ 0 };
        fill_info(store, d, image);
        if (d->info.names == NULL || d->info.repo_digests == NULL)
            rc = -ENOMEM;
    }
    if (rc < 0) {
        image_description_free(d);
        return f->text[0] != '\0' ? rc : errmsg_system(f, rc, "image");
    }
    *out = d;
    return 0;
}

static bool uses(const struct container *c, const struct image_description *d)
{
    const struct str_map *mounted = image_mounts_of(c);

    if (atomic_load(&c->is_resolving_image))
        return false;
    for (size_t i = 0; i < mounted->count; i++) {
        if (strcmp(mounted->items[i].value, d->manifest.text) == 0)
            return true;
    }
    return !str_is_empty(c->record.image_id) && strcmp(c->record.image_id, d->id.text) == 0;
}

void image_count_users(const struct runtime *rt, struct image_description *d)
{
    LIST_EACH (it, &rt->containers) {
        d->info.container_count += uses(CONTAINER_OF(it, struct container, link), d);
    }
}
