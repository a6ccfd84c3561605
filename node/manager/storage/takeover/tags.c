/* Decides which images get their tags when a worker takes over.
 *
 * A worker keeps images by their digests, those of earlier revisions too. Its new cluster has no services,
 * and the next deploy asks for tags. A tag on the wrong image would run old code on the newest data, so in
 * doubt no image gets it. */
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "node/manager/storage/takeover/takeover.h"

/* An image that the services may have run under a tag. */
struct candidate {
    uint64_t key, tag; /* tag 0: it is no candidate */
};

static enum takeover_tag choose_tag(const struct candidate *c, const struct candidate *all,
                                    size_t count, const struct node_images *images)
{
    const struct node_image *image, *tagged;

    if (c->tag == 0)
        return TAKEOVER_TAG_STAYS;
    image = node_image_find(images, c->key);
    tagged = node_image_find(images, c->tag);
    if (image == NULL)
        return TAKEOVER_TAG_NO_IMAGE;
    if (tagged != NULL)
        return tagged == image ? TAKEOVER_TAG_STAYS : TAKEOVER_TAG_IN_USE;
    for (size_t i = 0; i < count; i++)
        if (all[i].tag == c->tag && all[i].key != c->key)
            return TAKEOVER_TAG_AMBIGUOUS;
    return TAKEOVER_TAG_GIVEN;
}

void takeover_choose_tags(const struct kept_image_list *kept, const struct node_images *images,
                          enum takeover_tag out[static NODE_IMAGES_MAX])
{
    struct candidate all[NODE_IMAGES_MAX];

    CHECK(kept->count <= NODE_IMAGES_MAX);
    for (size_t i = 0; i < kept->count; i++) {
        const struct kept_image *k = &kept->items[i];

        all[i].key = image_key(k->reference);
        all[i].tag = k->use == KEPT_USE_FORMER ? 0 : image_tag_key(k->reference);
    }
    for (size_t i = 0; i < kept->count; i++)
        out[i] = choose_tag(&all[i], all, kept->count, images);
}

static int warn(const char *reference, enum takeover_tag tag, struct str_list *out)
{
    const int name_len = (int)strcspn(reference, "@");
    struct errmsg text;

    if (tag == TAKEOVER_TAG_NO_IMAGE)
        errmsg_set(&text, 0, "this machine lacks image %s; build or load it before you deploy",
                   reference);
    else
        errmsg_set(&text, 0, "%s the tag %.*s; `shoal image tag %s %.*s` chooses one",
                   tag == TAKEOVER_TAG_IN_USE
                       ? "the services may have run another image than the one that here has"
                       : "it is not known which of several images is current, so none gets",
                   name_len, reference, reference, name_len, reference);
    return str_list_append(out, text.text);
}

int takeover_warn_of_tags(const struct kept_image_list *kept, const struct node_images *images,
                          struct str_list *out)
{
    enum takeover_tag tags[NODE_IMAGES_MAX];
    int rc = 0;

    takeover_choose_tags(kept, images, tags);
    for (size_t i = 0; i < kept->count && rc == 0; i++)
        if (tags[i] != TAKEOVER_TAG_STAYS && tags[i] != TAKEOVER_TAG_GIVEN)
            rc = warn(kept->items[i].reference, tags[i], out);
    return rc;
}
