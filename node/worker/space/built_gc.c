/* node/worker/space/built_gc.c - Removes the images that deploys have built. A pass has these steps, with
 * one call in progress at a time:
 *
 *     [ask the managers -> list the build cache] -> list the images -> remove those that are due
 *         -> list the build cache -> remove each step that only those images had
 *
 * A node that had no built image in its last pass asks nothing. Images are removed by their names, so
 * one that a user has tagged meanwhile stays. */
#include "node/worker/space/built_gc.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/collections/omap_records.h"
#include "base/log.h"
#include "runtime/build.h"

#define PASS_INTERVAL_MAX_NS (60 * NS_PER_S)

struct pass {
    bool has_answer, has_announced;
    struct service_images needs, announced;
    struct omap listed;      /* as `images` */
    struct str_list due;     /* names */
    size_t due_count;        /* of images */
    struct str_map shared;   /* as keys, the ids of the cache's records that images had */
    struct str_list orphans; /* those that no image has any more */
    size_t next_orphan;
};

struct built_gc {
    struct built_gc_config cfg;
    struct omap images; /* manifest digest -> struct built_image */
    mono_ns next_pass;
    enum disk_level level; /* at the last tick */
    bool is_busy, is_closed;
    struct pass pass;
};

static void end_pass(struct built_gc *gc)
{
    struct pass *p = &gc->pass;

    fields_deinit(&service_images_type, &p->needs);
    fields_deinit(&service_images_type, &p->announced);
    omap_free_records(&p->listed);
    str_list_clear(&p->due);
    str_map_clear(&p->shared);
    str_list_clear(&p->orphans);
    *p = (struct pass){ 0 };
    gc->is_busy = false;
    if (!gc->is_closed)
        return;
    omap_free_records(&gc->images);
    free(gc);
}

/* --- The build cache, which would keep the layers of the removed images */

static void remove_next_orphan(void *owner, UNUSED int err, UNUSED const char *message,
                               UNUSED const struct build_record_list *removed)
{
    struct built_gc *gc = owner;
    struct pass *p = &gc->pass;
    struct build_prune prune = { .until = INT64_MAX };

    if (gc->is_closed || p->next_orphan == p->orphans.count) {
        end_pass(gc);
        return;
    }
    (void)snprintf(prune.id, sizeof(prune.id), "%s", p->orphans.items[p->next_orphan++]);
    runtime_build_cache(gc->cfg.runtime, &prune, remove_next_orphan, gc);
}

static void on_cache_after(void *owner, int err, const char *message,
                           const struct build_record_list *records)
{
    struct built_gc *gc = owner;
    struct pass *p = &gc->pass;

    for (size_t i = 0; err == 0 && i < records->count; i++)
        if (!records->items[i].is_shared && str_map_get(&p->shared, records->items[i].id) != NULL)
            err = str_list_append(&p->orphans, records->items[i].id);
    remove_next_orphan(gc, err, message, NULL);
}

/* --- The images. Without memory an image is left out, and so it stays. */

static void on_removed(void *owner, int err, const char *message, uint64_t freed_bytes)
{
    struct built_gc *gc = owner;

    if (err == 0)
        log_info("images", "removed %zu built images that no service or revision needs",
                 gc->pass.due_count);
    else if (!gc->is_closed)
        log_warn("images", "cannot remove built images that nothing needs: %s", message);
    log_debug("images", "that has freed %" PRIu64 " MiB", freed_bytes / MIB);
    if (gc->is_closed || gc->pass.shared.count == 0)
        end_pass(gc);
    else
        runtime_build_cache(gc->cfg.runtime, NULL, on_cache_after, gc);
}

static void add_names(struct str_list *due, const char *const *names)
{
    for (; *names != NULL; names++)
        IGNORE(str_list_append(due, *names)); /* the next pass finds it again */
}

static enum built_need need_of(const struct pass *p, const struct image_info *image)
{
    if (image->container_count > 0 || service_images_have(&p->needs, image))
        return BUILT_IS_NEEDED;
    return p->has_answer ? BUILT_IS_UNNEEDED : BUILT_NEED_UNKNOWN;
}

static void on_image(void *owner, const struct image_info *image)
{
    struct built_gc *gc = owner;
    struct pass *p = &gc->pass;
    const struct slice key = slice_of_str(image->manifest_digest);
    const struct built_image *known = omap_get(&gc->images, key);
    struct built_image *built;

    if (gc->is_closed)
        return;
    if (!p->has_announced) /* as late as possible: the removal begins in this turn of the loop */
        p->announced = gc->cfg.take_announced(gc->cfg.ctx);
    p->has_announced = true;
    built = image_is_built(image) ? omap_open_record(&p->listed, key, sizeof(*built)) : NULL;
    if (built == NULL)
        return;
    if (known != NULL && !service_images_have(&p->announced, image))
        *built = *known;
    built_image_note(built, need_of(p, image), uv_hrtime());
    if (!built_image_is_due(built, &gc->cfg.limits, gc->cfg.disk->level, uv_hrtime()))
        return;
    add_names(&p->due, image->names);
    add_names(&p->due, image->repo_digests);
    p->due_count++;
}

static void on_listed(void *owner, int err, UNUSED const char *message)
{
    struct built_gc *gc = owner;
    struct pass *p = &gc->pass;

    if (err == 0) {
        const struct omap former = gc->images;

        gc->images = p->listed;
        p->listed = former;
    }
    if (err < 0 || gc->is_closed || p->due.count == 0)
        end_pass(gc);
    else
        runtime_image_prune(gc->cfg.runtime, &p->due, NULL, on_removed, gc);
}

/* --- The beginning of a pass */

static void on_cache_before(void *owner, int err, UNUSED const char *message,
                            const struct build_record_list *records)
{
    struct built_gc *gc = owner;

    for (size_t i = 0; err == 0 && i < records->count; i++)
        if (records->items[i].is_shared)
            err = str_map_set(&gc->pass.shared, records->items[i].id, "");
    if (gc->is_closed)
        end_pass(gc);
    else
        runtime_image_list(gc->cfg.runtime, on_image, on_listed, gc);
}

static void on_needs(void *owner, int err, const struct service_images *needs)
{
    struct built_gc *gc = owner;

    gc->pass.has_answer =
        err == 0 && fields_copy(&service_images_type, needs, &gc->pass.needs) == 0;
    if (gc->is_closed)
        end_pass(gc);
    else
        runtime_build_cache(gc->cfg.runtime, NULL, on_cache_before, gc);
}

void built_gc_tick(struct built_gc *gc)
{
    if (gc->cfg.disk->level > gc->level)
        gc->next_pass = 0;
    gc->level = gc->cfg.disk->level;
    if (gc->is_busy || uv_hrtime() < gc->next_pass)
        return;
    gc->is_busy = true;
    gc->next_pass = uv_hrtime() + MIN(gc->cfg.limits.min_age, PASS_INTERVAL_MAX_NS);
    if (gc->images.count > 0)
        gc->cfg.find_needs(gc->cfg.ctx, on_needs, gc);
    else
        runtime_image_list(gc->cfg.runtime, on_image, on_listed, gc);
}

void built_gc_forget(struct built_gc *gc)
{
    omap_free_records(&gc->images);
}

int built_gc_open(const struct built_gc_config *cfg, struct built_gc **out)
{
    struct built_gc *gc = calloc(1, sizeof(*gc));

    if (gc == NULL)
        return -ENOMEM;
    gc->cfg = *cfg;
    *out = gc;
    return 0;
}

void built_gc_close(struct built_gc *gc)
{
    if (gc == NULL)
        return;
    gc->is_closed = true;
    if (!gc->is_busy)
        end_pass(gc);
}
