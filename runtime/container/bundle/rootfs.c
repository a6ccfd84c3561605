#include "runtime/container/bundle/rootfs.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/err.h"

#define LOWEST_LAYER 0ULL /* no layer of an image has this number */

struct stack {
    const struct layer *layers; /* lowest first */
    size_t layer_count;
    bool has_lowest;
    const char *container; /* whose directory it writes to; or else */
    uint64_t upper_layer;  /* or neither */
    bool is_volatile;
};

/* Running containers may use the layer, so existing files are not changed. */
static int make_file(const char *path)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0644);

    if (fd < 0)
        return -errno;
    close(fd);
    return 0;
}

int rootfs_make_lowest(const struct runtime *rt, struct errmsg *f)
{
    static const char *const dirs[] = { "dev", "etc", "proc", "sys" };
    static const char *const files[] = { ".dockerenv", "etc/hostname", "etc/hosts",
                                         "etc/resolv.conf" };
    struct path root = path_of("%s/layers/%llu/root", rt->state_dir.text, LOWEST_LAYER);
    int rc = dir_make(root.text, 0755);

    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(dirs); i++)
        rc = dir_make(path_of("%s/%s", root.text, dirs[i]).text, 0755);
    for (size_t i = 0; rc == 0 && i < ARRAY_LEN(files); i++)
        rc = make_file(path_of("%s/%s", root.text, files[i]).text);
    return rc < 0 ? errmsg_system(f, rc, "%s", root.text) : 0;
}

/* A ":" in a path would separate two lower directories, so layers are named by numbers and the state
 * directory by a descriptor. A layer must have all of its files, and no references to lower ones. */
static void write_options(const struct stack *s, int state_fd, int layers_fd, struct buf *out)
{
    if (s->upper_layer != 0)
        buf_putf(out,
                 "%sredirect_dir=off,metacopy=off,index=off,upperdir=/proc/self/fd/%d/%" PRIu64
                 "/root,workdir=/proc/self/fd/%d/%" PRIu64 "/work,",
                 s->is_volatile ? "volatile," : "", layers_fd, s->upper_layer, layers_fd,
                 s->upper_layer);
    else if (s->container != NULL)
        buf_putf(out,
                 "upperdir=/proc/self/fd/%d/containers/%s/upper,workdir=/proc/self/fd/%d/"
                 "containers/%s/work,",
                 state_fd, s->container, state_fd, s->container);
    buf_put_str(out, "lowerdir=");
    for (size_t i = s->layer_count; i-- > 0;)
        buf_putf(out, "/proc/self/fd/%d/%" PRIu64 "/root:", layers_fd, s->layers[i].number);
    /* A read-only overlay needs two layers. The lowest layer has empty directories for that. */
    if (s->layer_count == 0 && !s->has_lowest)
        buf_putf(out, "/proc/self/fd/%d/%llu/root/sys:", layers_fd, LOWEST_LAYER);
    buf_putf(out, "/proc/self/fd/%d/%llu/root%s", layers_fd, LOWEST_LAYER,
             s->has_lowest ? "" : "/proc");
    buf_put_byte(out, 0);
}

static int mount_at(const struct stack *s, const char *target, int state_fd, int layers_fd,
                    struct errmsg *f)
{
    struct buf options;
    int rc;

    buf_init(&options, 4096); /* the kernel takes no more */
    write_options(s, state_fd, layers_fd, &options);
    rc = buf_error(&options);
    if (rc == 0 && mount("overlay", target, "overlay", 0, options.ptr) < 0)
        rc = -errno;
    buf_deinit(&options);
    if (rc == ERR_TOO_LARGE)
        return errmsg_set(f, rc, "the image has more layers than one overlay mount can have");
    return rc < 0 ? errmsg_system(f, rc, "cannot mount the image's %zu layers", s->layer_count) : 0;
}

/* A build flushes its layers once, at its end. Linux before 5.10 does so at each unmount. */
static int mount_overlay(const struct runtime *rt, struct stack s, const char *target,
                         struct errmsg *f)
{
    const char *state = rt->state_dir.text;
    int rc = dir_make(target, 0755);
    int state_fd, layers_fd;

    s.is_volatile = s.upper_layer != 0;
    if (rc == 0 && s.upper_layer != 0)
        rc = dir_make(path_of("%s/layers/%" PRIu64 "/work", state, s.upper_layer).text, 0700);
    if (rc < 0)
        return errmsg_system(f, rc, "%s", target);
    state_fd = open(state, O_PATH | O_DIRECTORY | O_CLOEXEC);
    layers_fd = state_fd < 0 ? -1 : openat(state_fd, "layers", O_PATH | O_DIRECTORY | O_CLOEXEC);
    rc = layers_fd < 0 ? errmsg_system(f, -errno, "%s/layers", state)
                       : mount_at(&s, target, state_fd, layers_fd, f);
    if (rc == -EINVAL && s.is_volatile) {
        s.is_volatile = false;
        rc = mount_at(&s, target, state_fd, layers_fd, f);
    }
    fd_close(layers_fd);
    fd_close(state_fd);
    return rc;
}

int rootfs_mount(const struct container *c, struct errmsg *f)
{
    const struct stack s = { .layers = c->layers,
                             .layer_count = c->layer_count,
                             .has_lowest = true,
                             .container = c->record.spec.id,
                             .upper_layer = c->upper_layer };

    return mount_overlay(c->rt, s, path_of("%s/rootfs", c->run_dir.text).text, f);
}

int rootfs_mount_image(const struct container *c, const char *target, struct errmsg *f)
{
    return mount_overlay(
        c->rt,
        (struct stack){ .layers = c->layers, .layer_count = c->layer_count, .has_lowest = true },
        target, f);
}

int rootfs_mount_layers(const struct runtime *rt, const struct layer *layers, size_t count,
                        uint64_t upper, const char *target, struct errmsg *f)
{
    return mount_overlay(
        rt, (struct stack){ .layers = layers, .layer_count = count, .upper_layer = upper }, target,
        f);
}
