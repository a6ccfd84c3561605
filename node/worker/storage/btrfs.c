/* Takes a btrfs snapshot of a volume, so that its copy is consistent.
 * The snapshot is of the whole subvolume that the volume is in. */
#include "node/worker/storage/btrfs.h"

#include <fcntl.h>
#include <limits.h>
#include <linux/btrfs.h>
#include <linux/magic.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "base/sys/process.h"

#define SNAPSHOT        "snapshot"
#define ROOT_INODE      256 /* of every subvolume */
#define FIND_TIMEOUT_MS (UINT64_C(3600) * 1000)

/* Opens the subvolume that contains `path`, and sets *out_len to the length of the subvolume's
 * path, which is a prefix of `path`. Returns -1 if `path` is not on btrfs, or the subvolume's
 * root is not mounted. */
static int open_subvolume(const char *path, size_t *out_len)
{
    struct stat first, st;
    struct statfs fs;

    if (statfs(path, &fs) < 0 || (unsigned)fs.f_type != BTRFS_SUPER_MAGIC || stat(path, &first) < 0)
        return -1;
    for (size_t len = strlen(path) + 1; len-- > 0;) {
        struct path above = path_of("%.*s/", (int)len, path);

        if (path[len] != '/' && path[len] != '\0')
            continue;
        if (stat(above.text, &st) < 0 || st.st_dev != first.st_dev)
            break;
        *out_len = len;
        if (st.st_ino == ROOT_INODE)
            return open(above.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    }
    return -1;
}

static bool control(const char *dir, unsigned long request, int source_fd)
{
    struct btrfs_ioctl_vol_args args = { .fd = source_fd, .name = SNAPSHOT };
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool is_done = fd >= 0 && ioctl(fd, request, &args) == 0;

    fd_close(fd);
    return is_done;
}

/* Returns whether the snapshot has all files. A snapshot leaves out nested subvolumes, and shows
 * each as an empty directory with the inode number 2. */
static bool is_whole(const char *dir)
{
    const char *argv[] = { "find", dir, "-inum", "2", "-print", "-quit", NULL };
    struct buf found;
    int status = 0;
    bool is_all;

    buf_init(&found, PATH_TEXT_MAX);
    is_all = process_run(argv, NULL, -1, FIND_TIMEOUT_MS, &found, &status) == 0 && status == 0 &&
             found.len == 0;
    buf_deinit(&found);
    return is_all;
}

static bool show(const char *from, const char *to)
{
    return is_whole(from) && dir_make(to, 0700) == 0 && unshare(CLONE_NEWNS) == 0 &&
           mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0 &&
           mount(from, to, NULL, MS_BIND, NULL) == 0;
}

bool btrfs_snapshot(const char *data_dir, const char *dir)
{
    char real[PATH_MAX];
    size_t len = 0;
    int fd = realpath(data_dir, real) == NULL ? -1 : open_subvolume(real, &len);
    bool is_shown;

    if (fd < 0)
        return false;
    is_shown =
        control(dir, BTRFS_IOC_SNAP_CREATE, fd) &&
        show(path_of("%s/" SNAPSHOT "%s", dir, real + len).text, path_of("%s/data", dir).text);
    close(fd);
    if (!is_shown)
        btrfs_snapshot_remove(dir);
    return is_shown;
}

bool btrfs_snapshot_renew(const char *data_dir, const char *dir)
{
    return umount(path_of("%s/data", dir).text) == 0 && control(dir, BTRFS_IOC_SNAP_DESTROY, 0) &&
           btrfs_snapshot(data_dir, dir);
}

void btrfs_snapshot_remove(const char *dir)
{
    if (access(path_of("%s/" SNAPSHOT, dir).text, F_OK) == 0)
        (void)control(dir, BTRFS_IOC_SNAP_DESTROY, 0); /* else the removal of `dir` is logged */
}
