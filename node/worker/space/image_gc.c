/* node/worker/space/image_gc.c - Removes this node's unused images. A pass has these steps, with one call
 * in progress at a time:
 *
 *     list -> for each new copy: inspect -> ask
 *          -> for each image to remove: inspect [-> ask -> inspect] -> remove
 *          -> save
 *
 * New copies are asked about at once, because the node that pulled the image may remove its own first.
 * An image is inspected right before its removal, because it may have been used or tagged meanwhile. */
#include "node/worker/space/image_gc.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "node/worker/space/image_uses.h"
#include "runtime/build.h"

#define PASS_INTERVAL_MAX_NS (300 * NS_PER_S)
#define QUESTIONS_MAX        3 /* about a new copy, one per pass: its source may not answer */

struct pass {
    struct image_uses listed;
    struct str_list new_copies; /* ids */
    size_t next_copy;
    struct unused_image *unused; /* those that have not been tried yet */
    size_t unused_count;

    struct unused_image current;
    char name[256];
    bool is_removing; /* else `current` is only asked about */
    bool has_keeper;
};

struct image_gc {
    struct image_gc_config cfg;
    struct image_uses uses;
    struct image_uses saved; /* as in the file; the worker's while it writes */
    uv_work_t save;
    mono_ns next_pass;
    enum disk_level level; /* at the last tick */
    bool is_busy, is_closed;
    struct pass pass;
};

static void next_image(struct image_gc *gc);
static void inspect(struct image_gc *gc);

/* --- The end of a pass */

static void end_pass(struct image_gc *gc)
{
    fields_deinit(&image_uses_type, &gc->pass.listed);
    str_list_clear(&gc->pass.new_copies);
    free(gc->pass.unused);
    gc->pass = (struct pass){ 0 };
    gc->is_busy = false;
    if (!gc->is_closed)
        return;
    fields_deinit(&image_uses_type, &gc->uses);
    fields_deinit(&image_uses_type, &gc->saved);
    free(gc);
}

static void save_on_worker(uv_work_t *work)
{
    struct image_gc *gc = work->data;

    if (image_uses_save(gc->cfg.state_dir, &gc->saved) < 0)
        fields_deinit(&image_uses_type, &gc->saved); /* the next pass tries again */
}

static void on_saved(uv_work_t *work, int status)
{
    (void)status; /* never cancelled */
    end_pass(work->data);
}

static void save(struct image_gc *gc)
{
    if (fields_equal(&image_uses_type, &gc->uses, &gc->saved)) {
        end_pass(gc);
        return;
    }
    fields_deinit(&image_uses_type, &gc->saved);
    if (fields_copy(&image_uses_type, &gc->uses, &gc->saved) < 0 ||
        uv_queue_work(gc->cfg.loop, &gc->save, save_on_worker, on_saved) < 0)
        end_pass(gc);
}

/* --- One image */

static struct image_use *current_use(const struct image_gc *gc)
{
    struct image_use *use = image_uses_find(&gc->uses, gc->pass.current.id);

    CHECK(use != NULL); /* it was listed, once */
    return use;
}

static void on_removed(void *owner, int err, const char *message)
{
    struct image_gc *gc = owner;
    const struct pass *p = &gc->pass;

    if (err == 0) {
        log_info("images", "removed unused image %s (%" PRIu64 " MiB)", p->name,
                 p->current.bytes / MIB);
        fields_map_remove(&image_use_type, &gc->uses.by_id, p->current.id);
    } else if (err != ERR_IN_USE && err != ERR_NOT_FOUND) {
        log_warn("images", "cannot remove unused image %s: %s", p->name, message);
    }
    next_image(gc);
}

static void on_keeper(void *owner, int err, enum image_origin origin)
{
    struct image_gc *gc = owner;

    gc->pass.has_keeper = err == 0;
    if (err == 0 && origin != IMAGE_FROM_PEER)
        current_use(gc)->questions_left = 0;
    if (err == 0 && origin == IMAGE_FROM_REGISTRY) {
        log_debug("images", "%s came from a registry", gc->pass.current.id);
        current_use(gc)->in_registry = true;
    }
    if (err == 0 && gc->pass.is_removing && !gc->is_closed)
        inspect(gc);
    else
        next_image(gc);
}

static bool must_stay(const struct image_gc *gc, const struct image_info *image)
{
    const struct pass *p = &gc->pass;

    return image->origin == IMAGE_LOCAL || image->repo_digests[0] == NULL ||
           (p->is_removing && (current_use(gc)->used_at != p->current.used_at ||
                               gc->cfg.is_awaited(gc->cfg.ctx, image)));
}

static void on_inspected(void *owner, int err, UNUSED const char *message,
                         const struct image_info *image)
{
    struct image_gc *gc = owner;
    struct pass *p = &gc->pass;

    if (err < 0 || gc->is_closed || must_stay(gc, image)) {
        next_image(gc);
    } else if (p->is_removing && (p->has_keeper || current_use(gc)->in_registry)) {
        (void)snprintf(p->name, sizeof(p->name), "%s", image->repo_digests[0]);
        runtime_image_remove(gc->cfg.runtime, p->current.id, on_removed, gc);
    } else {
        gc->cfg.find_keeper(gc->cfg.ctx, image->repo_digests[0], !p->is_removing, on_keeper, gc);
    }
}

static void inspect(struct image_gc *gc)
{
    runtime_image_inspect(gc->cfg.runtime, gc->pass.current.id, on_inspected, gc);
}

/* False: the pass is complete. */
static bool choose_current(struct image_gc *gc)
{
    struct pass *p = &gc->pass;
    size_t i;

    p->has_keeper = false;
    p->is_removing = p->next_copy == p->new_copies.count;
    if (!p->is_removing) {
        (void)snprintf(p->current.id, sizeof(p->current.id), "%s",
                       p->new_copies.items[p->next_copy++]);
        return true;
    }
    i = image_to_remove(p->unused, p->unused_count, &gc->cfg.limits, disk_watch_check(gc->cfg.disk),
                        clock_wall());
    if (i == p->unused_count)
        return false;
    p->current = p->unused[i];
    p->unused[i] = p->unused[--p->unused_count];
    return true;
}

static void next_image(struct image_gc *gc)
{
    if (gc->is_closed)
        end_pass(gc);
    else if (choose_current(gc))
        inspect(gc);
    else
        save(gc);
}

/* --- The list. Without memory an image is left out, and so it stays. */

static void add_unused(struct pass *p, const struct image_info *image, wall_ns used_at)
{
    struct unused_image *all = realloc(p->unused, (p->unused_count + 1) * sizeof(*all)), *added;

    if (all == NULL)
        return;
    p->unused = all;
    added = &all[p->unused_count++];
    *added = (struct unused_image){ .bytes = image->size + image->blob_size, .used_at = used_at };
    (void)snprintf(added->id, sizeof(added->id), "%s", image->id);
}

static void on_image(void *owner, const struct image_info *image)
{
    struct image_gc *gc = owner;
    struct pass *p = &gc->pass;
    const struct image_use *known = image_uses_find(&gc->uses, image->id);
    wall_ns now = clock_wall();
    struct image_use *use;
    bool is_used;

    if (image->origin == IMAGE_LOCAL || image_uses_find(&p->listed, image->id) != NULL)
        return;
    use = fields_map_add(&image_use_type, &p->listed.by_id, image->id);
    if (use == NULL)
        return;
    is_used =
        image->container_count > 0 || (!gc->is_closed && gc->cfg.is_awaited(gc->cfg.ctx, image));
    use->used_at = known == NULL || is_used ? now : MIN(known->used_at, now);
    use->in_registry =
        image->origin == IMAGE_FROM_REGISTRY || (known != NULL && known->in_registry);
    use->questions_left = known == NULL ? QUESTIONS_MAX : known->questions_left;
    if (!use->in_registry && use->questions_left > 0 &&
        str_list_append(&p->new_copies, image->id) == 0)
        use->questions_left--;
    if (!is_used)
        add_unused(p, image, use->used_at);
}

static void on_listed(void *owner, int err, const char *message)
{
    struct image_gc *gc = owner;

    if (err < 0) {
        if (!gc->is_closed)
            log_warn("images", "cannot look for unused images: %s", message);
        end_pass(gc);
        return;
    }
    fields_deinit(&image_uses_type, &gc->uses);
    gc->uses = gc->pass.listed;
    gc->pass.listed = (struct image_uses){ 0 };
    next_image(gc);
}

/* --- Calls */

static void on_cache_pruned(void *owner, UNUSED int err, UNUSED const char *message,
                            const struct build_record_list *records)
{
    struct image_gc *gc = owner;

    if (records->count > 0)
        log_info("images", "removed the build cache, because the disk is nearly full");
    if (gc->is_closed)
        end_pass(gc);
    else
        runtime_image_list(gc->cfg.runtime, on_image, on_listed, gc);
}

/* The build cache goes first: it would keep the layers of the images. */
void image_gc_tick(struct image_gc *gc)
{
    if (gc->cfg.disk->level > gc->level)
        gc->next_pass = 0;
    gc->level = gc->cfg.disk->level;
    if (gc->is_busy || uv_hrtime() < gc->next_pass)
        return;
    gc->is_busy = true;
    gc->next_pass = uv_hrtime() + MIN(gc->cfg.limits.min_age, PASS_INTERVAL_MAX_NS);
    if (gc->level != DISK_OK)
        runtime_build_cache(gc->cfg.runtime, &(struct build_prune){ .until = INT64_MAX },
                            on_cache_pruned, gc);
    else
        runtime_image_list(gc->cfg.runtime, on_image, on_listed, gc);
}

void image_gc_note_use(struct image_gc *gc, const char *image_id)
{
    struct image_use *use = image_uses_find(&gc->uses, image_id);

    if (use != NULL)
        use->used_at = clock_wall();
}

int image_gc_open(const struct image_gc_config *cfg, struct image_gc **out)
{
    struct image_gc *gc = calloc(1, sizeof(*gc));

    if (gc == NULL)
        return -ENOMEM;
    gc->cfg = *cfg;
    gc->save.data = gc;
    image_uses_load(cfg->state_dir, &gc->uses);
    *out = gc;
    return 0;
}

void image_gc_close(struct image_gc *gc)
{
    if (gc == NULL)
        return;
    gc->is_closed = true;
    if (!gc->is_busy)
        end_pass(gc);
}
