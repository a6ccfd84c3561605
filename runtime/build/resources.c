/* Keeps the entries of the cache and the scratch directories of a build, and opens stacks of layers. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/text/cluster_registry.h"
#include "runtime/build/builder_impl.h"
#include "runtime/container/bundle/rootfs.h"

struct build_resource {
    struct build_resource *next;
    struct cache_entry *entry; /* or else */
    struct stack *scratch;
};

static struct build_resource *add_resource(struct builder *b)
{
    struct build_resource *r = calloc(1, sizeof(*r));

    if (r == NULL)
        return NULL;
    uv_mutex_lock(&b->mutex);
    r->next = b->resources;
    b->resources = r;
    uv_mutex_unlock(&b->mutex);
    return r;
}

int builder_take(struct builder *b, struct cache_request request, struct cache_entry **out,
                 struct errmsg *f)
{
    struct build_resource *r = add_resource(b);
    int rc;

    if (!str_is_empty(b->options.tenant)) {
        const struct digest tenant = digest_of(slice_of_str(b->options.tenant));

        request.key = digest_chain(&tenant, &request.key);
    }
    request.cancel = &b->cancel;
    rc = r == NULL ? -ENOMEM : build_cache_take(&b->rt->build_cache, &request, &r->entry);
    if (rc < 0)
        errmsg_system(f, rc, "the build cache");
    else
        *out = r->entry;
    return rc;
}

struct stack stack_of_context(uint64_t layer)
{
    uint8_t random[16];

    randombytes_buf(random, sizeof(random));
    return (struct stack){ .identity = digest_of(slice_of(random, sizeof(random))),
                           .layers[0].number = layer,
                           .count = 1,
                           .is_context = true };
}

int builder_scratch(struct builder *b, struct stack **out, struct errmsg *f)
{
    struct build_resource *r = add_resource(b);
    struct stack *s = malloc(sizeof(*s));
    uint64_t layer = 0;
    int rc = r == NULL || s == NULL ? -ENOMEM : layer_make(&b->rt->images.layers, &layer);

    if (rc < 0) {
        free(s);
        return errmsg_system(f, rc, "a directory for the build");
    }
    *s = stack_of_context(layer);
    *out = r->scratch = s;
    return 0;
}

/* A project's data that only fills a volume. The cache would keep it after the image is gone. */
static bool is_used_once(const struct build_options *o)
{
    return o->no_cache && o->names.count == 1 &&
           strstr(o->names.items[0], PROJECT_FILES_SUFFIX ":") != NULL;
}

/* The first steps count as used last. They stay longest, as the later ones are worthless without them. */
void builder_release(struct builder *b)
{
    for (struct build_resource *r = b->resources; r != NULL; r = r->next) {
        if (r->entry != NULL && r->entry->record.kind == CACHE_CONTEXT)
            build_cache_unlock(&b->rt->build_cache, r->entry);
        if (r->entry != NULL && is_used_once(&b->options))
            build_cache_forget(&b->rt->build_cache, r->entry);
        if (r->entry != NULL)
            build_cache_release(&b->rt->build_cache, r->entry);
    }
}

void builder_remove_scratch(struct builder *b)
{
    for (struct build_resource *r; (r = b->resources) != NULL; free(r)) {
        b->resources = r->next;
        if (r->scratch != NULL)
            layer_discard(&b->rt->images.layers, r->scratch->layers[0].number);
        free(r->scratch);
    }
}

struct path context_dir(const struct builder *b, const struct stack *context)
{
    return layer_root(&b->rt->images.layers, context->layers[0].number);
}

/* The overlay is detached at once, so it ends with its descriptor. */
int stack_open(struct builder *b, const struct stack *s, uint64_t upper, struct errmsg *f)
{
    const struct path dir =
        s->is_context ? context_dir(b, s) : blob_scratch_path(&b->rt->images.blobs);
    int rc =
        s->is_context ? 0 : rootfs_mount_layers(b->rt, s->layers, s->count, upper, dir.text, f);

    if (rc == 0 && (rc = open(dir.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
        rc = errmsg_system(f, -errno, "%s", dir.text);
    if (!s->is_context) {
        (void)umount2(dir.text, MNT_DETACH);
        (void)rmdir(dir.text);
    }
    return rc;
}
