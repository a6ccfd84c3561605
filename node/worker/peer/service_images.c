/* node/worker/peer/service_images.c - Requests and serves the set of images that the services need. */
#include "node/worker/peer/service_images.h"

#include <stdlib.h>

#include "base/err.h"
#include "node/shared/object/image_name.h"
#include "node/shared/object/node_images.h"
#include "node/worker/peer/deadline.h"

#define HASH_LEN 8
#define WAIT_MS  10000

FIELDS_DEFINE(service_images, SERVICE_IMAGES_FIELDS);

/* --- The set */

static void hash_of(const char *text, uint8_t out[HASH_LEN])
{
    uint64_t hash = image_key(text);

    for (size_t i = 0; i < HASH_LEN; i++)
        out[i] = (uint8_t)(hash >> (8 * i));
}

static bool has(const struct service_images *set, const char *text)
{
    uint8_t hash[HASH_LEN];

    hash_of(text, hash);
    for (size_t at = 0; at + HASH_LEN <= set->hashes.len; at += HASH_LEN)
        if (memcmp(set->hashes.ptr + at, hash, HASH_LEN) == 0)
            return true;
    return false;
}

int service_images_add(struct service_images *set, const char *image)
{
    uint8_t *hashes;

    if (has(set, image))
        return 0;
    if (set->hashes.len / HASH_LEN == SERVICE_IMAGES_MAX)
        return ERR_TOO_LARGE;
    hashes = realloc(set->hashes.ptr, set->hashes.len + HASH_LEN);
    if (hashes == NULL)
        return -ENOMEM;
    hash_of(image, hashes + set->hashes.len);
    set->hashes.ptr = hashes;
    set->hashes.len += HASH_LEN;
    return 0;
}

bool service_images_have(const struct service_images *set, const struct image_info *image)
{
    for (const char *const *name = image->names; *name != NULL; name++)
        if (has(set, *name))
            return true;
    for (const char *const *name = image->repo_digests; *name != NULL; name++)
        if (has(set, *name))
            return true;
    return has(set, image->id) || has(set, image->manifest_digest) || has(set, image->index_digest);
}

static bool has_other_name(const char *const *names)
{
    for (; *names != NULL; names++)
        if (!image_name_is_built(*names))
            return true;
    return false;
}

bool image_is_built(const struct image_info *image)
{
    return (image->names[0] != NULL || image->repo_digests[0] != NULL) &&
           !has_other_name(image->names) && !has_other_name(image->repo_digests);
}

/* --- Asking and serving */

struct question {
    service_images_found done;
    void *owner;
};

static void on_answer(void *owner, UNUSED const struct id *node, int err, void *answer)
{
    const struct question *q = owner;

    q->done(q->owner, err, answer);
}

void service_images_ask(uv_loop_t *loop, struct links *links, const struct id *manager,
                        service_images_found done, void *owner)
{
    const struct question q = { done, owner };
    int rc = peer_ask_within(loop, WAIT_MS, links, manager, PEER_SERVICE_IMAGES, NULL, on_answer,
                             &q, sizeof(q));

    if (rc != 0)
        done(owner, rc, NULL);
}

int service_images_serve(const struct peer_call *call)
{
    const struct peer_server *server = call->server;
    struct service_images set = { 0 };
    int rc = server->service_images == NULL ? ERR_UNAVAILABLE
                                            : server->service_images(server->ctx, &set);

    if (rc == 0)
        peer_reply(call->reply, 0, &set);
    fields_deinit(&service_images_type, &set);
    return rc;
}
