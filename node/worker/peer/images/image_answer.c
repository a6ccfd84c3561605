/* node/worker/peer/images/image_answer.c - Finds the digest and platforms that an image's name has on this
 * node. */
#include "node/worker/peer/images/image_answer.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"

FIELDS_DEFINE(image_answer, IMAGE_ANSWER_FIELDS);

struct question {
    struct runtime *runtime;
    wall_ns named_at;
    enum image_origin origin;
    uint64_t namer;
    image_answer_done done;
    void *owner;
};

static void on_described(void *owner, int err, UNUSED const char *message,
                         const struct distribution_info *info)
{
    struct question *q = owner;
    struct image_answer answer = { .named_at = q->named_at,
                                   .origin = q->origin,
                                   .namer = q->namer };

    if (err == 0)
        err = str_set(&answer.digest, info->digest);
    if (err == 0)
        err = str_set(&answer.media_type, info->media_type);
    for (size_t i = 0; err == 0 && info->platforms[i] != NULL; i++)
        err = str_list_append(&answer.platforms, info->platforms[i]);
    if (err == 0) {
        answer.size = info->size;
        answer.knows_volumes = info->volumes != NULL;
    }
    for (size_t i = 0; err == 0 && answer.knows_volumes && i < info->volumes->count; i++)
        err = str_list_append(&answer.volumes, info->volumes->items[i]);
    q->done(q->owner, err, err == 0 ? &answer : NULL);
    fields_deinit(&image_answer_type, &answer);
    free(q);
}

/* The manifest is in the store, so that asking for it by digest needs no registry. */
static void on_inspected(void *owner, int err, UNUSED const char *message,
                         const struct image_info *image)
{
    struct question *q = owner;
    char by_digest[256];

    if (err < 0) {
        q->done(q->owner, err, NULL);
        free(q);
        return;
    }
    q->named_at = image->named_at;
    q->origin = image->origin;
    q->namer = image->namer;
    (void)snprintf(by_digest, sizeof(by_digest), "image@%s",
                   image->index_digest[0] != '\0' ? image->index_digest : image->manifest_digest);
    runtime_image_distribution(q->runtime, by_digest, NULL, on_described, q);
}

int image_answer_find(struct runtime *rt, const char *reference, image_answer_done done,
                      void *owner)
{
    struct question *q = calloc(1, sizeof(*q));

    if (q == NULL)
        return -ENOMEM;
    *q = (struct question){ .runtime = rt, .done = done, .owner = owner };
    runtime_image_inspect(rt, reference, on_inspected, q);
    return 0;
}
