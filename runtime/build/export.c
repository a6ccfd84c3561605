/* Makes the result of a build from its target stage: an image, or files or an archive for the client.
 *
 * An instruction has the time of the last step that has changed files. So a build that comes from the cache
 * gives the same image again. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/text/cluster_registry.h"
#include "base/text/parse.h"
#include "base/text/reference.h"
#include "base/time/time_text.h"
#include "runtime/build/builder_impl.h"
#include "runtime/build/layer_pack.h"
#include "runtime/image/archive_out.h"

struct export
{
    struct builder *b;
    const struct stack *stack;
    json_t *image;
    struct layer_blobs blobs;     /* so far */
    struct digest diff_id, chain; /* of the last of them */
    struct errmsg *f;
};

static int set_time(struct export *e, wall_ns time)
{
    const char *fixed = str_map_get(&e->b->options.args, "SOURCE_DATE_EPOCH");
    char text[TIME_TEXT_MAX];
    uint64_t seconds;

    if (fixed != NULL && parse_uint(fixed, 0, UINT32_MAX, &seconds))
        time = MAX((wall_ns)(seconds * NS_PER_S), 1);
    time_format(time, text);
    return json_object_set_new(e->image, "created", json_string(text)) < 0 ? -ENOMEM : 0;
}

static int pack_layer(struct export *e, struct cache_entry *entry)
{
    struct runtime *rt = e->b->rt;
    uint64_t size;
    int rc;

    e->diff_id = build_cache_diff_id(&rt->build_cache, entry);
    if (e->diff_id.text[0] != '\0' && blob_find(&rt->images.blobs, &e->diff_id, &size) == 0)
        return 0;
    rc = layer_pack(&rt->images.blobs, layer_root(&rt->images.layers, entry->number).text,
                    &e->b->cancel, &e->diff_id, e->f);
    if (rc == 0)
        build_cache_set_diff_id(&rt->build_cache, entry, &e->diff_id);
    return rc;
}

/* A layer without an entry has come from an inline cache, and its blob may be compressed. */
static int add_layer(struct export *e)
{
    const size_t at = e->blobs.count;
    const struct digest *below = at == 0 ? NULL : &e->chain;
    const struct base_image *lowest = e->stack->lowest;
    struct cache_entry *entry = e->stack->entries[at];
    int rc = entry != NULL
                 ? pack_layer(e, entry)
                 : digest_parse(slice_of_str(lowest->image.config.rootfs.diff_ids.items[at]),
                                &e->diff_id);

    if (rc == 0 && e->b->options.writes_inline_cache)
        rc = inline_cache_add(e->image, below, &e->stack->steps[at]);
    if (rc < 0)
        return rc;
    e->chain = digest_chain(below, &e->diff_id);
    e->blobs.items[e->blobs.count++] = entry != NULL ? e->diff_id : lowest->blobs.items[at];
    if (json_array_append_new(json_object_get(json_object_get(e->image, "rootfs"), "diff_ids"),
                              json_string(e->diff_id.text)) < 0)
        return -ENOMEM;
    return set_time(e, e->stack->steps[at].made_at);
}

/* A classic build names what it has copied by the contents. Call it after add_layer(). */
static json_t *history_text(const struct export *e, const struct step *step)
{
    if (!e->b->options.is_classic || step->action.kind != STEP_COPIES ||
        step->action.inputs.count == 0)
        return json_string(step->history);
    return json_sprintf("%.*s %s in %s", (int)strcspn(step->history, " "), step->history,
                        e->diff_id.text, step->action.path);
}

static int add_step(struct export *e, const struct stage *s, const struct step *step)
{
    bool has_layer = step->action.kind != STEP_SETS;
    int rc = has_layer                    ? add_layer(e)
             : stage_is_uncached(e->b, s) ? set_time(e, clock_wall_exact())
                                          : 0;
    json_t *entry;

    if (rc < 0)
        return rc;
    entry =
        json_pack("{s:O*,s:o,s:o*}", "created", json_object_get(e->image, "created"), "created_by",
                  history_text(e, step), "empty_layer", has_layer ? NULL : json_true());
    return json_array_append_new(json_object_get(e->image, "history"), entry) < 0 ? -ENOMEM : 0;
}

static int add_stage(struct export *e, const struct stage *s)
{
    const char *parent = text_after(str_or_empty(s->base), PLACE_STAGE);
    int rc = parent == NULL ? 0 : add_stage(e, &e->b->recipe.stages.items[leading_uint(parent)]);

    for (size_t i = 0; rc == 0 && i < s->steps.count; i++)
        if (s->steps.items[i].history != NULL)
            rc = add_step(e, s, &s->steps.items[i]);
    return rc;
}

/* A layer that cannot be shared is unpacked from its blob afterwards. */
static void share_layers(const struct export *e)
{
    struct digest chain = { "" };

    for (size_t i = 0; i < e->stack->count; i++) {
        if (e->stack->entries[i] == NULL) {
            chain = e->stack->lowest->image.chains[i];
            continue;
        }
        chain = digest_chain(i == 0 ? NULL : &chain, &e->blobs.items[i]);
        layer_share(&e->b->rt->images.layers, e->stack->layers[i].number, &chain);
    }
}

static bool is_for_deploy(const struct builder *b)
{
    for (size_t i = 0; i < b->options.names.count; i++)
        if (slice_equal(reference_registry(b->options.names.items[i]),
                        slice_of_str(CLUSTER_REGISTRY)))
            return true;
    return false;
}

/* A prune spares what the next deploy builds on. The layers tell it only the base of the last stage. */
static int note_inputs(struct export *e)
{
    const json_t *inherited = json_object_get(e->image, BUILD_INPUTS_MEMBER);
    json_auto_t *ids = json_is_array(inherited) ? json_deep_copy(inherited) : json_array();

    if (ids == NULL || places_list_images(e->b, e->stack->base, ids) < 0)
        return -ENOMEM;
    return json_array_size(ids) > 0 && json_object_set(e->image, BUILD_INPUTS_MEMBER, ids) < 0
               ? -ENOMEM
               : 0;
}

static int export_image(struct builder *b, const struct stack *stack, struct errmsg *f)
{
    const struct stage *target = &b->recipe.stages.items[b->recipe.target];
    struct export e = { .b = b, .stack = stack, .image = target->image, .f = f };
    struct composition parts = { .layers = &e.blobs,
                                 .names = &b->options.names,
                                 .namer = image_namer_of(b->options.tenant),
                                 .cancel = &b->cancel };
    int rc;

    if (stack->base != NULL)
        e.blobs = stack->base->blobs;
    if (e.blobs.count > 0)
        e.chain = stack->base->image.chains[e.blobs.count - 1];
    inline_cache_drop(e.image); /* that of its base */
    rc = add_stage(&e, target);
    if (rc == 0 && is_for_deploy(b))
        rc = note_inputs(&e);
    if (rc == -ENOMEM || (b->config = json_dumps(e.image, JSON_COMPACT)) == NULL)
        return errmsg_system(f, -ENOMEM, "image config");
    if (rc == 0)
        rc = build_cache_save(&b->rt->build_cache, f);
    if (rc < 0)
        return rc;
    parts.config = slice_of_str(b->config);
    if (b->options.output == BUILD_TO_OCI)
        return compose_manifest(&b->rt->images, &parts, &b->image, f);
    share_layers(&e);
    rc = dir_sync(path_of("%s/chain", b->rt->images.layers.dir.text).text);
    return rc < 0 ? errmsg_system(f, rc, "its layers")
                  : compose_image(&b->rt->images, &parts, &b->image, f);
}

static int export_files(struct builder *b, const struct stack *stack, struct errmsg *f)
{
    struct build_need need = { .kind = BUILD_NEEDS_EXPORT, .dir_fd = stack_open(b, stack, 0, f) };
    int rc = need.dir_fd < 0 ? need.dir_fd : b->ask(b, &need, NULL, f);

    fd_close(need.dir_fd);
    return rc;
}

static int write_files(struct builder *b, const struct stack *stack, int fd, struct errmsg *f)
{
    int root = stack_open(b, stack, 0, f);
    int rc = root < 0 ? root
                      : layer_pack_to(fd, path_of("/proc/self/fd/%d/.", root).text, &b->cancel, f);

    fd_close(root);
    return rc;
}

static int write_image(struct builder *b, const struct stack *stack, int fd, struct errmsg *f)
{
    int rc = export_image(b, stack, f);

    return rc < 0 ? rc
                  : archive_out_manifest(&b->rt->images, &b->image.manifest, &b->options.names, fd,
                                         &b->cancel, f);
}

/* The archive is whole before the client gets its first byte, so a failure leaves no part of it. */
static int export_archive(struct builder *b, const struct stack *stack, struct errmsg *f)
{
    const struct path file = blob_scratch_path(&b->rt->images.blobs);
    int rc, fd = open(file.text, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);

    if (fd < 0)
        return errmsg_system(f, -errno, "cannot create the archive %s", file.text);
    (void)unlink(file.text); /* otherwise the next start removes it */
    rc = b->options.output == BUILD_TO_TAR ? write_files(b, stack, fd, f)
                                           : write_image(b, stack, fd, f);
    if (rc == 0)
        rc = b->ask(b, &(struct build_need){ .kind = BUILD_NEEDS_DELIVERY, .fd = fd }, NULL, f);
    close(fd);
    return rc;
}

int builder_export(struct builder *b, struct errmsg *f)
{
    const struct stack *stack = &b->stages[b->recipe.target].stack;

    switch ((enum build_output)b->options.output) {
    case BUILD_TO_IMAGE:
        return export_image(b, stack, f);
    case BUILD_TO_FILES:
        return export_files(b, stack, f);
    case BUILD_TO_TAR:
    case BUILD_TO_OCI:
        return export_archive(b, stack, f);
    case BUILD_TO_CACHE:
        break;
    }
    return 0;
}
