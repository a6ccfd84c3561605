/* Reads the Dockerfile, and gets the images and contexts that it uses, before any step runs. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "base/text/encoding.h"
#include "base/unconst.h"
#include "runtime/build/builder_impl.h"
#include "runtime/build/selection.h"
#include "runtime/dockerfile/ignore.h"

struct place {
    struct stack stack;
    struct base_image image;
    struct str_list paths; /* that the steps read */
    bool is_wanted_whole, is_here;
    bool is_cache;      /* an image of `cache_images` */
    bool is_dockerfile; /* a download that is no archive */
};

static struct slice key_of(const struct builder *b, const char *place)
{
    return slice_of_str(str_or(place, str_or(b->options.context, "archive")));
}

const struct stack *places_find(const struct builder *b, const char *place)
{
    return &((const struct place *)omap_get(&b->places, key_of(b, place)))->stack;
}

static struct place *find_or_add(struct builder *b, const char *place)
{
    struct place *p = omap_get(&b->places, key_of(b, place));

    if (p != NULL || (p = calloc(1, sizeof(*p))) == NULL ||
        omap_set(&b->places, key_of(b, place), p) == 0)
        return p;
    free(p);
    return NULL;
}

void places_deinit(struct builder *b)
{
    for (const struct omap_node *n = omap_first(&b->places); n != NULL; n = omap_next(n)) {
        struct place *p = omap_value(n);

        image_deinit(&p->image.image);
        json_decref(p->image.config);
        str_list_clear(&p->paths);
        free(p);
    }
    omap_deinit(&b->places);
    recipe_deinit(&b->recipe);
    str_list_clear(&b->ignore_rules);
    buf_deinit(&b->dockerfile);
}

/* --- Images */

/* Finding its layers and blobs keeps them for the build, also if the image is removed. */
static int open_image(struct builder *b, const char *name, struct place *p, struct errmsg *f)
{
    struct image_store *store = &b->rt->images;
    struct image *image = &p->image.image;
    int rc = image_resolve(store, name, image, f);
    uint64_t size;

    if (rc == 0)
        rc = image_find_layers(store, image, f);
    if (rc == 0)
        rc = layer_blobs_read(store, &image->manifest, &p->image.blobs, f);
    if (rc < 0)
        return rc;
    for (size_t i = 0; i < image->layer_count; i++) {
        IGNORE(blob_find(&store->blobs, &p->image.blobs.items[i],
                         &size)); /* only an export needs it */
        p->stack.layers[p->stack.count++] = image->layers[i];
        p->stack.identity = image->chains[i];
    }
    p->stack.base = p->stack.lowest = &p->image;
    return compose_read_config(store, image, &p->image.config, f);
}

static int fetch_image(struct builder *b, const char *name, struct place *p, struct errmsg *f)
{
    int rc = b->ask(b, &(struct build_need){ .kind = BUILD_NEEDS_IMAGE, .name = name }, NULL, f);

    return rc < 0 ? rc : open_image(b, name, p, f);
}

static int find_image(void *builder, const char *name, UNUSED struct slice word, const json_t **out,
                      struct errmsg *f)
{
    struct place *p;
    int rc;

    if (strlen(name) > REFERENCE_LEN_MAX)
        return errmsg_set(f, ERR_INVALID, "its name is longer than %d bytes", REFERENCE_LEN_MAX);
    p = find_or_add(builder, path_of(PLACE_IMAGE "%s", name).text);
    if (p == NULL)
        return errmsg_system(f, -ENOMEM, "build");
    rc = p->is_here || strcmp(name, "scratch") == 0 ? 0 : fetch_image(builder, name, p, f);
    p->is_here = true;
    *out = p->image.config;
    return rc;
}

int places_list_images(const struct builder *b, const struct base_image *base, json_t *out)
{
    for (const struct omap_node *n = omap_first(&b->places); n != NULL; n = omap_next(n)) {
        const struct place *p = omap_value(n);

        if (p->stack.base != NULL && p->stack.base != base && !p->is_cache &&
            json_array_append_new(out, json_string(p->image.image.config_digest.text)) < 0)
            return -ENOMEM;
    }
    return 0;
}

/* The build does without one that is missing, as the first build of a pipeline must. As in Docker, the
 * classic builder pulls none. */
static int open_cache_image(struct builder *b, const char *name, struct errmsg *f)
{
    struct place *p = find_or_add(b, path_of("cache:%.2000s", name).text);
    struct errmsg failure = { "" };
    int rc;

    if (p == NULL || p->is_cache)
        return p == NULL ? errmsg_system(f, -ENOMEM, "build") : 0;
    p->is_cache = true;
    rc = b->options.is_classic ? open_image(b, name, p, &failure)
                               : fetch_image(b, name, p, &failure);
    if (atomic_load(&b->cancel))
        return ERR_CLOSED;
    if (rc == 0 && inline_cache_is_in(&p->image))
        b->cache_images[b->cache_image_count++] = &p->image;
    else
        builder_warn(b, path_of("--cache-from %.300s is not used: %s", name,
                                rc == 0 ? "it has no inline cache that Shoal has written; build it "
                                          "with --build-arg BUILDKIT_INLINE_CACHE=1"
                                        : str_or(failure.text, err_text(rc)))
                            .text);
    return 0;
}

/* --- Files of text */

/* Devices and pipes are never opened. `out` ends with a NUL, which its length does not count. */
static int read_text(struct builder *b, const struct stack *s, const char *name, struct buf *out,
                     struct errmsg *f)
{
    int root = stack_open(b, s, 0, f),
        fd = root < 0 ? root : file_open_in_root(root, name, O_PATH, 0);
    int rc = fd < 0 ? fd : -ENOENT;
    struct stat st;
    struct buf raw;

    buf_init(&raw, DOCKERFILE_BYTES_MAX);
    buf_init(out, DOCKERFILE_BYTES_MAX);
    if (fd >= 0 && fstat(fd, &st) == 0 && S_ISREG(st.st_mode))
        rc = file_read(AT_FDCWD, path_of("/proc/self/fd/%d", fd).text, &raw);
    fd_close(fd);
    fd_close(root);
    if (rc == 0)
        rc = text_decode(name, buf_slice(&raw), out, f);
    buf_deinit(&raw);
    if (rc == ERR_TOO_LARGE)
        return errmsg_set(f, ERR_INVALID, "%.200s: must be text of less than %d MiB", name,
                          (int)(DOCKERFILE_BYTES_MAX / MIB));
    return rc == ERR_MALFORMED ? ERR_INVALID : rc < 0 ? errmsg_system(f, rc, "%.200s", name) : 0;
}

/* 1: there is such a file. A wrong line is no error here: it is a warning, and is described in *out_fault. */
static int read_rules(struct builder *b, const struct stack *s, const char *name,
                      struct str_list *out, struct errmsg *out_fault, struct errmsg *f)
{
    struct buf text;
    int rc = read_text(b, s, name, &text, f);

    if (rc == 0 && text_check_lines(name, (const char *)text.ptr, f) < 0)
        rc = ERR_INVALID;
    if (rc == 0 && ignore_check(name, buf_slice(&text), out_fault) < 0)
        builder_warn(b, out_fault->text);
    if (rc == 0)
        rc =
            ignore_parse(buf_slice(&text), out) < 0 ? errmsg_system(f, -ENOMEM, "%.200s", name) : 1;
    buf_deinit(&text);
    return rc == -ENOENT ? 0 : rc;
}

/* --- Contexts */

static int receive(struct builder *b, struct build_need need, const struct stack *into,
                   struct errmsg *f)
{
    int rc;

    need.kind = BUILD_NEEDS_FILES;
    need.dir_fd = stack_open(b, into, 0, f);
    rc = need.dir_fd < 0 ? need.dir_fd : b->ask(b, &need, NULL, f);
    fd_close(need.dir_fd);
    return rc;
}

static int receive_few(struct builder *b, const char *name, struct str_list paths,
                       struct stack **out, struct errmsg *f)
{
    int rc = builder_scratch(b, out, f);

    return rc < 0 ? rc : receive(b, (struct build_need){ .name = name, .paths = paths }, *out, f);
}

/* Nothing of it is flushed, so it is not trusted after a reboot. Dockerfiles that read different parts of one
 * directory keep a copy each. */
static int take_kept_context(struct builder *b, const char *name, struct place *p, struct errmsg *f)
{
    const struct path key = path_of("context %s %.1000s %.1000s %s %s", b->rt->boot_id, name,
                                    str_or_empty(str_map_get(&b->options.directories, name)),
                                    b->options.client_key, b->options.dockerfile);
    struct cache_entry *e = NULL;
    int rc = builder_take(
        b,
        (struct cache_request){ .key = digest_of(slice_of_str(key.text)),
                                .kind = CACHE_CONTEXT,
                                .access = CACHE_PRIVATE,
                                .description = path_of("local source for %.200s", name).text },
        &e, f);

    if (rc < 0)
        return rc;
    p->stack = stack_of_context(e->number);
    p->stack.is_kept = true;
    return rc == 1 ? build_cache_complete(&b->rt->build_cache, e) : 0;
}

static int receive_context(struct builder *b, const char *name, bool is_main, struct place *p,
                           struct errmsg *f)
{
    struct build_need need = { .name = name,
                               .paths = p->is_wanted_whole ? (struct str_list){ 0 } : p->paths };
    struct str_list own = { 0 };
    const struct str_list *rules = is_main && b->has_own_rules ? &b->ignore_rules : &own;
    struct errmsg fault = rules == &own ? (struct errmsg){ "" } : b->own_rules_fault;
    char file[] = ".dockerignore";
    struct stack *few = NULL;
    int rc = rules != &own
                 ? 0
                 : receive_few(b, name, (struct str_list){ (char *[]){ file }, 1 }, &few, f);

    if (rc == 0 && few != NULL)
        rc = read_rules(b, few, file, &own, &fault, f);
    if (rc >= 0)
        rc = ignore_patterns(rules, &need.excludes);
    if (rc == 0)
        rc = take_kept_context(b, name, p, f);
    if (rc == 0)
        rc = receive(b, need, &p->stack, f);
    /* A client that cannot read a pattern names no line, or closes its session without a word. */
    if (rc < 0 && fault.text[0] != '\0' && !atomic_load(&b->cancel) &&
        (rc == ERR_CLOSED || strstr(f->text, "pattern") != NULL))
        rc = errmsg_set(f, ERR_INVALID, "%s", fault.text);
    str_list_clear(&need.excludes);
    str_list_clear(&own);
    return rc;
}

static int unpack_context(struct builder *b, int fd, const struct stack *into, struct errmsg *f)
{
    struct unpack u = { .root_fd = stack_open(b, into, 0, f), .cancel = &b->cancel };
    int rc = u.root_fd < 0 ? u.root_fd : unpack_tar(&u, fd, f);

    fd_close(u.root_fd);
    unpack_deinit(&u);
    return rc;
}

/* What is not an archive is the Dockerfile. */
static int download_context(struct builder *b, const char *url, struct place *p, struct errmsg *f)
{
    const struct path dir = context_dir(b, &p->stack), file = path_of("%s/Dockerfile", dir.text);
    int rc = remote_download(
        b, &(struct step_input){ .place = unconst(url), .path = unconst("/Dockerfile") }, dir.text,
        f);
    int fd = rc < 0 ? -1 : open(file.text, O_RDONLY | O_CLOEXEC);

    p->is_dockerfile = fd < 0 || !file_is_archive(fd);
    if (!p->is_dockerfile && unlink(file.text) == 0)
        rc = unpack_context(b, fd, &p->stack, f);
    fd_close(fd);
    return rc;
}

static int fetch_context(struct builder *b, const char *place, struct errmsg *f)
{
    const char *source = str_or(place, b->options.context),
               *local = text_after(source, PLACE_LOCAL);
    struct place *p = find_or_add(b, place);
    struct stack *dir = NULL;
    int rc;

    if (p == NULL || p->is_here)
        return p == NULL ? errmsg_system(f, -ENOMEM, "build") : 0;
    p->is_here = true;
    if (local != NULL)
        return receive_context(b, local, strcmp(source, b->options.context) == 0, p, f);
    rc = builder_scratch(b, &dir, f);
    if (rc < 0)
        return rc;
    p->stack = *dir;
    if (source[0] == '\0')
        rc = unpack_context(b, b->archive_fd, dir, f);
    else if (place_is_git(source))
        rc = remote_clone(b, &(struct step_input){ .place = unconst(source) },
                          context_dir(b, dir).text, NULL, f);
    else if (place_is_web(source))
        rc = download_context(b, source, p, f);
    else
        rc = errmsg_set(f, ERR_UNSUPPORTED,
                        "%.200s is not supported; use a directory, an image or a URL", source);
    return rc < 0 ? errmsg_prefix(f, rc, "build context") : 0;
}

/* --- The Dockerfile */

static int read_dockerfile(struct builder *b, const char *name, struct errmsg *f)
{
    const char *place = str_or(b->options.dockerfile_context, b->options.context),
               *local = text_after(place, PLACE_LOCAL);
    struct path ignore = path_of("%s.dockerignore", name);
    char lower[] = "dockerfile", *paths[] = { unconst(name), ignore.text, lower };
    struct stack *few = NULL;
    int rc = local != NULL
                 ? receive_few(b, local, (struct str_list){ paths, ARRAY_LEN(paths) }, &few, f)
                 : fetch_context(b, place, f);
    const struct stack *dir;

    if (rc < 0)
        return rc;
    dir = local != NULL ? few : places_find(b, place);
    if (local == NULL &&
        ((const struct place *)omap_get(&b->places, key_of(b, place)))->is_dockerfile)
        name = "Dockerfile";
    rc = read_text(b, dir, name, &b->dockerfile, f);
    if (rc == -ENOENT && strcmp(name, "Dockerfile") == 0)
        rc = read_text(b, dir, lower, &b->dockerfile, f);
    if (rc == -ENOENT)
        return errmsg_set(
            f, ERR_INVALID,
            "%.200s: not a file in the build context; name the Dockerfile with --file", name);
    if (rc == 0)
        rc = read_rules(b, dir, ignore.text, &b->ignore_rules, &b->own_rules_fault, f);
    b->has_own_rules = rc == 1;
    return MIN(rc, 0);
}

/* Clients send the Dockerfile although it is ignored, and some send everything. */
static int apply_rules_to_archive(struct builder *b, struct errmsg *f)
{
    int rc = fetch_context(b, "", f);

    if (rc == 0 && !b->has_own_rules)
        rc = read_rules(b, places_find(b, ""), ".dockerignore", &b->ignore_rules,
                        &(struct errmsg){ "" }, f);
    if (rc >= 0 &&
        (rc = tree_remove_ignored(context_dir(b, places_find(b, "")).text, &b->ignore_rules)) < 0)
        errmsg_system(f, rc, "build context");
    return rc;
}

/* The client knows no "**", so for a pattern of --parents it sends all that is below its fixed part. */
static int note_path(struct builder *b, const struct step_input *in, struct errmsg *f)
{
    struct path path = path_of("%.2000s%.2000s", strcmp(in->path, "/") == 0 ? "" : in->path,
                               str_or_empty(in->pattern));
    struct place *p = find_or_add(b, in->place);

    while ((in->pattern != NULL || in->target != NULL) && path_has_wildcard(path.text))
        *strrchr(path.text, '/') = '\0';
    if (p == NULL || (strlen(path.text) > 1 && str_list_append(&p->paths, path.text + 1) < 0))
        return errmsg_system(f, -ENOMEM, "build");
    p->is_wanted_whole = p->is_wanted_whole || strlen(path.text) <= 1;
    return 0;
}

static int fetch_place(struct builder *b, const struct step_input *in, struct errmsg *f)
{
    return fetch_context(b, in->place, f);
}

static int each_input(struct builder *b,
                      int (*each)(struct builder *b, const struct step_input *in, struct errmsg *f),
                      struct errmsg *f)
{
    int rc = 0;

    for (size_t i = 0; i < b->recipe.stages.count; i++) {
        const struct stage *s = &b->recipe.stages.items[i];

        for (size_t k = 0; k < s->steps.count; k++) {
            const struct step_input_list *all = &s->steps.items[k].action.inputs;

            for (size_t n = 0; rc == 0 && n < all->count; n++)
                if (input_reads_place(&all->items[n]) &&
                    text_after(all->items[n].place, PLACE_STAGE) == NULL)
                    rc = each(b, &all->items[n], f);
        }
    }
    return rc;
}

int places_plan(struct builder *b, struct errmsg *f)
{
    const struct build_options *o = &b->options;
    struct recipe_request request = { .name = str_or(o->dockerfile, "Dockerfile"),
                                      .target = o->target,
                                      .architecture = manifest_host_platform()->architecture,
                                      .platform = o->platform,
                                      .args = o->args,
                                      .labels = o->labels,
                                      .contexts = o->contexts,
                                      .is_classic = o->is_classic,
                                      .find_image = find_image,
                                      .arg = b };
    int rc = read_dockerfile(b, request.name, f);

    request.text = (const char *)b->dockerfile.ptr;
    if (rc == 0 && str_is_empty(o->context))
        rc = apply_rules_to_archive(b, f);
    if (rc == 0)
        rc = recipe_plan(&request, &b->recipe, f);
    if (rc == 0)
        rc = each_input(b, note_path, f);
    if (rc == 0)
        rc = each_input(b, fetch_place, f);
    for (size_t i = 0; rc >= 0 && !o->no_cache && i < o->cache_images.count; i++)
        rc = open_cache_image(b, o->cache_images.items[i], f);
    return rc;
}
