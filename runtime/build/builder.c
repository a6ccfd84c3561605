/* The working directory of a build:
 *
 *     steps/context/      as the client sent it
 *     steps/Dockerfile    with ids in place of the names of images, and rewritten (rewrite.h)
 *     steps/heredocs/     the files of COPY <<NAME
 *     steps/ignore        a copy of .dockerignore, which may be a link that leads out of the context
 *     steps/id, id        of the result
 *
 * The instructions see only steps/. They may leave links there, so afterwards only its `id` is read. */
#include "runtime/build/builder.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/slice.h"
#include "runtime/build/build_args.h"
#include "runtime/build/exchange.h"
#include "runtime/build/rewrite.h"
#include "runtime/dockerfile/dockerfile.h"
#include "runtime/image/compose.h"

#define ARGUMENTS_MAX        2400    /* more than the lists of build_options can hold */
#define START_INTERVAL_MINOR 37      /* the first buildah that has it */
#define ULIMIT_MAX           1048576 /* buildah's default */

FIELDS_DEFINE(build_options, BUILD_OPTIONS_FIELDS);

/* --- The context */

/* Devices and pipes are never opened. */
static int read_in_context(int root_fd, const char *name, struct buf *out)
{
    int rc, fd = file_open_in_root(root_fd, name, O_PATH, 0);
    struct stat st;

    if (fd < 0)
        return fd;
    rc = fstat(fd, &st) == 0 && S_ISREG(st.st_mode)
             ? file_read(AT_FDCWD, path_of("/proc/self/fd/%d", fd).text, out)
             : -ENOENT;
    close(fd);
    return rc;
}

static const char *dockerfile_name(const struct builder *b)
{
    return str_or(b->options.dockerfile, "Dockerfile");
}

static int read_dockerfile(struct builder *b, int root_fd, struct errmsg *f)
{
    const char *name = dockerfile_name(b);
    int rc;

    buf_init(&b->dockerfile, DOCKERFILE_BYTES_MAX);
    rc = read_in_context(root_fd, name, &b->dockerfile);
    if (rc == -ENOENT && strcmp(name, "Dockerfile") == 0)
        rc = read_in_context(root_fd, "dockerfile", &b->dockerfile);
    if (rc == 0)
        rc = buf_append_byte(&b->dockerfile, 0);
    if (rc == -ENOENT)
        return errmsg_set(
            f, ERR_INVALID,
            "%.200s: not a file in the build context; name the Dockerfile with --file", name);
    if (rc == ERR_TOO_LARGE ||
        (rc == 0 && strlen((const char *)b->dockerfile.ptr) + 1 < b->dockerfile.len))
        return errmsg_set(f, ERR_INVALID, "%.200s: must be text of less than 1 MiB", name);
    return rc < 0 ? errmsg_system(f, rc, "%.200s", name) : 0;
}

/* Docker reads "! src" as "!src"; buildah does not. */
static void trim_exceptions(struct buf *text)
{
    size_t len = 0;

    for (size_t i = 0; i < text->len; i++) {
        bool follows_mark =
            len > 0 && text->ptr[len - 1] == '!' && (len == 1 || text->ptr[len - 2] == '\n');

        if (!follows_mark || (text->ptr[i] != ' ' && text->ptr[i] != '\t'))
            text->ptr[len++] = text->ptr[i];
    }
    text->len = len;
}

static int copy_ignore_file(struct builder *b, int root_fd, struct errmsg *f)
{
    struct buf text;
    int rc;

    buf_init(&text, DOCKERFILE_BYTES_MAX);
    rc = read_in_context(root_fd, ".dockerignore", &text);
    trim_exceptions(&text);
    rc = rc < 0 && rc != -ENOENT ? errmsg_system(f, rc, ".dockerignore")
                                 : buildah_write(&b->buildah, "steps/ignore", buf_slice(&text), f);
    buf_deinit(&text);
    return rc;
}

static int unpack_context(struct builder *b, int context_fd, struct errmsg *f)
{
    struct path root = path_of("%s/steps/context", b->buildah.work.text);
    struct unpack u = { .cancel = b->buildah.cancel };
    int rc = dir_make(root.text, 0755);

    u.root_fd = rc < 0 ? -1 : open(root.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (u.root_fd < 0)
        return errmsg_system(f, rc < 0 ? rc : -errno, "%s", root.text);
    rc = unpack_tar(&u, context_fd, f);
    rc = rc < 0 ? errmsg_prefix(f, rc, "build context") : read_dockerfile(b, u.root_fd, f);
    if (rc == 0)
        rc = copy_ignore_file(b, u.root_fd, f);
    close(u.root_fd);
    unpack_deinit(&u);
    return rc;
}

static int find_bases(struct builder *b, struct errmsg *f)
{
    const struct image_platform *host = manifest_host_platform();
    const char *const platform[][2] = { { "BUILDOS", host->os },
                                        { "BUILDARCH", host->architecture },
                                        { "TARGETOS", host->os },
                                        { "TARGETARCH", host->architecture } };
    const struct str_map *given = &b->options.args;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(platform); i++)
        rc = str_map_set(&b->args, platform[i][0], platform[i][1]);
    for (size_t i = 0; rc == 0 && i < given->count; i++)
        rc = str_map_set(&b->args, given->items[i].key, given->items[i].value);
    rc = rc < 0 ? errmsg_system(f, rc, "arguments")
                : bases_find((const char *)b->dockerfile.ptr, &b->args, b->options.target,
                             &b->bases, f);
    return rc < 0 ? errmsg_prefix(f, rc, "%.200s", dockerfile_name(b)) : 0;
}

int builder_prepare(struct builder *b, int context_fd, struct errmsg *f)
{
    int rc = compose_check_names(&b->options.names, f);

    if (rc == 0)
        rc = buildah_check_installed(&b->buildah_minor, f);
    if (rc == 0)
        rc = unpack_context(b, context_fd, f);
    return rc < 0 ? rc : find_bases(b, f);
}

/* --- buildah's command line */

struct arguments {
    char *items[ARGUMENTS_MAX + 1];
    size_t count;
    struct confinement extras;
    bool failed;
};

PRINTF_LIKE(2, 3) static void add(struct arguments *a, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    if (a->count < ARGUMENTS_MAX && vasprintf(&a->items[a->count], format, args) >= 0)
        a->count++;
    else
        a->failed = true;
    va_end(args);
}

/* For a name alone, buildah reads the variable. */
static void add_build_arg(struct arguments *a, const char *name, const char *value)
{
    if (!build_arg_fits_environment(name))
        add(a, "--build-arg=%s=%s", name, value);
    else if (str_map_set(&a->extras.variables, name, value) == 0)
        add(a, "--build-arg=%s", name);
    else
        a->failed = true;
}

static void add_limit(struct arguments *a, const char *option, uint64_t value)
{
    if (value > 0)
        add(a, "--%s=%llu", option, (unsigned long long)value);
}

/* A newer buildah would ask for its default also where root cannot raise a limit, as in a container. */
static void add_ulimit(struct arguments *a, const char *name, unsigned resource)
{
    struct rlimit own;
    unsigned value;

    CHECK(getrlimit(resource, &own) == 0);
    value = (unsigned)MIN(own.rlim_max, ULIMIT_MAX);
    add(a, "--ulimit=%s=%u:%u", name, value, value);
}

static void add_options(struct arguments *a, const struct build_options *o)
{
    add(a, "--network=%s", o->no_network ? "none" : "host"); /* "host": see confine.h */
    if (o->no_cache)
        add(a, "--no-cache");
    if (!str_is_empty(o->target))
        add(a, "--target=%s", o->target);
    for (size_t i = 0; i < o->hosts.count; i++)
        add(a, "--add-host=%s", o->hosts.items[i]);
    for (size_t i = 0; i < o->args.count; i++)
        add_build_arg(a, o->args.items[i].key, o->args.items[i].value);
    for (size_t i = 0; i < o->labels.count; i++)
        add(a, "--label=%s=%s", o->labels.items[i].key, o->labels.items[i].value);
    add_limit(a, "memory", o->memory);
    add_limit(a, "cpu-shares", o->cpu_shares);
    add_limit(a, "cpu-period", o->cpu_period_us);
    add_limit(a, "cpu-quota", o->cpu_quota_us);
    add_limit(a, "shm-size", o->shm_bytes);
    add_ulimit(a, "nofile", RLIMIT_NOFILE);
    add_ulimit(a, "nproc", RLIMIT_NPROC);
}

static int keep_id(const struct builder *b, const char *steps, struct errmsg *f)
{
    int rc, fd = open(steps, O_PATH | O_DIRECTORY | O_CLOEXEC);
    struct buf id;

    if (fd < 0)
        return errmsg_system(f, err_errno(), "%s", steps);
    buf_init(&id, KIB);
    rc = read_in_context(fd, "id", &id);
    rc = rc < 0 ? errmsg_system(f, rc, "id of the image")
                : buildah_write(&b->buildah, "id", buf_slice(&id), f);
    buf_deinit(&id);
    close(fd);
    return rc;
}

static int run_instructions(struct builder *b, struct errmsg *f)
{
    static const char *const fixed[] = { "build",           "--layers",
                                         "--format=docker", "--pull=never",
                                         "--isolation=oci", "--identity-label=false",
                                         "--iidfile=id",    "--http-proxy=false" };
    struct buildah steps = b->buildah;
    const char *work = steps.work.text;
    struct arguments a = { .count = 0 };
    int rc;

    steps.work = path_of("%s/steps", b->buildah.work.text);
    steps.extras = &a.extras;
    a.failed =
        str_set(&a.extras.oci_runtime, b->oci_runtime) < 0 ||
        str_set(&a.extras.netns, b->options.no_network ? CONFINE_EMPTY_NETNS : b->netns.text) < 0;
    for (size_t i = 0; i < ARRAY_LEN(fixed); i++)
        add(&a, "%s", fixed[i]);
    add(&a, "--runtime=%s", CONFINE_RUNTIME);
    add(&a, "--cgroup-parent=%s", b->cgroup.text);
    add(&a, "--file=%s/Dockerfile", work);
    add(&a, "--ignorefile=%s/ignore", work);
    add(&a, "--build-context=" REWRITE_CONTEXT "=%s/heredocs", work);
    if (b->name_server != NULL)
        add(&a, "--dns=%s", b->name_server);
    add_options(&a, &b->options);
    add(&a, "%s/context", work);
    rc = a.failed ? errmsg_system(f, -ENOMEM, "build")
                  : buildah_run(&steps, (const char *const *)a.items, NULL, f);
    for (size_t i = 0; i < a.count; i++)
        free(a.items[i]);
    fields_deinit(&confinement_type, &a.extras);
    if (rc == ERR_INVALID && strstr(f->text, " only supports the ") != NULL)
        errmsg_prefix(f, rc, "buildah 1.%u lacks an option; remove it, or install a newer buildah",
                      b->buildah_minor);
    return rc < 0 ? rc : keep_id(b, work, f);
}

/* --- Running */

/* The images of the Dockerfile, in the order of b->bases.images. */
struct provided {
    struct str_list ids;
    struct image_config *configs;
    struct stage_base *bases;
};

static int provide_base(struct builder *b, size_t i, struct provided *p, struct errmsg *f)
{
    const char *name = b->bases.images.items[i];
    char line[512];
    struct image image;
    struct digest id;
    int rc = exchange_export(&b->buildah, b->store, name, &id, f);

    if (rc == 0)
        rc = image_resolve(b->store, name, &image, f);
    if (rc != 0)
        return rc;
    p->configs[i] = image.config; /* takes it */
    (void)snprintf(line, sizeof(line), "Using %.400s as %s\n", name, digest_hex(&id));
    buildah_print(&b->buildah, slice_of_str(line));
    if (str_list_append(&p->ids, digest_hex(&id)) < 0)
        return errmsg_system(f, -ENOMEM, "build");
    p->bases[i] = (struct stage_base){ .id = p->ids.items[i], .config = &p->configs[i].config };
    return 0;
}

static int write_heredocs(const struct builder *b, const struct str_map *files, struct errmsg *f)
{
    struct path top = path_of("%s/steps/heredocs", b->buildah.work.text);
    int rc = dir_make(top.text, 0755);

    for (size_t i = 0; rc == 0 && i < files->count; i++) {
        const char *name = files->items[i].key;
        struct path path = path_of("%s/%s", top.text, name);

        rc = dir_make(path_of("%s/%.*s", top.text, (int)strcspn(name, "/"), name).text, 0755);
        if (rc == 0)
            rc = file_write(path.text, slice_of_str(files->items[i].value), 0644);
        if (rc == 0 && chmod(path.text, 0644) < 0) /* whatever the umask is */
            rc = err_errno();
    }
    return rc < 0 ? errmsg_system(f, rc, "%s", top.text) : 0;
}

static int write_dockerfile(struct builder *b, const struct provided *p, struct errmsg *f)
{
    struct rewrite r = {
        .stages = { .args = &b->args, .bases = p->bases, .base_count = p->ids.count },
        .has_start_interval = b->buildah_minor >= START_INTERVAL_MINOR,
        .has_host_network = b->netns.text[0] == '\0' && !b->options.no_network,
    };
    struct buf text;
    int rc;

    randombytes_buf(&r.nonce, sizeof(r.nonce));
    buf_init(&text, 2 * DOCKERFILE_BYTES_MAX);
    rc = bases_replace(&b->bases, (const char *)b->dockerfile.ptr, &p->ids, &text);
    if (rc == 0)
        rc = buf_append_byte(&text, 0);
    rc = rc < 0 ? errmsg_system(f, rc, "names of images")
                : rewrite_dockerfile(&r, (const char *)text.ptr, f);
    rc = rc < 0 ? errmsg_prefix(f, rc, "%.200s", dockerfile_name(b))
                : buildah_write(&b->buildah, "steps/Dockerfile", buf_slice(&r.text), f);
    if (rc == 0)
        rc = write_heredocs(b, &r.files, f);
    b->options.no_cache |= r.forbids_cache;
    if (r.dropped_start_interval)
        buildah_print(
            &b->buildah,
            slice_of_str("Warning: HEALTHCHECK --start-interval needs buildah 1.37, so the "
                         "image gets the default of 5s; use --health-start-interval\n"));
    rewrite_deinit(&r);
    buf_deinit(&text);
    return rc;
}

static int provide_bases(struct builder *b, struct errmsg *f)
{
    size_t count = b->bases.images.count;
    struct provided p = { .configs = calloc(count + 1, sizeof(*p.configs)),
                          .bases = calloc(count + 1, sizeof(*p.bases)) };
    int rc = 0;

    if (p.configs == NULL || p.bases == NULL) {
        free(p.configs);
        free(p.bases);
        return errmsg_system(f, -ENOMEM, "build");
    }
    for (size_t i = 0; rc == 0 && i < count; i++)
        rc = provide_base(b, i, &p, f);
    if (rc == 0)
        rc = write_dockerfile(b, &p, f);
    for (size_t i = 0; i < count; i++)
        fields_deinit(&image_config_type, &p.configs[i]);
    free(p.configs);
    free(p.bases);
    str_list_clear(&p.ids);
    return rc;
}

/* Also those of a build during which the daemon was killed. */
static void remove_containers(const struct builder *b)
{
    struct buildah quiet = { .storage = b->buildah.storage,
                             .work = b->buildah.work,
                             .output_fd = -1 };
    struct errmsg f;

    cgroup_remove(b->cgroups, b->cgroup.text);
    if (buildah_run(&quiet, (const char *[]){ "rm", "--all", NULL }, NULL, &f) < 0)
        log_warn("build", "cannot remove the containers of a build: %s; run `docker builder prune`",
                 f.text);
}

int builder_run(struct builder *b, struct digest *out_id, struct errmsg *f)
{
    struct blob_use use;
    int rc;

    blob_use_begin(&b->store->blobs, &use);
    rc = provide_bases(b, f);
    if (rc == 0)
        rc = run_instructions(b, f);
    if (rc == 0)
        rc = exchange_import(&b->buildah, b->store, "id", &b->options.names, out_id, f);
    blob_use_end(&b->store->blobs, &use);
    remove_containers(b);
    return rc;
}

void builder_deinit(struct builder *b)
{
    fields_deinit(&build_options_type, &b->options);
    buf_deinit(&b->dockerfile);
    str_map_clear(&b->args);
    bases_deinit(&b->bases);
}
