#include "runtime/container/bundle/image_mount.h"

#include "base/err.h"
#include "runtime/container/bundle/rootfs.h"

/* Returns the name of the image that the mount uses: the image to mount, or the image whose files
 * fill the volume. Returns "" if there is none. */
static const char *image_of(const struct container_mount *m)
{
    return str_or_empty(m->kind == CONTAINER_MOUNT_IMAGE ? m->source : m->fill_image);
}

static int resolve(struct container *c, const struct container_mount *m, struct errmsg *f)
{
    struct image image;
    int rc = image_resolve(&c->rt->images, image_of(m), &image, f);

    if (rc == ERR_NOT_FOUND) /* at that code clients would pull the container's own image */
        return errmsg_set(f, ERR_INVALID,
                          "mount %.200s: image %.200s is not on this node; pull it first",
                          m->target, image_of(m));
    if (rc < 0)
        return rc;
    rc = str_map_set(&c->record.images, m->target, image.manifest.text);
    image_deinit(&image);
    return rc < 0 ? errmsg_system(f, rc, "mount %.200s", m->target) : 0;
}

int image_mounts_resolve(struct container *c, struct errmsg *f)
{
    const struct container_mount_list *mounts = &c->record.spec.mounts;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < mounts->count; i++) {
        if (mounts->items[i].kind == CONTAINER_MOUNT_IMAGE ||
            !str_is_empty(mounts->items[i].fill_image))
            rc = resolve(c, &mounts->items[i], f);
    }
    return rc;
}

int image_mount(const struct container *c, size_t index, struct path *out, struct errmsg *f)
{
    const char *target = c->record.spec.mounts.items[index].target;
    const char *text = str_map_get(&c->record.images, target);
    struct digest manifest;
    struct image image;
    int rc;

    if (text == NULL || digest_parse(slice_of_str(text), &manifest) < 0)
        return errmsg_set(f, ERR_CORRUPT,
                          "mount %.200s: its image is unknown; recreate the container", target);
    rc = image_open(&c->rt->images, &manifest, &image, f);
    if (rc < 0)
        return rc;
    *out = path_of("%s/image.%zu", c->run_dir.text, index);
    rc = image_find_layers(&c->rt->images, &image, f);
    if (rc == 0)
        rc = rootfs_mount_layers(c->rt, image.layers, image.layer_count, 0, out->text, f);
    image_deinit(&image);
    return rc;
}

const struct str_map *image_mounts_of(const struct container *c)
{
    static const struct str_map none;

    return c->info.image_id == NULL || c->info.image_id[0] == '\0' ? &none : &c->record.images;
}
