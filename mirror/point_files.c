/* Gives access to the files of a copy's points. The copy's process has no root directory, so all calls
 * use the descriptor of the directory. */
#include "mirror/point_files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "mirror/state/set.h"

#define PREFIX "point-"

struct file_name {
    char text[sizeof(PREFIX) + 20];
};

static struct file_name name_of(uint64_t number)
{
    struct file_name name;

    (void)snprintf(name.text, sizeof(name.text), PREFIX "%" PRIu64, number);
    return name;
}

static void close_file(struct open_point_file *file)
{
    fd_close(file->fd);
    file->fd = -1;
}

/* Opens the file of the rewind point with the given number, unless `file` has it open already.
 * Returns the descriptor or -errno. `file` owns the descriptor. */
static int open_file(int dir_fd, struct open_point_file *file, uint64_t number, int flags)
{
    if (file->fd >= 0 && file->number == number)
        return file->fd;
    close_file(file);
    file->number = number;
    file->fd = openat(dir_fd, name_of(number).text, flags | O_CLOEXEC, 0600);
    return file->fd < 0 ? -errno : file->fd;
}

static int list_files(void *files, int (*each)(void *arg, uint64_t number), void *arg)
{
    const struct point_files *f = files;
    const int fd = openat(f->dir_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = fd < 0 ? NULL : fdopendir(fd);
    int rc = dir == NULL ? -errno : 0;
    uint64_t number;

    if (dir == NULL) {
        fd_close(fd);
        return rc;
    }
    while (rc == 0) {
        const struct dirent *entry;

        errno = 0;
        entry = readdir(dir);
        if (entry == NULL) {
            rc = -errno;
            break;
        }
        if (strncmp(entry->d_name, PREFIX, strlen(PREFIX)) == 0 &&
            parse_uint(entry->d_name + strlen(PREFIX), 0, INT64_MAX, &number))
            rc = each(arg, number);
    }
    (void)closedir(dir); /* was only read */
    return rc;
}

/* Reading the header of a removed file fails with -ENOENT, although its descriptor is still open.
 * That is how a reader that follows the newest file learns that the file was dropped. */
static int read_file(void *files, uint64_t number, uint64_t offset, uint8_t *out, size_t len)
{
    struct point_files *f = files;
    const int fd = open_file(f->dir_fd, &f->read, number, O_RDONLY);
    struct stat st;
    ssize_t done;

    if (fd < 0)
        return fd;
    if (offset == 0 && fstat(fd, &st) == 0 && st.st_nlink == 0)
        return -ENOENT;
    done = pread(fd, out, len, (off_t)offset);
    return done < 0 ? -errno : (int)done;
}

static int write_file(void *files, uint64_t number, uint64_t offset, struct slice bytes)
{
    struct point_files *f = files;
    const int fd = open_file(f->dir_fd, &f->written, number, O_WRONLY);
    ssize_t done;

    if (fd < 0)
        return fd;
    done = pwrite(fd, bytes.ptr, bytes.len, (off_t)offset);
    return done < 0 ? -errno : (size_t)done == bytes.len ? 0 : -ENOSPC;
}

static int resize_file(void *files, uint64_t number, uint64_t len)
{
    struct point_files *f = files;
    const int fd = open_file(f->dir_fd, &f->written, number, O_WRONLY | O_CREAT);

    return fd < 0 ? fd : ftruncate(fd, (off_t)len) < 0 ? -errno : 0;
}

/* Closes the file as well, because an open descriptor would keep its disk space allocated. */
static int remove_file(void *files, uint64_t number)
{
    struct point_files *f = files;

    point_files_close(f);
    return unlinkat(f->dir_fd, name_of(number).text, 0) < 0 && errno != ENOENT ? -errno : 0;
}

/* Drops most of a rewind point's file from the page cache, because the file is seldom read. Its
 * header and its last MiB stay cached, because later writes go there. */
static void uncache_synced_records(int fd)
{
    const off_t len = lseek(fd, 0, SEEK_END);

    if (len > (off_t)(2 * MIB))
        (void)posix_fadvise(fd, MIRROR_SECTOR_LEN, len - (off_t)MIB,
                            POSIX_FADV_DONTNEED); /* a hint */
}

int point_files_sync(int dir_fd, struct point_sync which)
{
    int rc = 0;

    for (uint64_t number = which.first; number <= which.last && rc == 0; number++) {
        const int fd = openat(dir_fd, name_of(number).text, O_WRONLY | O_CLOEXEC);

        if (fd < 0 ? errno != ENOENT : fdatasync(fd) < 0)
            rc = -errno;
        else if (fd >= 0)
            uncache_synced_records(fd);
        fd_close(fd);
    }
    return rc == 0 && which.with_names && fsync(dir_fd) < 0 ? -errno : rc;
}

static int sync_files(void *files, struct point_sync which)
{
    return point_files_sync(((const struct point_files *)files)->dir_fd, which);
}

struct point_store point_files_open(struct point_files *f, int dir_fd)
{
    static const struct point_io io = { .list = list_files,
                                        .read = read_file,
                                        .write = write_file,
                                        .resize = resize_file,
                                        .remove = remove_file,
                                        .sync = sync_files };

    *f = (struct point_files){ .dir_fd = dir_fd, .read.fd = -1, .written.fd = -1 };
    return (struct point_store){ &io, f, MIRROR_SECTOR_LEN };
}

void point_files_close(struct point_files *f)
{
    close_file(&f->read);
    close_file(&f->written);
}

int point_files_list(const char *dir, struct point_list *out)
{
    const int dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = dir_fd < 0 ? -errno : 0;
    struct point_files files;
    const struct point_store store = point_files_open(&files, dir_fd);

    *out =
        (struct point_list){ .items = calloc(POINTS_MAX, sizeof(struct point)), .cap = POINTS_MAX };
    if (rc == 0)
        rc = out->items == NULL ? -ENOMEM : points_list(&store, out);
    point_files_close(&files);
    fd_close(dir_fd);
    return rc;
}

int point_files_find(const char *dir, wall_ns time, struct point *out, struct point *out_newest,
                     struct errmsg *why)
{
    struct point_list all;
    int rc = point_files_list(dir, &all);
    const struct point *found = rc < 0 ? NULL : points_find(&all, time);
    char text[TIME_TEXT_MAX];

    time_format(time, text);
    if (all.count > 0)
        *out_newest = all.items[all.count - 1];
    if (found != NULL) {
        *out = *found;
    } else if (rc < 0) {
        errmsg_system(why, rc, "cannot list the points in %s", dir);
    } else {
        rc = errmsg_set(why, ERR_NOT_FOUND, POINT_IS_MISSING, text);
    }
    free(all.items);
    return rc;
}

static int remove_if_point(UNUSED void *arg, int dir_fd, const char *name)
{
    return strncmp(name, PREFIX, strlen(PREFIX)) == 0 && unlinkat(dir_fd, name, 0) < 0 ? -errno : 0;
}

int point_files_remove(const char *dir)
{
    return dir_each(dir, remove_if_point, NULL);
}
