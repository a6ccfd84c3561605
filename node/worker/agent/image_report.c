/* node/worker/agent/image_report.c - Builds a node's report of its images. The report identifies
 * each image by the hashes of its digests and names. For an image that a deploy has built, it also
 * names the base images. */
#include "node/worker/agent/image_report.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/fields/json_each.h"
#include "node/shared/object/image_name.h"
#include "runtime/build.h"

/* How many entries of a report are open to any image. The rest are reserved for images that the
 * leader wants this node to keep. */
#define OTHER_IMAGES_MAX (NODE_IMAGES_MAX / 2)

/* --- Bases */

static bool has_built_name(const char *const *names)
{
    for (; *names != NULL; names++)
        if (image_name_is_built(*names))
            return true;
    return false;
}

bool image_has_built_name(const struct image_info *image)
{
    return has_built_name(image->names) || has_built_name(image->repo_digests);
}

bool image_may_be_base(const struct image_info *image)
{
    return image->origin != IMAGE_FROM_REGISTRY && !image_has_built_name(image) &&
           (image->names[0] != NULL || image->repo_digests[0] != NULL);
}

static const json_t *layers_of(const json_t *config)
{
    return json_object_get(json_object_get(config, "rootfs"), "diff_ids");
}

bool image_is_built_from(const json_t *built, const char *base_id, const json_t *base_config)
{
    EACH_ITEM (id, json_object_get(built, BUILD_INPUTS_MEMBER))
        if (json_is_string(id.value) && strcmp(json_string_value(id.value), base_id) == 0)
            return true;
    EACH_ITEM (layer, layers_of(base_config))
        if (!json_equal(layer.value, json_array_get(layers_of(built), layer.index)))
            return false;
    return json_array_size(layers_of(base_config)) > 0;
}

/* Takes `item`. */
static int append(json_t **array, json_t *item)
{
    if (*array == NULL)
        *array = json_array();
    return json_array_append_new(*array, item) < 0 ? -ENOMEM : 0;
}

/* Collects two kinds of image: those that a deploy has built, and those that may have served as a
 * base (FROM) image. image_report_finish() later pairs them up. An image without a tag is not
 * collected as a base, because a Dockerfile names its base by a tag. */
static int note_for_bases(struct image_report *r, const struct image_info *image)
{
    const bool is_built = image_has_built_name(image);
    char reference[KEPT_IMAGE_LEN_MAX + 1];
    json_t *config;

    if (!is_built && (!image_may_be_base(image) || image->names[0] == NULL))
        return 0;
    config = json_loads(image->config, 0, NULL);
    if (config == NULL)
        return 0;
    if (is_built)
        return append(&r->built, json_pack("[Io]", (json_int_t)r->images.list.count - 1, config));
    (void)snprintf(reference, sizeof(reference), "%s@%s", image->names[0],
                   str_or(image->index_digest, image->manifest_digest));
    return append(&r->named, json_pack("[sso]", reference, image->id, config));
}

static int list_bases(const struct image_report *r, const json_t *config, struct str_list *out)
{
    EACH_ITEM (named, r->named)
        if (out->count < NODE_IMAGE_BASES_MAX &&
            image_is_built_from(config, json_string_value(json_array_get(named.value, 1)),
                                json_array_get(named.value, 2)) &&
            str_list_append(out, json_string_value(json_array_get(named.value, 0))) < 0)
            return -ENOMEM;
    return 0;
}

/* --- The list */

static void add_key(struct image_report *r, struct u64_list *keys, const char *name)
{
    if (str_is_empty(name) || image_keys_have(keys, image_key(name)))
        return;
    if (keys->count == NODE_IMAGE_KEYS_MAX)
        r->has_left_out = true;
    else if (image_keys_add(keys, image_key(name)) < 0)
        r->err = -ENOMEM;
}

static void add_pulled(struct image_report *r, const char *const *names)
{
    for (; *names != NULL && r->images.in_registry.count < REGISTRY_KEYS_MAX / 2; names++)
        if (image_keys_add(&r->images.in_registry, image_registry_key(*names)) < 0)
            r->err = -ENOMEM;
}

static bool has_room(const struct image_report *r, const struct node_image *entry,
                     const struct kept_image_list *kept)
{
    if (r->images.list.count < OTHER_IMAGES_MAX)
        return true;
    for (size_t i = 0; r->images.list.count < NODE_IMAGES_MAX && i < kept->count; i++)
        if (image_keys_have(&entry->keys, image_key(kept->items[i].reference)))
            return true;
    return false;
}

void image_report_add(struct image_report *r, const struct image_info *image,
                      const struct kept_image_list *kept)
{
    struct node_image entry = { .size = image->size,
                                .is_portable = str_is_empty(image->architecture) };
    struct node_image *added = NULL;

    add_key(r, &entry.keys, image->manifest_digest);
    add_key(r, &entry.keys, image->index_digest);
    add_key(r, &entry.keys, image->id);
    for (const char *const *name = image->repo_digests; *name != NULL; name++)
        add_key(r, &entry.keys, *name);
    for (const char *const *name = image->names; *name != NULL; name++)
        add_key(r, &entry.keys, *name);
    if (image->origin == IMAGE_FROM_REGISTRY) {
        add_pulled(r, image->repo_digests);
        add_pulled(r, image->names);
    }
    if (!has_room(r, &entry, kept))
        r->has_left_out = true;
    else if ((added = LIST_ADD(&r->images.list)) == NULL)
        r->err = -ENOMEM;
    if (added == NULL) {
        fields_deinit(&node_image_type, &entry);
        return;
    }
    *added = entry;
    if (note_for_bases(r, image) < 0)
        r->err = -ENOMEM;
}

int image_report_finish(struct image_report *r)
{
    EACH_ITEM (built, r->built) {
        const json_int_t index = json_integer_value(json_array_get(built.value, 0));

        if (r->err == 0)
            r->err =
                list_bases(r, json_array_get(built.value, 1), &r->images.list.items[index].bases);
    }
    r->images.listing = r->has_left_out ? IMAGES_PARTIAL : IMAGES_COMPLETE;
    return r->err;
}

void image_report_deinit(struct image_report *r)
{
    fields_deinit(&node_images_type, &r->images);
    json_decref(r->built);
    json_decref(r->named);
}
