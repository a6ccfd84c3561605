/* chaos/sim/cluster/image_store.c - Lists the images of a computer, as the runtime would. Each is known by
 * the one name under which it was fetched, and has come from another node. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/hash.h"
#include "chaos/sim/cluster/sim.h"
#include "node/daemon/member/member_impl.h"

#define IMAGE_SIZE (UINT64_C(1) << 20)

uint64_t runtime_image_generation(UNUSED struct runtime *rt)
{
    const struct omap *images = &running_daemon()->computer->images;
    uint64_t sum = 0;

    for (const struct omap_node *e = omap_first(images); e != NULL; e = omap_next(e))
        sum += hash_bytes(&(struct hash_seed){ 0 }, omap_key(e));
    return sum;
}

struct listing {
    uv_work_t req;
    struct computer *computer;
    void (*each)(void *owner, const struct image_info *image);
    runtime_done done;
    void *owner;
};

static void do_nothing(UNUSED uv_work_t *req)
{
}

static void report_images(uv_work_t *req, UNUSED int status)
{
    struct listing *l = CONTAINER_OF(req, struct listing, req);

    for (const struct omap_node *e = omap_first(&l->computer->images); e != NULL;
         e = omap_next(e)) {
        char name[KEPT_IMAGE_LEN_MAX + 1];
        const char *const names[] = { name, NULL };
        bool has_digest;

        (void)snprintf(name, sizeof(name), "%.*s", (int)omap_key(e).len,
                       (const char *)omap_key(e).ptr);
        has_digest = strchr(name, '@') != NULL;
        l->each(l->owner, &(struct image_info){ .id = "",
                                                .manifest_digest = "",
                                                .index_digest = "",
                                                .names = has_digest ? names + 1 : names,
                                                .repo_digests = has_digest ? names : names + 1,
                                                .config = "",
                                                .architecture = "amd64",
                                                .size = IMAGE_SIZE,
                                                .origin = IMAGE_FROM_PEER });
    }
    l->done(l->owner, 0, "");
    free(l);
}

void runtime_image_list(UNUSED struct runtime *rt,
                        void (*each)(void *owner, const struct image_info *image),
                        runtime_done done, void *owner)
{
    struct daemon *d = running_daemon();
    struct listing *l = calloc(1, sizeof(*l));

    CHECK(l != NULL);
    *l = (struct listing){ .computer = d->computer, .each = each, .done = done, .owner = owner };
    loop_work(&d->loop, NS_PER_MS, &l->req, do_nothing, report_images);
}

/* It gives a tag to an image that a drained node has under two names. */
void runtime_image_register(UNUSED struct runtime *rt, UNUSED const char *reference,
                            UNUSED const char *digest, UNUSED runtime_progress on_progress,
                            runtime_image_done done, void *owner)
{
    done(owner, ERR_UNSUPPORTED, "an image has only one name", NULL);
}

/* No worker asks before it leaves. */
int member_serve_last_copies(UNUSED const struct peer_call *call)
{
    return ERR_UNSUPPORTED;
}

int member_serve_leave(UNUSED const struct peer_call *call)
{
    return ERR_UNSUPPORTED;
}

void hand_over_tick(UNUSED struct member *m)
{
}

void hand_over_close(UNUSED struct member *m)
{
}
