/* node/shared/object/image_name.h - Reads the name of an image as a spec has it. Pure. */
#ifndef NODE_SHARED_OBJECT_IMAGE_NAME_H
#define NODE_SHARED_OBJECT_IMAGE_NAME_H

#include <stdbool.h>

/* Whether a deploy has given the name, to an image that it has built. */
bool image_name_is_built(const char *image);

/* For messages: without Docker Hub's prefix, and with 12 digits of the digest. */
struct image_short_name {
    char text[160];
};
struct image_short_name image_short_name(const char *image);

#endif /* NODE_SHARED_OBJECT_IMAGE_NAME_H */
