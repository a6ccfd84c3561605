#include "runtime/host/devices.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "runtime/host/cdi.h"

#define DEPTH_MAX 16

/* Devices at or below `source`. */
struct mapping {
    const char *source, *target, *permissions;
    dev_t file_system; /* others, such as /dev/pts and /dev/shm, are left out */
    unsigned depth;
    struct device_edits *out;
};

static bool is_device(const struct stat *st)
{
    return S_ISCHR(st->st_mode) || S_ISBLK(st->st_mode);
}

static int missing(struct errmsg *f, const char *path, int err)
{
    return errmsg_set(
        f, ERR_INVALID,
        "error gathering device information while adding custom device \"%.300s\": %s", path,
        err < 0 ? err_text(err) : "not a device node");
}

/* What the node does not say is as on the host. */
static int complete(struct device_node *n, const struct stat *st)
{
    if (n->major == 0) {
        n->major = major(st->st_rdev);
        n->minor = minor(st->st_rdev);
    }
    n->mode = n->mode != 0 ? n->mode : st->st_mode;
    n->uid = n->uid != 0 ? n->uid : st->st_uid;
    n->gid = n->gid != 0 ? n->gid : st->st_gid;
    return !str_is_empty(n->type) ? 0 : str_set(&n->type, S_ISBLK(st->st_mode) ? "b" : "c");
}

static int add_entry(void *arg, int dir_fd, const char *name);

static int add_mapped(struct mapping *m, const struct stat *st)
{
    struct device_node *n;

    if (S_ISDIR(st->st_mode) && st->st_dev == m->file_system)
        return m->depth < DEPTH_MAX ? dir_each(m->source, add_entry, m) : -ELOOP;
    if (!is_device(st))
        return 0;
    if (m->out->nodes.count >= DEVICE_EDITS_MAX)
        return ERR_TOO_LARGE;
    n = LIST_ADD(&m->out->nodes);
    if (n == NULL || str_set(&n->path, m->target) < 0 ||
        str_set(&n->permissions, m->permissions) < 0)
        return -ENOMEM;
    return complete(n, st);
}

static int add_entry(void *arg, int dir_fd, const char *name)
{
    struct mapping m = *(const struct mapping *)arg;
    struct path source = path_of("%.4095s/%.255s", m.source, name);
    struct path target = path_of("%.4095s/%.255s", m.target, name);
    struct stat st;

    if (strcmp(target.text, "/dev/console") == 0 || strcmp(target.text, "/dev/ptmx") == 0)
        return 0; /* the container has its own */
    m.source = source.text;
    m.target = target.text;
    m.depth++;
    return fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0 ? 0 : add_mapped(&m, &st);
}

static int add_path(struct mapping m, struct errmsg *f)
{
    size_t before = m.out->nodes.count;
    struct stat st;
    int rc;

    if (stat(m.source, &st) < 0)
        return missing(f, m.source, -errno);
    m.file_system = st.st_dev;
    m.target = str_or(m.target, m.source);
    rc = add_mapped(&m, &st);
    if (rc == -ELOOP)
        return errmsg_set(
            f, ERR_INVALID,
            "device \"%.300s\" has more than %d levels of folders; name a folder further down",
            m.source, DEPTH_MAX);
    return rc < 0 || m.out->nodes.count == before ? missing(f, m.source, rc) : 0;
}

/* A node with a type and numbers needs none on the host. Without an owner it is the user's, as CDI has it. */
static int complete_from_host(struct device_node *n, const struct user *user, struct errmsg *f)
{
    const char *path = str_or(n->host_path, n->path);
    struct stat st = { .st_mode = 0666 };
    int rc = stat(path, &st) < 0 ? -errno : 0;

    if (!is_device(&st) && (str_is_empty(n->type) || n->major == 0))
        return missing(f, path, rc);
    n->uid = n->uid != 0 ? n->uid : user->uid;
    n->gid = n->gid != 0 ? n->gid : user->gid;
    rc = complete(n, &st);
    return rc < 0 ? missing(f, path, rc) : 0;
}

int devices_find(const struct container_access *access, const struct user *user,
                 struct device_edits *out, struct errmsg *f)
{
    int rc = cdi_find(&access->cdi_devices, out, f);

    for (size_t i = 0; rc == 0 && i < out->nodes.count; i++)
        rc = complete_from_host(&out->nodes.items[i], user, f);
    if (rc == 0 && access->privileged)
        rc = add_path((struct mapping){ .source = "/dev", .out = out }, f);
    for (size_t i = 0; rc == 0 && i < access->devices.count; i++) {
        const struct container_device *d = &access->devices.items[i];

        rc = add_path((struct mapping){ .source = d->source,
                                        .target = d->target,
                                        .permissions = d->permissions,
                                        .out = out },
                      f);
    }
    return rc;
}
