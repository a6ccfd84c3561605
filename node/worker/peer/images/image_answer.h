/* node/worker/peer/images/image_answer.h - Finds the digest and the platforms that an image's name means on this
 * node, as its answer to another node's request "resolve". */
#ifndef NODE_WORKER_PEER_IMAGES_IMAGE_ANSWER_H
#define NODE_WORKER_PEER_IMAGES_IMAGE_ANSWER_H

#include "base/fields/fields.h"
#include "runtime/runtime.h"

/* `digest` is that of the index if there is one, so that nodes of every platform can use it. */
#define IMAGE_ANSWER_FIELDS(X, S)                                                          \
    X(S, 1, STR, LEN(1, 128), digest, NULL, REQUIRED)                                      \
    X(S, 2, STR, LEN(256), media_type, NULL, OPTIONAL)                                     \
    X(S, 3, U64, ANY, size, NULL, OPTIONAL)                                                \
    X(S, 4, LIST_STR, COUNT(256), platforms, NULL, OPTIONAL) /* "linux/arm64/v8" */        \
    X(S, 5, TIME, ANY, named_at, NULL, OPTIONAL) /* by a user of that node; 0 = by none */ \
    X(S, 6, U32, ANY, origin, NULL, OPTIONAL)    /* enum image_origin */                   \
    X(S, 7, U64, ANY, namer, NULL, OPTIONAL)     /* runtime.h */                           \
    X(S, 8, LIST_STR, COUNT(1024), volumes, NULL, OPTIONAL) /* that it declares */         \
    X(S, 9, BOOL, ANY, knows_volumes, NULL, OPTIONAL)
FIELDS_STRUCT(image_answer, IMAGE_ANSWER_FIELDS);

/* `answer` is NULL on an error, else borrowed for the call. */
typedef void (*image_answer_done)(void *owner, int err, const struct image_answer *answer);

/* Of this node, without a registry. `done` exactly once, later.  -ENOMEM */
NODISCARD int image_answer_find(struct runtime *rt, const char *reference, image_answer_done done,
                                void *owner);

#endif /* NODE_WORKER_PEER_IMAGES_IMAGE_ANSWER_H */
