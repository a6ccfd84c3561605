/* node/manager/images/image_needs.h - Finds the images that the cluster needs. Pure.
 *
 * A service spec needs:
 * - the images of its main container and its sidecars;
 * - the images that carry its project files (Shoal delivers the files of a Compose project to the
 *   nodes by packing them into an image);
 * - the base images from which any of these were built.
 *
 * Old specs count too: the previous spec of each service, and the stored revisions of services and
 * stacks. */
#ifndef NODE_MANAGER_IMAGES_IMAGE_NEEDS_H
#define NODE_MANAGER_IMAGES_IMAGE_NEEDS_H

#include "base/collections/omap.h"
#include "node/shared/store/store.h"

struct needed_image {
    uint64_t key; /* image_key() of `reference` */
    /* If this image is needed only as a base, the key of an image built from it; otherwise 0. */
    uint64_t base_of;
    enum kept_use use;                     /* a base is current if an image built from it is */
    char service[OBJECT_NAME_LEN_MAX + 1]; /* a service that needs the image */
    char reference[];
};

/* Fills the zeroed map `out` with all needed images: reference -> struct needed_image. The caller
 * frees it with omap_free_records(), also after an error. -ENOMEM */
NODISCARD int image_needs_read(const struct store *s, struct omap *out);

/* Appends the images that a task needs to start.  -ENOMEM */
NODISCARD int image_needs_of_task(const struct task_spec *task, struct str_list *out);

/* Appends the base images from which `image` was built, except bases that were pulled. May append
 * duplicates. -ENOMEM */
NODISCARD int image_needs_bases(const struct store *s, const char *image, struct str_list *out);

#endif /* NODE_MANAGER_IMAGES_IMAGE_NEEDS_H */
