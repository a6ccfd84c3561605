/* A running container has its mounts in place, and they are copied. For another one they are mounted in
 * its bundle as for a start, copied, and unmounted at once; after a crash in between, the next
 * opening cleans up as after an interrupted start. */
#include "runtime/container/view.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/sys/mount_tree.h"
#include "base/sys/process.h"
#include "runtime/container/bundle/rootfs.h"
#include "runtime/container/container.h"
#include "runtime/container/launch.h"

#define MONITOR_EXIT_MS 5000 /* conmon exits right after its container */

int view_ref(struct container *c)
{
    if (c->view == NULL) {
        c->view = calloc(1, sizeof(*c->view));
        if (c->view == NULL)
            return -ENOMEM;
        CHECK(uv_mutex_init(&c->view->mutex) == 0);
    }
    c->view->copy_count++;
    return 0;
}

void view_unref(struct container *c)
{
    if (--c->view->copy_count > 0)
        return;
    uv_mutex_destroy(&c->view->mutex);
    free(c->view);
    c->view = NULL;
    container_pump(c);
}

/* --- Mounts of a container that is not running */

/* Creates it if it is missing, as the OCI runtime would. */
static int open_mount_point(int root, const char *target, mode_t type)
{
    int fd = file_open_in_root(root, target, O_PATH, 0), rc;
    struct path dir = path_of("%.*s", (int)(strrchr(target, '/') - target), target);

    if (fd != -ENOENT)
        return fd;
    rc = dir_make_in_root(root, S_ISDIR(type) ? target : dir.text, 0755);
    if (rc < 0)
        return rc;
    return S_ISDIR(type) ? file_open_in_root(root, target, O_PATH, 0)
                         : file_open_in_root(root, target, O_RDONLY | O_CREAT | O_NONBLOCK, 0644);
}

static int mount_source(int root, const struct spec_source *s)
{
    unsigned flags = s->mount != NULL && s->mount->non_recursive ? 0 : MOUNT_TREE_RECURSIVE;
    struct stat st;
    int tree, target, rc;

    if (s->mount != NULL && s->mount->read_only)
        flags |= MOUNT_TREE_READ_ONLY;
    tree = mount_tree_copy(s->host_path, flags);
    if (tree < 0)
        return tree;
    target = fstat(tree, &st) < 0 ? -errno : open_mount_point(root, s->target, st.st_mode);
    rc = target < 0 ? target : mount_tree_attach(tree, target);
    fd_close(target);
    close(tree);
    return rc;
}

/* A directory sorts before what is in it. */
static int by_target(const void *a, const void *b)
{
    return strcmp(((const struct spec_source *)a)->target, ((const struct spec_source *)b)->target);
}

static int mount_sources(const char *rootfs, struct sources *sources, struct errmsg *f)
{
    int root = open(rootfs, O_PATH | O_DIRECTORY | O_CLOEXEC), rc = 0;

    if (root < 0)
        return errmsg_system(f, -errno, "%s", rootfs);
    qsort(sources->items, sources->count, sizeof(*sources->items), by_target);
    for (size_t i = 0; rc == 0 && i < sources->count; i++) {
        const struct spec_source *s = &sources->items[i];

        rc = s->host_path == NULL ? 0 : mount_source(root, s);
        if (rc < 0)
            errmsg_system(f, rc, "cannot mount %.300s", s->target);
    }
    close(root);
    return rc;
}

static int open_stopped(struct container *c, const char *rootfs, struct errmsg *f)
{
    struct sources sources = { 0 };
    struct errmsg ignored;
    int rc;

    if (c->next.phase == PHASE_CREATED) /* files are copied there before the first start */
        IGNORE(bundle_make_working_dir(c, &ignored)); /* which reports a failure */
    rc = bundle_find_sources(c, &sources, f);
    if (rc == 0) {
        rc = mount_sources(rootfs, &sources, f);
        bundle_unuse_volumes(c, SIZE_MAX, SIZE_MAX); /* the copies keep them mounted */
    }
    free(sources.items);
    free(sources.paths);
    if (rc < 0)
        return rc;
    if (c->record.spec.read_only &&
        mount(NULL, rootfs, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY, NULL) < 0)
        return errmsg_system(f, -errno, "%s", rootfs);
    rc = mount_tree_copy(rootfs, MOUNT_TREE_RECURSIVE);
    return rc < 0 ? errmsg_system(f, rc, "%s", rootfs) : rc;
}

/* --- The view */

static int open_running(const struct container *c, struct errmsg *f)
{
    int fd = c->init_fd < 0 ? -ESRCH : mount_tree_of_process(c->init_fd);

    if (fd == -ESRCH && c->conmon_fd >= 0)
        IGNORE(process_wait_fd(c->conmon_fd, MONITOR_EXIT_MS)); /* else the next attempt waits */
    return fd < 0 ? errmsg_system(f, fd, "cannot open the container's mounts") : fd;
}

static int open_image(const struct container *c, int *out, struct errmsg *f)
{
    struct path dir = path_of("%s/image", c->run_dir.text);
    int rc = rootfs_mount_image(c, dir.text, f);

    if (rc < 0)
        return rc;
    *out = mount_tree_copy(dir.text, MOUNT_TREE_READ_ONLY);
    (void)umount2(dir.text, MNT_DETACH); /* else it is removed with the bundle */
    return *out < 0 ? errmsg_system(f, *out, "%s", dir.text) : 0;
}

/* The root file system is mounted. */
static int copy_trees(struct container *c, struct view *v, struct errmsg *f)
{
    struct path rootfs = path_of("%s/rootfs", c->run_dir.text);

    v->merged_fd = mount_tree_copy(rootfs.text, MOUNT_TREE_READ_ONLY);
    if (v->merged_fd < 0)
        return errmsg_system(f, v->merged_fd, "%s", rootfs.text);
    v->root_fd = c->next.phase == PHASE_RUNNING ? open_running(c, &v->root_error)
                                                : open_stopped(c, rootfs.text, &v->root_error);
    if (v->root_fd == -ESRCH)
        return errmsg_set(f, -ESRCH, "container %s is exiting; try again", c->record.spec.id);
    return c->layer_count == 0 ? 0 : open_image(c, &v->image_fd, f);
}

static int open_trees(struct container *c, struct view *v, struct errmsg *f)
{
    int rc;

    v->image_fd = v->merged_fd = v->root_fd = -1;
    if (c->next.phase == PHASE_RUNNING)
        return copy_trees(c, v, f);
    rc = dir_make(c->run_dir.text, 0700);
    rc = rc < 0 ? errmsg_system(f, rc, "%s", c->run_dir.text) : rootfs_mount(c, f);
    if (rc == 0)
        rc = copy_trees(c, v, f);
    launch_clean_up(c);
    return rc;
}

static void close_trees(const struct view *v)
{
    const int fds[] = { v->image_fd, v->merged_fd, v->root_fd };

    for (size_t i = 0; i < ARRAY_LEN(fds); i++) {
        fd_close(fds[i]);
    }
}

int view_open(struct container *c, struct errmsg *f)
{
    struct view *v = c->view;
    int rc;

    uv_mutex_lock(&v->mutex);
    rc = v->users > 0 ? 0 : open_trees(c, v, f);
    if (rc == 0)
        v->users++;
    else
        close_trees(v);
    uv_mutex_unlock(&v->mutex);
    return rc;
}

void view_close(struct view *v)
{
    uv_mutex_lock(&v->mutex);
    if (--v->users == 0)
        close_trees(v);
    uv_mutex_unlock(&v->mutex);
}
