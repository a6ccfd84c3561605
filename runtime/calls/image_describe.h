/* runtime/calls/image_describe.h - Describes a stored image to the runtime's callers: it fills a
 * struct image_info and owns what that borrows. */
#ifndef RUNTIME_CALLS_IMAGE_DESCRIBE_H
#define RUNTIME_CALLS_IMAGE_DESCRIBE_H

#include "runtime/container/runtime_impl.h"
#include "runtime/image/image.h"

struct image_description {
    struct image_info info;
    struct digest id, manifest, index;
    struct image_config config;
    struct buf config_text;
    struct str_list names, repo_digests;
    uint64_t layer_sizes[LAYER_COUNT_MAX];
    char manifest_type[128];
};

/* On a thread. Takes the config out of `image`; returns *out owned: image_description_free(). */
NODISCARD int image_describe(struct image_store *store, struct image *image,
                             struct image_description **out, struct errmsg *f);
void image_description_free(struct image_description *d); /* accepts NULL */

/* On the loop: how many containers are of it. */
void image_count_users(const struct runtime *rt, struct image_description *d);

#endif /* RUNTIME_CALLS_IMAGE_DESCRIBE_H */
