/* node/shared/object/image_name.h - Interprets the image names in specs. Pure. */
#ifndef NODE_SHARED_OBJECT_IMAGE_NAME_H
#define NODE_SHARED_OBJECT_IMAGE_NAME_H

/* Returns whether `image` names the placeholder registry "shoal.alt" (CLUSTER_REGISTRY). Shoal
 * gives such names to the container images that it builds during a deploy. */
bool image_name_is_built(const char *image);

/* An image name shortened for messages: no Docker Hub prefix, and only 12 digits of the digest. */
struct image_short_name {
    char text[160];
};
struct image_short_name image_short_name(const char *image);

#endif /* NODE_SHARED_OBJECT_IMAGE_NAME_H */
