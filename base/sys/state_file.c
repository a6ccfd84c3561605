/* base/sys/state_file.c - see state_file.h. */
#include "base/sys/state_file.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <string.h>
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

void state_file_keep_spare(const char *path)
{
    struct stat st;
    int fd;

    if (stat(path, &st) < 0)
        return;
    fd = open(path_of("%s.spare", path).text, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd >= 0)
        IGNORE(posix_fallocate(fd, 0, st.st_size)); /* the next write tries again */
    fd_close(fd);
}

/* The blocks of the old file become the next spare, so no other writer can take them. */
static bool exchange_with_spare(const char *path, struct slice bytes)
{
    const char *slash = strrchr(path, '/');
    struct path spare = path_of("%s.spare", path);
    struct path dir = path_of("%.*s.", slash == NULL ? 0 : (int)(slash + 1 - path), path);
    int fd = open(spare.text, O_WRONLY | O_CLOEXEC);
    bool is_written = fd >= 0 && file_write_all(fd, bytes) == 0 &&
                      ftruncate(fd, (off_t)bytes.len) == 0 && fsync(fd) == 0;

    fd_close(fd);
    return is_written && renameat2(AT_FDCWD, spare.text, AT_FDCWD, path, RENAME_EXCHANGE) == 0 &&
           dir_sync(dir.text) == 0;
}

int state_file_write_with_spare(const char *path, struct slice bytes)
{
    int rc = file_replace(path, bytes, 0600, FILE_SYNCED);

    if ((rc == -ENOSPC || rc == -EDQUOT) && exchange_with_spare(path, bytes))
        rc = 0;
    if (rc == 0)
        state_file_keep_spare(path);
    return rc;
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
