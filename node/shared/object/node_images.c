/* node/shared/object/node_images.c - Hashes image names and digests into keys, and looks keys up in
 * a node's report of its images. */
#include "node/shared/object/node_images.h"

#include <errno.h>
#include <string.h>

#include "base/hash.h"
#include "base/text/reference.h"

FIELDS_ENUM_DEFINE(image_listing, IMAGE_LISTING_LIST);
FIELDS_ENUM_DEFINE(kept_use, KEPT_USE_LIST);
FIELDS_DEFINE(node_image, NODE_IMAGE_FIELDS);
FIELDS_DEFINE(image_failure, IMAGE_FAILURE_FIELDS);
FIELDS_DEFINE(node_images, NODE_IMAGES_FIELDS);
FIELDS_DEFINE(kept_image, KEPT_IMAGE_FIELDS);

static uint64_t key_of_text(const char *text)
{
    return hash_bytes(&(struct hash_seed){ 0 }, slice_of_str(text));
}

static uint64_t key_of_reference(const struct reference *ref)
{
    char full[REFERENCE_TEXT_MAX];

    reference_format(ref, full);
    return key_of_text(full);
}

/* Returns false if `image` is an ID or an invalid name. */
static bool parse_name(const char *image, struct reference *out)
{
    const bool is_id = strncmp(image, "sha256:", 7) == 0 && strchr(image, '@') == NULL;

    return !is_id && reference_parse(image, out, &(struct errmsg){ "" }) == 0;
}

uint64_t image_key(const char *image)
{
    struct reference ref;

    if (!parse_name(image, &ref))
        return key_of_text(image);
    return ref.digest.text[0] != '\0' ? key_of_text(ref.digest.text) : key_of_reference(&ref);
}

uint64_t image_tag_key(const char *image)
{
    struct reference ref;

    if (!parse_name(image, &ref) || ref.tag[0] == '\0')
        return 0;
    ref.digest.text[0] = '\0';
    return key_of_reference(&ref);
}

uint64_t image_registry_key(const char *image)
{
    struct reference ref;

    return parse_name(image, &ref) ? key_of_reference(&ref) : key_of_text(image);
}

bool image_keys_have(const struct u64_list *keys, uint64_t key)
{
    for (size_t i = 0; i < keys->count; i++)
        if (keys->items[i] == key)
            return true;
    return false;
}

int image_keys_add(struct u64_list *keys, uint64_t key)
{
    uint64_t *added;

    if (image_keys_have(keys, key))
        return 0;
    added = LIST_ADD(keys);
    if (added == NULL)
        return -ENOMEM;
    *added = key;
    return 0;
}

const struct node_image *node_image_find(const struct node_images *all, uint64_t key)
{
    for (size_t i = 0; i < all->list.count; i++)
        if (image_keys_have(&all->list.items[i].keys, key))
            return &all->list.items[i];
    return NULL;
}

const struct image_failure *image_failure_find(const struct node_images *all, uint64_t key)
{
    for (size_t i = 0; i < all->failures.count; i++)
        if (all->failures.items[i].key == key)
            return &all->failures.items[i];
    return NULL;
}

const struct kept_image *kept_image_find(const struct kept_image_list *all, const char *reference)
{
    for (size_t i = 0; i < all->count; i++)
        if (strcmp(all->items[i].reference, reference) == 0)
            return &all->items[i];
    return NULL;
}
