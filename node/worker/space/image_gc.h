/* node/worker/space/image_gc.h - Removes unused images that this node can fetch again.
 *
 *     loaded, imported, built or tagged here   never removed: it may be the cluster's only copy
 *     pulled from a registry, by any node      removed
 *     any other copy from another node         removed if another node confirms that it keeps one */
#ifndef NODE_WORKER_SPACE_IMAGE_GC_H
#define NODE_WORKER_SPACE_IMAGE_GC_H

#include "node/worker/space/disk_watch.h"
#include "runtime/runtime.h"

struct image_gc;

typedef void (*image_gc_found)(void *owner, int err, enum image_origin origin);

struct image_gc_config { /* all borrowed until image_gc_close() */
    uv_loop_t *loop;
    const char *state_dir; /* until the process exits */
    struct runtime *runtime;
    struct disk_watch *disk;
    struct image_limits limits;

    void *ctx;
    /* As images_find_keeper() of node/worker/peer/images/images.h. */
    void (*find_keeper)(void *ctx, const char *reference, bool wants_source, image_gc_found done,
                        void *owner);
    /* Whether the image counts as used: an update has pre-pulled it, or the leader has told this
     * node to keep it. */
    bool (*is_awaited)(void *ctx, const struct image_info *image);
};

NODISCARD int image_gc_open(const struct image_gc_config *cfg, struct image_gc **out); /* -ENOMEM */
/* Accepts NULL. It is freed when the call that it waits for has returned. */
void image_gc_close(struct image_gc *gc);

/* Call every few seconds, after disk_watch_check(). Starts a pass if one is due. */
void image_gc_tick(struct image_gc *gc);
void image_gc_note_use(struct image_gc *gc, const char *image_id);

#endif /* NODE_WORKER_SPACE_IMAGE_GC_H */
