#include "runtime/container/bundle/rootfs.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/err.h"

#define LOWEST_LAYER 0ULL /* no layer of an image has this number */

enum overlay_kind { WRITABLE, IMAGE_ONLY, OTHER_IMAGE };

struct stack {
    enum overlay_kind kind;
    const struct layer *layers; /* lowest first */
    size_t layer_count;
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
 * directory by a descriptor. */
static size_t write_options(const struct container *c, const struct stack *s, int state_fd,
                            int layers_fd, char *out, size_t cap)
{
    const char *id = c->record.spec.id;
    size_t len = 0;

    if (s->kind == WRITABLE)
        len = (size_t)snprintf(out, cap,
                               "upperdir=/proc/self/fd/%d/containers/%s/upper,"
                               "workdir=/proc/self/fd/%d/containers/%s/work,",
                               state_fd, id, state_fd, id);
    len += (size_t)snprintf(out + len, cap - len, "lowerdir=");
    for (size_t i = s->layer_count; i-- > 0 && len < cap;)
        len += (size_t)snprintf(out + len, cap - len, "/proc/self/fd/%d/%llu/root:", layers_fd,
                                (unsigned long long)s->layers[i].number);
    /* A read-only overlay needs two layers. Below another image is an empty directory. */
    if (len < cap)
        len += (size_t)snprintf(out + len, cap - len, "/proc/self/fd/%d/%llu/root%s", layers_fd,
                                LOWEST_LAYER, s->kind == OTHER_IMAGE ? "/proc" : "");
    return len;
}

static int mount_at(const struct container *c, const struct stack *s, const char *target,
                    int state_fd, int layers_fd, struct errmsg *f)
{
    char options[4096]; /* the kernel takes no more */

    if (write_options(c, s, state_fd, layers_fd, options, sizeof(options)) >= sizeof(options))
        return errmsg_set(f, ERR_TOO_LARGE,
                          "the image has more layers than one overlay mount can have");
    if (mount("overlay", target, "overlay", 0, options) < 0)
        return errmsg_system(f, -errno, "cannot mount the image's %zu layers", s->layer_count);
    return 0;
}

static int mount_overlay(const struct container *c, const struct stack *s, const char *target,
                         struct errmsg *f)
{
    const char *state = c->rt->state_dir.text;
    int rc = dir_make(target, 0755);
    int state_fd, layers_fd;

    if (rc < 0)
        return errmsg_system(f, rc, "%s", target);
    state_fd = open(state, O_PATH | O_DIRECTORY | O_CLOEXEC);
    layers_fd = state_fd < 0 ? -1 : openat(state_fd, "layers", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (layers_fd < 0)
        rc = errmsg_system(f, -errno, "%s/layers", state);
    else
        rc = mount_at(c, s, target, state_fd, layers_fd, f);
    fd_close(layers_fd);
    fd_close(state_fd);
    return rc;
}

int rootfs_mount(const struct container *c, struct errmsg *f)
{
    const struct stack s = { WRITABLE, c->layers, c->layer_count };

    return mount_overlay(c, &s, path_of("%s/rootfs", c->run_dir.text).text, f);
}

int rootfs_mount_image(const struct container *c, const char *target, struct errmsg *f)
{
    const struct stack s = { IMAGE_ONLY, c->layers, c->layer_count };

    return mount_overlay(c, &s, target, f);
}

int rootfs_mount_other(const struct container *c, const struct image *image, const char *target,
                       struct errmsg *f)
{
    const struct stack s = { OTHER_IMAGE, image->layers, image->layer_count };

    return mount_overlay(c, &s, target, f);
}
