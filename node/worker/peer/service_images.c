/* node/worker/peer/service_images.c - Requests and serves the set of images that the services need. */
#include "node/worker/peer/service_images.h"

#include <stdlib.h>

#include "base/err.h"
#include "base/hash.h"
#include "base/text/cluster_registry.h"
#include "base/text/reference.h"
#include "node/worker/peer/deadline.h"

#define HASH_LEN 8
#define WAIT_MS  10000

FIELDS_DEFINE(service_images, SERVICE_IMAGES_FIELDS);

/* --- The set */

static void hash_of(const char *text, uint8_t out[HASH_LEN])
{
    uint64_t hash = hash_bytes(&(struct hash_seed){ 0 }, slice_of_str(text));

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

static int add(struct service_images *set, const char *text)
{
    uint8_t *hashes;

    if (has(set, text))
        return 0;
    if (set->hashes.len / HASH_LEN == SERVICE_IMAGES_MAX)
        return ERR_TOO_LARGE;
    hashes = realloc(set->hashes.ptr, set->hashes.len + HASH_LEN);
    if (hashes == NULL)
        return -ENOMEM;
    hash_of(text, hashes + set->hashes.len);
    set->hashes.ptr = hashes;
    set->hashes.len += HASH_LEN;
    return 0;
}

int service_images_add(struct service_images *set, const char *image)
{
    char full[REFERENCE_TEXT_MAX];
    struct reference ref;
    struct errmsg ignored;

    if (strncmp(image, "sha256:", 7) == 0 || reference_parse(image, &ref, &ignored) < 0)
        return add(set, image); /* an id */
    reference_format(&ref, full);
    return add(set, str_or(ref.digest.text, full));
}

bool service_images_have(const struct service_images *set, const struct image_info *image)
{
    for (const char *const *name = image->names; *name != NULL; name++)
        if (has(set, *name))
            return true;
    for (const char *const *name = image->repo_digests; *name != NULL; name++)
        if (has(set, strchr(*name, '@') + 1))
            return true;
    return has(set, image->id) || has(set, image->manifest_digest) || has(set, image->index_digest);
}

static bool has_name(const char *const *names, bool is_built)
{
    for (; *names != NULL; names++)
        if (slice_equal(reference_registry(*names), slice_of_str(CLUSTER_REGISTRY)) == is_built)
            return true;
    return false;
}

bool image_has_built_name(const struct image_info *image)
{
    return has_name(image->names, true) || has_name(image->repo_digests, true);
}

bool image_is_built(const struct image_info *image)
{
    return image_has_built_name(image) && !has_name(image->names, false) &&
           !has_name(image->repo_digests, false);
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
