/* node/worker/space/built_gc.h - Removes the images that deploys have built, once no service and no kept
 * revision needs them. built_image_is_due() of space_rules.h decides. It stores nothing, so after a
 * restart every image waits as long as one that was never deployed. */
#ifndef NODE_WORKER_SPACE_BUILT_GC_H
#define NODE_WORKER_SPACE_BUILT_GC_H

#include "node/worker/peer/service_images.h"
#include "node/worker/space/disk_watch.h"

struct built_gc;

struct built_gc_config { /* all borrowed until built_gc_close() */
    struct runtime *runtime;
    const struct disk_watch *disk;
    struct image_limits limits;

    void *ctx;
    /* What the cluster needs at this moment. It fails outside a cluster, and without a leader. */
    void (*find_needs)(void *ctx, service_images_found done, void *owner);
    /* As images_take_announced() of node/worker/peer/images/images.h. */
    struct service_images (*take_announced)(void *ctx);
};

NODISCARD int built_gc_open(const struct built_gc_config *cfg, struct built_gc **out); /* -ENOMEM */
/* Accepts NULL. It is freed when the call that it waits for has returned. */
void built_gc_close(struct built_gc *gc);

/* Call when the node leaves its cluster. Its images may be the only copies, which a restore would need, so
 * they then wait as long as those that were never deployed. */
void built_gc_forget(struct built_gc *gc);

/* Call every few seconds, after disk_watch_check(). Starts a pass if one is due. */
void built_gc_tick(struct built_gc *gc);

#endif /* NODE_WORKER_SPACE_BUILT_GC_H */
