/* The kernel resolves the directory of each entry inside the root; everything else is done with one
 * name in that descriptor and follows no link. What is not a directory is made under a temporary
 * name and renamed when it is complete. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <archive.h>
#include <archive_entry.h>
#include <sodium.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/sys/file.h"
#include "runtime/copy/tar.h"
#include "runtime/copy/walk.h"
#include "runtime/host/tree.h"
#include "runtime/limits.h"
#include "runtime/spec/names.h"

struct receiver {
    const struct tar_target *target;
    struct channel *from;
    struct errmsg *f;
    struct archive *tar;
    struct archive_entry *entry;
    struct buf dir_times; /* of { struct timespec, path with NUL } */
    char temporary[32];
    int unflushed; /* a directory of the file system that was written to last; -1: none */
    dev_t unflushed_device;
    bool is_at_end; /* of the input */
    bool has_ended; /* right after the contents of a file */
    uint8_t block[64 * KIB];
};

/* Where a name of the archive is in the root. */
struct place {
    struct path dir;
    char base[NORMAL_PART_MAX + 1]; /* "" = the target directory itself */
};

static la_ssize_t on_input(UNUSED struct archive *tar, void *arg, const void **out)
{
    struct receiver *r = arg;
    la_ssize_t n = channel_receive(r->from, r->block, sizeof(r->block));

    *out = r->block;
    r->is_at_end = n == 0;
    return n;
}

static int input_error(struct receiver *r)
{
    const char *text = archive_error_string(r->tar);

    if (r->from->err < 0)
        return errmsg_system(r->f, r->from->err, "archive");
    return errmsg_set(r->f, ERR_MALFORMED, "invalid tar archive: %s",
                      text == NULL ? "truncated" : text);
}

static bool rename_top(const char *top, char path[NORMAL_PATH_MAX])
{
    struct path rest = path_of("%s", strchrnul(path, '/'));

    return snprintf(path, NORMAL_PATH_MAX, "%s%s", top, rest.text) < NORMAL_PATH_MAX;
}

static int find_place(struct receiver *r, const char *name, struct place *out)
{
    char path[NORMAL_PATH_MAX];
    const char *slash, *base;

    if (!path_normalize(name, PATH_RESOLVE_PARENTS, path) ||
        (r->target->top != NULL && !rename_top(r->target->top, path)) ||
        strlen(r->target->dir) + strlen(path) >= NORMAL_PATH_MAX)
        return errmsg_set(r->f, ERR_MALFORMED,
                          "entry %.200s: must stay inside the directory and not be too long", name);
    slash = strrchr(path, '/');
    base = slash == NULL ? path : slash + 1;
    out->dir = path_of("%s/%.*s", r->target->dir, (int)(base - path), path);
    (void)snprintf(out->base, sizeof(out->base), "%.255s", base);
    return 0;
}

static int open_dir(const struct receiver *r, const char *path)
{
    return file_open_in_root(r->target->root_fd, path, O_RDONLY | O_DIRECTORY, 0);
}

/* --- Attributes */

static struct timespec mtime_of(struct archive_entry *entry)
{
    return (struct timespec){ .tv_sec = archive_entry_mtime(entry),
                              .tv_nsec = archive_entry_mtime_nsec(entry) };
}

/* Never through a link. fchmodat() does the same for AT_SYMLINK_NOFOLLOW, but only since glibc 2.32. */
static int set_mode(int dir, const char *base, mode_t mode)
{
    int fd = openat(dir, base, O_PATH | O_NOFOLLOW | O_CLOEXEC), rc = -ENOTSUP;
    struct stat st;

    if (fd < 0)
        return -errno;
    if (fstat(fd, &st) == 0 && !S_ISLNK(st.st_mode))
        rc = chmod(path_of("/proc/self/fd/%d", fd).text, mode) < 0 ? -errno : 0;
    close(fd);
    return rc;
}

/* Owner before mode and capabilities, which a change of the owner clears. */
static int set_attributes(struct receiver *r, int dir, const char *base)
{
    const struct timespec times[2] = { mtime_of(r->entry), mtime_of(r->entry) };
    uid_t uid = r->target->has_owner ? r->target->uid : (uid_t)archive_entry_uid(r->entry);
    gid_t gid = r->target->has_owner ? r->target->gid : (gid_t)archive_entry_gid(r->entry);
    struct path path = path_of("/proc/self/fd/%d/%s", dir, base);
    const char *name;
    const void *value;
    size_t len;

    if (fchownat(dir, base, uid, gid, AT_SYMLINK_NOFOLLOW) < 0)
        return -errno;
    if (archive_entry_filetype(r->entry) != AE_IFLNK) {
        int rc = set_mode(dir, base,
                          archive_entry_mode(r->entry) & (r->target->is_plain ? 01777 : 07777));

        if (rc < 0)
            return rc;
    }
    (void)archive_entry_xattr_reset(r->entry); /* counts them */
    while (archive_entry_xattr_next(r->entry, &name, &value, &len) == ARCHIVE_OK) {
        if (r->target->is_plain && strcmp(name, "security.capability") == 0)
            continue;
        if (tar_keeps_xattr(name) && lsetxattr(path.text, name, value, len, 0) < 0 &&
            errno != ENOTSUP)
            return -errno;
    }
    return utimensat(dir, base, times, AT_SYMLINK_NOFOLLOW) < 0 ? -errno : 0;
}

/* Last, because each entry changes the time of its directory. */
static void set_dir_times(const struct receiver *r)
{
    for (size_t at = 0; at < r->dir_times.len;) {
        struct timespec times[2];
        const char *path = (const char *)r->dir_times.ptr + at + sizeof(times[0]);
        int fd = open_dir(r, path);

        memcpy(&times[0], r->dir_times.ptr + at, sizeof(times[0]));
        times[1] = times[0];
        if (fd >= 0) { /* a later entry may have replaced it */
            (void)futimens(fd, times);
            close(fd);
        }
        at += sizeof(times[0]) + strlen(path) + 1;
    }
}

/* --- Flushing */

/* syncfs() reports no error if a failure has made the file system read-only, but fsync() does. Some file
 * systems have no fsync() for directories. */
static int flush(struct receiver *r)
{
    const int fd = r->unflushed;
    int rc = 0;

    if (fd >= 0 && (syncfs(fd) < 0 || (fsync(fd) < 0 && errno != EINVAL)))
        rc = errmsg_system(r->f, -errno, "cannot write the files to disk");
    fd_close(fd);
    r->unflushed = -1;
    return rc;
}

/* Call it before writing in `dir`: a descriptor learns only of errors that occur after it was opened. */
static int plan_flush(struct receiver *r, int dir)
{
    struct stat root, st;
    int rc;

    if (fstat(r->target->root_fd, &root) < 0 || fstat(dir, &st) < 0)
        return -errno;
    if (st.st_dev == root.st_dev || (r->unflushed >= 0 && st.st_dev == r->unflushed_device))
        return 0;
    rc = flush(r);
    if (rc < 0)
        return rc;
    r->unflushed = fcntl(dir, F_DUPFD_CLOEXEC, 0);
    r->unflushed_device = st.st_dev;
    return r->unflushed < 0 ? -errno : 0;
}

/* --- Kinds of entries */

static int write_contents(struct receiver *r, int fd)
{
    const void *block;
    la_int64_t offset, end = 0;
    size_t len;
    int got;

    while ((got = archive_read_data_block(r->tar, &block, &len, &offset)) == ARCHIVE_OK) {
        int rc =
            lseek(fd, offset, SEEK_SET) < 0 ? -errno : file_write_all(fd, slice_of(block, len));

        if (rc == 0)
            rc = channel_check(r->from); /* little compressed input can be much output */
        if (rc < 0)
            return rc;
        end = offset + (la_int64_t)len;
    }
    /* Go's reader does not need the last padding, so some clients do not send it. */
    r->has_ended = got != ARCHIVE_EOF && r->is_at_end && end == archive_entry_size(r->entry);
    if (got != ARCHIVE_EOF && !r->has_ended)
        return input_error(r);
    return ftruncate(fd, archive_entry_size(r->entry)) < 0 ? -errno : 0; /* a hole at its end */
}

static int make_file(struct receiver *r, int dir)
{
    int fd = openat(dir, r->temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int rc;

    if (fd < 0)
        return -errno;
    rc = write_contents(r, fd);
    return close(fd) < 0 && rc == 0 ? -errno : rc;
}

static int make_hard_link(struct receiver *r, int dir)
{
    struct place other;
    int rc = find_place(r, archive_entry_hardlink(r->entry), &other);
    int from = rc < 0 ? rc : open_dir(r, other.dir.text);

    if (from < 0)
        return from;
    rc = linkat(from, other.base, dir, r->temporary, 0) < 0 ? -errno : 0;
    close(from);
    return rc;
}

static int make_temporary(struct receiver *r, int dir)
{
    const char *link = archive_entry_symlink(r->entry);
    mode_t type = archive_entry_filetype(r->entry);
    int rc;

    if (archive_entry_hardlink(r->entry) != NULL)
        return make_hard_link(r, dir);
    if (type == AE_IFREG)
        rc = make_file(r, dir);
    else if (type == AE_IFLNK)
        rc = symlinkat(str_or_empty(link), dir, r->temporary) < 0 ? -errno : 0;
    else
        rc = mknodat(dir, r->temporary, type | 0600, archive_entry_rdev(r->entry)) < 0 ? -errno : 0;
    return rc < 0 ? rc : set_attributes(r, dir, r->temporary);
}

/* The kernel protects only the mount points of the caller's own namespace. Replacing another one would
 * unmount it in the container, or empty a volume. */
static int refuse_mount_point(void *arg, const struct walk_entry *e)
{
    struct receiver *r = arg;
    struct statx st;

    if (statx(e->fd, "", AT_EMPTY_PATH, 0, &st) < 0)
        return -errno;
    if ((st.stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0)
        return 0;
    return errmsg_set(
        r->f, ERR_INVALID,
        "cannot replace %.200s%.200s: it is a mount point; change the source of the mount instead",
        archive_entry_pathname(r->entry), e->path);
}

/* Removes a file where a directory is to be, and a directory where a file is to be. */
static int make_room(struct receiver *r, int dir, const char *base)
{
    bool is_dir = archive_entry_filetype(r->entry) == AE_IFDIR;
    struct stat st;
    int fd, rc;

    if (fstatat(dir, base, &st, AT_SYMLINK_NOFOLLOW) < 0 || (is_dir && S_ISDIR(st.st_mode)))
        return 0;
    if (S_ISDIR(st.st_mode) != is_dir && r->target->keep_kinds)
        return errmsg_set(r->f, ERR_INVALID, "cannot overwrite %sdirectory \"%s\" with %sdirectory",
                          is_dir ? "non-" : "", base, is_dir ? "" : "non-");
    fd = openat(dir, base, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    rc = walk_tree(fd, refuse_mount_point, r, r->f);
    close(fd);
    if (rc < 0 || S_ISDIR(st.st_mode) == is_dir)
        return rc;
    return tree_remove(path_of("/proc/self/fd/%d/%s", dir, base).text);
}

static int put_file(struct receiver *r, int dir, const struct place *p)
{
    int rc = make_temporary(r, dir);

    if (rc == 0)
        rc = make_room(r, dir, p->base);
    if (rc == 0 && renameat(dir, r->temporary, dir, p->base) < 0)
        rc = -errno;
    (void)unlinkat(dir, r->temporary, 0); /* it stays too if both were names of one file */
    return rc;
}

static int put_dir(struct receiver *r, int dir, const struct place *p)
{
    struct path path = path_of("%s%s", p->dir.text, p->base);
    struct timespec mtime = mtime_of(r->entry);
    int rc = make_room(r, dir, p->base);

    if (rc == 0 && mkdirat(dir, p->base, 0700) < 0 && errno != EEXIST)
        rc = -errno;
    if (rc == 0)
        rc = set_attributes(r, dir, p->base);
    if (rc == 0)
        rc = buf_append(&r->dir_times, &mtime, sizeof(mtime));
    return rc < 0 ? rc : buf_append(&r->dir_times, path.text, strlen(path.text) + 1);
}

static int put_entry(struct receiver *r, const char *name)
{
    mode_t type = archive_entry_filetype(r->entry);
    struct place p;
    int dir, rc = find_place(r, name, &p);

    if (rc < 0 || p.base[0] == '\0')
        return rc;
    if (r->target->is_plain && (type == AE_IFCHR || type == AE_IFBLK))
        return 0;
    dir = open_dir(r, p.dir.text);
    if (dir == -ENOENT) {
        rc = dir_make_in_root(r->target->root_fd, p.dir.text, 0755);
        dir = rc < 0 ? rc : open_dir(r, p.dir.text);
    }
    if (dir < 0)
        return dir;
    rc = r->target->flushes_mounts ? plan_flush(r, dir) : 0;
    if (rc == 0)
        rc = type == AE_IFDIR ? put_dir(r, dir, &p) : put_file(r, dir, &p);
    close(dir);
    return rc;
}

/* --- The archive */

void tar_support_formats(struct archive *tar)
{
    /* The system's libarchive may lack one of them; then opening such an archive fails. */
    (void)archive_read_support_filter_gzip(tar);
    (void)archive_read_support_filter_zstd(tar);
    (void)archive_read_support_filter_xz(tar);
    (void)archive_read_support_filter_bzip2(tar);
    (void)archive_read_support_format_tar(tar);
}

static int put_entries(struct receiver *r)
{
    int got;

    tar_support_formats(r->tar);
    (void)archive_read_support_format_empty(r->tar);
    if (archive_read_open(r->tar, r, NULL, on_input, NULL) != ARCHIVE_OK)
        return input_error(r);
    while (!r->has_ended && (got = archive_read_next_header(r->tar, &r->entry)) != ARCHIVE_EOF) {
        const char *name =
            got == ARCHIVE_OK || got == ARCHIVE_WARN ? archive_entry_pathname(r->entry) : NULL;
        int rc;

        if (name == NULL)
            return input_error(r);
        rc = put_entry(r, name);
        if (rc < 0)
            return r->f->text[0] != '\0' ? rc
                                         : errmsg_system(r->f, rc, "cannot write %.300s", name);
    }
    set_dir_times(r);
    return flush(r);
}

int tar_receive(const struct tar_target *target, struct channel *from, struct errmsg *f)
{
    struct receiver *r = calloc(1, sizeof(*r));
    int rc;

    if (r == NULL)
        return errmsg_system(f, -ENOMEM, "archive");
    f->text[0] = '\0';
    r->target = target;
    r->from = from;
    r->f = f;
    r->unflushed = -1;
    r->tar = archive_read_new();
    buf_init(&r->dir_times, COPY_NOTES_BYTES_MAX);
    (void)snprintf(r->temporary, sizeof(r->temporary), ".shoal-copy-%08x", randombytes_random());
    rc = r->tar == NULL ? errmsg_system(f, -ENOMEM, "archive") : put_entries(r);
    archive_read_free(r->tar);
    fd_close(r->unflushed);
    buf_deinit(&r->dir_times);
    free(r);
    return rc;
}
