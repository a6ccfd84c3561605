/* node/worker/space/image_uses.h - Records when each image was last used, in the file
 * "<state_dir>/image-uses", so that unused ones can be removed. */
#ifndef NODE_WORKER_SPACE_IMAGE_USES_H
#define NODE_WORKER_SPACE_IMAGE_USES_H

#include "base/fields/fields.h"

#define IMAGE_USES_MAX 65536

#define IMAGE_USE_FIELDS(X, S)                                                                 \
    X(S, 1, TIME, ANY, used_at, NULL, OPTIONAL)       /* or first seen */                      \
    X(S, 2, BOOL, ANY, in_registry, NULL, OPTIONAL)   /* this or another node has pulled it */ \
    X(S, 3, U32, ANY, questions_left, NULL, OPTIONAL) /* to other nodes, about that */
FIELDS_STRUCT(image_use, IMAGE_USE_FIELDS);

#define IMAGE_USES_FIELDS(X, S) X(S, 1, MAP, OF(image_use, IMAGE_USES_MAX), by_id, NULL, OPTIONAL)
FIELDS_STRUCT(image_uses, IMAGE_USES_FIELDS);

/* NULL: unknown. */
struct image_use *image_uses_find(const struct image_uses *uses, const char *id);

/* Both block. A missing or damaged file reads as empty, which only keeps images longer. */
void image_uses_load(const char *state_dir, struct image_uses *out);
NODISCARD int image_uses_save(const char *state_dir, const struct image_uses *uses);

#endif /* NODE_WORKER_SPACE_IMAGE_USES_H */
