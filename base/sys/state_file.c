/* base/sys/state_file.c - see state_file.h. */
#include "base/sys/state_file.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/sys/file.h"

int state_dir_make(const char *dir)
{
    return dir_make(dir, 0700);
}

static int open_dir(const char *dir)
{
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd < 0)
        return -errno;
    return fd;
}

int state_file_write(const char *dir, const char *name, struct slice bytes)
{
    return file_replace_in(dir, name, bytes, 0600, FILE_SYNCED);
}

int state_file_read(const char *dir, const char *name, struct buf *out)
{
    int dir_fd = open_dir(dir), fd, rc;

    if (dir_fd < 0)
        return dir_fd;
    fd = openat(dir_fd, name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0) {
        rc = -errno;
        goto out;
    }
    rc = file_read_fd(fd, out);
    (void)close(fd); /* read only */
out:
    (void)close(dir_fd);
    return rc;
}

int state_file_remove(const char *dir, const char *name)
{
    int dir_fd = open_dir(dir);
    int rc;

    if (dir_fd < 0)
        return dir_fd;
    rc = unlinkat(dir_fd, name, 0) < 0 && errno != ENOENT ? -errno : 0;
    if (rc == 0 && fsync(dir_fd) < 0)
        rc = -errno;
    (void)close(dir_fd);
    return rc;
}

static int remove_entry(const char *path, UNUSED const struct stat *st, UNUSED int flag,
                        UNUSED struct FTW *ftw)
{
    return remove(path);
}

int state_dir_set_aside(const char *dir)
{
    char aside[4096];

    (void)snprintf(aside, sizeof(aside), "%s.damaged", dir);
    (void)nftw(aside, remove_entry, 16,
               FTW_DEPTH | FTW_PHYS); /* else the renaming says what is wrong */
    return file_rename(dir, aside) < 0 && errno != ENOENT ? -errno : 0;
}
