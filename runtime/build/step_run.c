/* Carries out RUN, as a container that writes to the step's layer. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "base/unconst.h"
#include "runtime/build/builder_impl.h"
#include "runtime/build/proxies.h"
#include "runtime/build/selection.h"
#include "runtime/container/bundle/rootfs.h"
#include "runtime/container/once.h"
#include "runtime/host/tree.h"

#define STEP_OPEN_FILES_MAX 1048576 /* some programs close every possible descriptor */

struct cache_mount {
    struct digest key;
    size_t input;
    struct cache_entry *locked; /* by this step; or NULL */
};

struct running {
    struct step_run *s;
    struct container *c;
    struct container_spec *spec;
    struct cache_mount *caches;
    size_t cache_count;
};

static bool has_variable(const struct container_spec *spec, const char *name)
{
    for (size_t i = 0; i < spec->env.count; i++)
        if (str_or_empty(text_after(spec->env.items[i], name))[0] == '=')
            return true;
    return false;
}

static int add_variable(struct container_spec *spec, const char *name, struct slice value)
{
    struct buf pair;
    int rc;

    buf_init(&pair, DOCKERFILE_BYTES_MAX);
    buf_putf(&pair, "%s=", name);
    buf_put(&pair, value.ptr, value.len);
    buf_put_byte(&pair, 0);
    rc = buf_error(&pair) < 0 ? buf_error(&pair)
                              : str_list_append(&spec->env, (const char *)pair.ptr);
    buf_wipe(&pair);
    return rc;
}

/* --- Mounts */

/* `source` NULL: a tmpfs. */
static int add_mount(struct running *r, const struct step_input *in, const char *source)
{
    struct container_mount *m = LIST_ADD(&r->spec->mounts);

    if (m == NULL)
        return -ENOMEM;
    *m = (struct container_mount){ .kind = source == NULL ? CONTAINER_MOUNT_TMPFS
                                                          : CONTAINER_MOUNT_BIND,
                                   .read_only = !in->is_writable,
                                   .size_bytes = in->size };
    if (str_set(&m->target, in->target) < 0)
        return -ENOMEM;
    return source == NULL ? str_list_append(&m->options, "exec") : str_set(&m->source, source);
}

static int set_owner(const char *path, const struct step_input *in)
{
    return chown(path, in->uid, in->gid) < 0 || chmod(path, in->mode) < 0 ? -errno : 0;
}

/* The OCI runtime would follow links on the host, so it gets a path that has none. Only this step can write
 * to the overlay, and what it writes is dropped. */
static int mount_files(struct running *r, const struct step_input *in, size_t index)
{
    const struct path view = path_of("%s/source.%zu", r->c->run_dir.text, index);
    const struct stack *source = r->s->sources[index];
    struct stack *upper = NULL;
    int root, rc = in->is_writable ? builder_scratch(r->s->b, &upper, r->s->f) : 0;
    struct path real;

    if (rc == 0)
        rc = rootfs_mount_layers(r->c->rt, source->layers, source->count,
                                 upper == NULL ? 0 : upper->layers[0].number, view.text, r->s->f);
    if (rc < 0)
        return rc;
    root = open(view.text, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (root < 0)
        return -errno;
    rc = path_resolve_in_root(root, in->path, &real);
    close(root);
    if (rc == 0 && strlen(view.text) + strlen(real.text) > CONTAINER_PATH_LEN_MAX)
        rc = -ENAMETOOLONG;
    return rc < 0 ? rc : add_mount(r, in, path_of("%s%s", view.text, real.text).text);
}

static int mount_script(struct running *r, const struct step_input *in)
{
    const struct path path = path_of("%s/script", r->c->state_dir.text);
    int rc = file_write(path.text, bytes_slice(&in->text), 0755);

    return rc < 0 ? rc : add_mount(r, in, path.text);
}

static int mount_secret(struct running *r, const struct step_input *in)
{
    struct build_reply reply = { 0 };
    int rc =
        r->s->b->ask(r->s->b, &(struct build_need){ .kind = BUILD_NEEDS_SECRET, .name = in->id },
                     &reply, r->s->f);
    const struct container_file file = { .target = in->target,
                                         .uid = in->uid,
                                         .gid = in->gid,
                                         .mode = in->mode,
                                         .bytes = { reply.bytes.ptr, reply.bytes.len } };
    struct container_file *added;

    if ((rc == 0 || rc == ERR_NOT_FOUND) && !str_is_empty(in->variable) &&
        add_variable(r->spec, in->variable, buf_slice(&reply.bytes)) < 0)
        rc = -ENOMEM;
    if (rc == 0 && !str_is_empty(in->target))
        rc = (added = LIST_ADD(&r->spec->secrets)) == NULL
                 ? -ENOMEM
                 : fields_copy(&container_file_type, &file, added);
    buf_wipe(&reply.bytes);
    return rc;
}

static int mount_agent(struct running *r, const struct step_input *in, size_t index)
{
    const struct path path = path_of("%s/agent.%zu", r->c->state_dir.text, index);
    int rc = has_variable(r->spec, "SSH_AUTH_SOCK")
                 ? 0
                 : add_variable(r->spec, "SSH_AUTH_SOCK", slice_of_str(in->target));

    if (rc == 0)
        rc = remote_agent(r->s->b, in->id, path.text, r->s->f);
    if (rc == 0)
        rc = set_owner(path.text, in);
    return rc < 0 ? rc : add_mount(r, in, path.text);
}

static void note_cache(struct running *r, const struct step_input *in, size_t index)
{
    const struct stack *seed = r->s->sources[index];
    const struct path name = path_of("mount %u %u %o %s %.200s %s", in->uid, in->gid, in->mode,
                                     seed == NULL ? "" : seed->identity.text, in->path, in->id);

    r->caches[r->cache_count++] =
        (struct cache_mount){ .key = digest_of(slice_of_str(name.text)), .input = index };
}

static int mount_input(struct running *r, size_t index)
{
    const struct step_input *in = &r->s->action->inputs.items[index];
    const char *kind = enum_text(&step_input_kind_names, (int)in->kind);
    int rc = 0;

    if (in->kind == INPUT_FILES)
        return mount_files(r, in, index);
    if (in->kind == INPUT_TEXT)
        return mount_script(r, in);
    if (in->kind == INPUT_TMPFS)
        return add_mount(r, in, NULL);
    if (in->kind == INPUT_CACHE)
        note_cache(r, in, index);
    else
        rc = in->kind == INPUT_SECRET ? mount_secret(r, in) : mount_agent(r, in, index);
    if (rc != ERR_NOT_FOUND)
        return rc;
    r->s->f->text[0] = '\0';
    return in->is_required
               ? errmsg_set(r->s->f, rc, "%s %.100s: not found; give it with `docker build --%s`",
                            kind, in->id, kind)
               : 0;
}

/* --- Cache mounts */

static int seed_cache(const struct step_run *s, size_t index, const char *dir)
{
    int root = stack_open(s->b, s->sources[index], 0, s->f);
    int from = root < 0 ? root
                        : file_open_in_root(root, s->action->inputs.items[index].path,
                                            O_RDONLY | O_DIRECTORY, 0);
    int to = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = from < 0 ? from : to < 0 ? -errno : tree_copy(from, to);

    fd_close(root);
    fd_close(from);
    fd_close(to);
    return rc;
}

static int take_cache(struct step_run *s, struct cache_mount *m, struct path *out)
{
    static const enum cache_access accesses[] = { [SHARING_SHARED] = CACHE_SHARED,
                                                  [SHARING_PRIVATE] = CACHE_PRIVATE,
                                                  [SHARING_LOCKED] = CACHE_LOCKED };
    const struct step_input *in = &s->action->inputs.items[m->input];
    struct build_cache *cache = &s->b->rt->build_cache;
    struct cache_entry *e = NULL;
    int rc = builder_take(
        s->b,
        (struct cache_request){ .key = m->key,
                                .kind = CACHE_MOUNT,
                                .access = accesses[in->sharing],
                                .description = path_of("cached mount %s", in->id).text },
        &e, s->f);

    if (rc < 0)
        return rc;
    *out = layer_root(cache->layers, e->number);
    m->locked = in->sharing == SHARING_SHARED ? NULL : e;
    if (rc == 0)
        return 0;
    rc = s->sources[m->input] == NULL ? set_owner(out->text, in)
                                      : seed_cache(s, m->input, out->text);
    if (rc == 0)
        rc = build_cache_complete(cache, e);
    if (m->locked == NULL)
        build_cache_unlock(cache, e);
    return rc;
}

static int compare_keys(const void *a, const void *b)
{
    return strcmp(((const struct cache_mount *)a)->key.text,
                  ((const struct cache_mount *)b)->key.text);
}

/* Each once, and all steps in the same order, so that no two wait for each other. */
static int mount_caches(struct running *r)
{
    struct path dir = { "" };
    int rc = 0;

    qsort(r->caches, r->cache_count, sizeof(*r->caches), compare_keys);
    for (size_t i = 0; rc == 0 && i < r->cache_count; i++) {
        if (i == 0 || compare_keys(&r->caches[i - 1], &r->caches[i]) != 0)
            rc = take_cache(r->s, &r->caches[i], &dir);
        if (rc == 0)
            rc = add_mount(r, &r->s->action->inputs.items[r->caches[i].input], dir.text);
    }
    return rc;
}

/* --- Mount points. The OCI runtime makes those that are missing, and they are no part of the image. */

static int note_missing(int root, const char *target, struct str_list *out)
{
    struct path path;
    int fd = -1, rc = path_resolve_in_root(root, str_or_empty(target), &path);

    while (rc == 0 && path.text[0] != '\0' &&
           (fd = file_open_in_root(root, path.text, O_PATH, 0)) == -ENOENT) {
        rc = str_list_append(out, path.text);
        *strrchr(path.text, '/') = '\0';
    }
    fd_close(fd);
    return rc;
}

static void remove_if_empty(int root, const char *path)
{
    const char *name = strrchr(path, '/') + 1;
    int dir = file_open_in_root(root, path_of("%.*s", (int)(name - path), path).text,
                                O_PATH | O_DIRECTORY, 0);
    struct stat st;

    if (dir >= 0 && fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
        (S_ISDIR(st.st_mode) || st.st_size == 0))
        (void)unlinkat(dir, name, S_ISDIR(st.st_mode) ? AT_REMOVEDIR : 0);
    fd_close(dir);
}

/* Docker's images have these three once a command has run. Here they come from the layer that all containers
 * share, so they are touched, which brings them into the step's. */
static void keep_standard_dirs(const struct step_run *s, int root)
{
    static const char *const names[] = { "dev", "proc", "sys" };
    const struct layer_store *store = &s->b->rt->images.layers;

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        size_t k = 0;
        struct stat st;

        while (k < s->parent->count &&
               lstat(path_of("%s/%s", layer_root(store, s->parent->layers[k].number).text, names[i])
                         .text,
                     &st) < 0)
            k++;
        if (k == s->parent->count)
            (void)utimensat(root, names[i], NULL, AT_SYMLINK_NOFOLLOW);
    }
}

/* --- The container */

static int open_network(struct builder *b, struct errmsg *f)
{
    int rc = 0;

    uv_mutex_lock(&b->network_mutex);
    if (!b->has_network && b->options.network != BUILD_NETWORK_HOST) {
        if (proxies_need_host(&b->options.args) && str_is_empty(b->options.tenant) &&
            str_is_empty(b->options.network_name))
            builder_warn(b,
                         "Using the host's network, because the proxy is on its loopback address");
        else
            b->network_err =
                b->ask(b, &(struct build_need){ .kind = BUILD_NEEDS_NETWORK }, &b->network, f);
    }
    b->has_network = true;
    rc = b->network_err;
    uv_mutex_unlock(&b->network_mutex);
    return rc;
}

static int set_network(struct running *r)
{
    const char *wanted = str_or_empty(r->s->action->network);
    struct builder *b = r->s->b;
    int rc;

    if (strcmp(wanted, "host") == 0)
        return b->options.allows_host_network || b->options.network == BUILD_NETWORK_HOST
                   ? str_set(&r->spec->netns_path, "host")
                   : errmsg_set(r->s->f, ERR_INVALID,
                                "network.host is not allowed; build with --network host");
    if (strcmp(wanted, "none") == 0 || b->options.network == BUILD_NETWORK_NONE)
        return 0;
    rc = open_network(b, r->s->f);
    if (rc == 0 && b->network.name_server[0] != '\0')
        rc = str_list_append(&r->spec->dns_servers, b->network.name_server);
    return rc < 0 ? rc : str_set(&r->spec->netns_path, str_or(b->network.netns.text, "host"));
}

/* Compilers and bundlers open many files without raising their limit, so a step gets the daemon's. */
static int allow_many_files(struct container_ulimit_list *limits, int64_t count)
{
    struct container_ulimit *files;

    for (size_t i = 0; i < limits->count; i++)
        if (strcmp(limits->items[i].name, "nofile") == 0)
            return 0;
    files = LIST_ADD(limits);
    if (files == NULL)
        return -ENOMEM;
    files->soft = files->hard = MIN(count, STEP_OPEN_FILES_MAX);
    return str_set(&files->name, "nofile");
}

static int describe(struct running *r)
{
    const struct build_options *o = &r->s->b->options;
    const struct step_action *a = r->s->action;
    const struct container_spec borrowed = { .id = r->spec->id,
                                             .image = unconst("build"),
                                             .hostname = unconst("buildkitsandbox"),
                                             .command = a->argv,
                                             .env = a->env,
                                             .dir = a->path,
                                             .user = a->user,
                                             .limits = o->limits,
                                             .ulimits = o->ulimits,
                                             .shm_bytes = o->shm_bytes,
                                             .cgroup_parent = o->cgroup_parent };
    struct container_spec spec;
    int rc = fields_copy(&container_spec_type, &borrowed, &spec);

    if (rc < 0)
        return rc;
    fields_deinit(&container_spec_type, r->spec);
    *r->spec = spec;
    rc = has_variable(r->spec, "HOSTNAME")
             ? 0
             : str_list_append(&r->spec->env, "HOSTNAME"); /* unsets it */
    if (rc == 0)
        rc = allow_many_files(&r->spec->ulimits, r->s->b->rt->facts.open_files_max);
    for (size_t i = 0; rc == 0 && i < PROXY_NAMES; i++)
        if (proxy_value(&o->args, i) != NULL && !has_variable(r->spec, proxy_names[i]))
            rc = add_variable(r->spec, proxy_names[i], slice_of_str(proxy_value(&o->args, i)));
    for (size_t i = 0; rc == 0 && i < o->hosts.count; i++) {
        const char *host = o->hosts.items[i];
        size_t len = strcspn(host, ":=");

        rc = str_list_append(
            &r->spec->hosts,
            path_of("%.100s %.*s", host + len + (host[len] != '\0'), (int)MIN(len, 300u), host)
                .text);
    }
    return rc < 0 ? rc : str_list_append(&r->spec->hosts, "127.0.0.1 buildkitsandbox");
}

static void tell(const struct step_run *s, enum build_event_kind kind, struct slice text)
{
    struct build_event event = s->event;

    event.kind = kind;
    event.text = text;
    if (text.len > 0)
        s->b->tell(s->b, &event);
}

static int on_output(void *step, struct slice bytes)
{
    const struct step_run *s = step;

    tell(s, BUILD_STEP_PRINTS, bytes);
    return atomic_load(&s->b->cancel) ? ERR_CLOSED : 0;
}

static int run_container(struct running *r)
{
    struct step_run *s = r->s;
    struct str_list missing = { 0 };
    int root = once_prepare(r->c, s->f), rc = MIN(root, 0);

    for (size_t i = 0; rc == 0 && i < s->action->volumes.count; i++)
        IGNORE(dir_make_in_root(root, s->action->volumes.items[i], 0755)); /* a file stays */
    for (size_t i = 0; rc == 0 && i < s->action->inputs.count; i++)
        rc = note_missing(root, s->action->inputs.items[i].target, &missing);
    if (rc == 0)
        rc = once_run(r->c, on_output, s, s->f);
    for (size_t i = 0; rc == 0 && i < missing.count; i++)
        remove_if_empty(root, missing.items[i]);
    if (rc == 0)
        keep_standard_dirs(s, root);
    str_list_clear(&missing);
    fd_close(root);
    s->exit_code = MAX(rc, 0);
    return rc > 0 ? errmsg_set(s->f, ERR_INVALID, "exit status %d", rc) : rc;
}

static int prepare_and_run(struct running *r)
{
    int rc;

    memcpy(r->c->layers, r->s->parent->layers, sizeof(r->c->layers));
    r->c->layer_count = r->s->parent->count;
    r->c->upper_layer = r->s->result->number;
    r->spec = &r->c->record.spec;
    rc = describe(r);
    if (rc == 0)
        rc = set_network(r);
    for (size_t i = 0; rc == 0 && i < r->s->action->inputs.count; i++)
        rc = mount_input(r, i);
    if (rc == 0)
        rc = mount_caches(r);
    return rc < 0 ? rc : run_container(r);
}

int step_run(struct step_run *s)
{
    struct running r = { .s = s, .caches = calloc(s->action->inputs.count + 1, sizeof(*r.caches)) };
    char id[CONTAINER_ID_LEN_MAX + 1] = "";
    int rc;

    if (r.caches == NULL)
        return -ENOMEM;
    rc = once_open(s->b->rt, &r.c, s->f);
    if (rc == 0) {
        (void)snprintf(id, sizeof(id), "%s", r.c->record.spec.id);
        tell(s, BUILD_STEP_HAS_CONTAINER, slice_of_str(id));
        rc = prepare_and_run(&r);
    }
    once_close(r.c);
    tell(s, BUILD_STEP_DROPS_CONTAINER, slice_of_str(id));
    for (size_t i = 0; i < r.cache_count; i++)
        if (r.caches[i].locked != NULL)
            build_cache_unlock(&s->b->rt->build_cache, r.caches[i].locked);
    free(r.caches);
    return rc;
}
