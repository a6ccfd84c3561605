#include "runtime/container/bundle/propagation.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/sys/mount_tree.h"

static bool needs_copy(const struct container *c, const struct container_mount *m)
{
    return c->rt->mountns.fd >= 0 && m->kind == CONTAINER_MOUNT_BIND &&
           m->propagation != CONTAINER_RPRIVATE && m->propagation != CONTAINER_PRIVATE;
}

static int attach(int tree, const char *path, bool is_file)
{
    int rc = is_file ? file_write(path, slice_of_str(""), 0644) : dir_make(path, 0755);
    int target;

    if (rc < 0)
        return rc;
    target = open(path, O_PATH | O_CLOEXEC);
    if (target < 0)
        return -errno;
    rc = mount_tree_attach(tree, target);
    close(target);
    return rc;
}

int propagation_prepare(const struct container *c, struct sources *sources, struct errmsg *f)
{
    for (size_t i = 0; i < c->record.spec.mounts.count; i++) {
        const struct container_mount *m = &c->record.spec.mounts.items[i];
        bool is_shared = m->propagation == CONTAINER_RSHARED || m->propagation == CONTAINER_SHARED;
        int tree, rc;

        if (!needs_copy(c, m))
            continue;
        tree = mount_tree_of_host(c->rt->daemon_pid, m->source,
                                  MOUNT_TREE_RECURSIVE |
                                      (is_shared ? MOUNT_TREE_SHARED : MOUNT_TREE_SLAVE));
        sources->paths[i] = bundle_subpath(c, i);
        rc = tree < 0 ? tree : attach(tree, sources->paths[i].text, sources->items[i].is_file);
        fd_close(tree);
        if (rc < 0)
            return errmsg_system(f, rc, "bind source path %.300s", m->source);
    }
    return 0;
}

/* A copy is made private first: unmounting what is below a shared one would unmount it on the host. */
void propagation_release(const struct container *c)
{
    for (size_t i = 0; i < c->record.spec.mounts.count; i++) {
        struct path copy;

        if (!needs_copy(c, &c->record.spec.mounts.items[i]))
            continue;
        copy = bundle_subpath(c, i);
        if (mount(NULL, copy.text, NULL, MS_REC | MS_PRIVATE, NULL) == 0) /* else it is no mount */
            (void)umount2(copy.text, MNT_DETACH); /* else it is removed with the bundle */
    }
}
