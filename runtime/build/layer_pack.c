/* Each file is opened once with O_PATH, and then only used through that descriptor. */
#include "runtime/build/layer_pack.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/err.h"

#define OVERLAY_XATTR "trusted.overlay."

struct pack {
    struct archive *tar;
    struct archive_entry *entry;
    struct archive_entry_linkresolver *links;
    struct blob_writer writer;
    int fd; /* gets the tar instead of `writer`, or is -1 */
    int write_err;
    const atomic_bool *cancel;
    unsigned depth;
    char path[PATH_MAX]; /* of the present entry; after an error, of the one that failed */
    char xattr_names[XATTR_BYTES_MAX];
    char bytes[XATTR_BYTES_MAX];
};

static la_ssize_t on_write(UNUSED struct archive *tar, void *arg, const void *bytes, size_t len)
{
    struct pack *p = arg;

    if (p->write_err == 0)
        p->write_err = atomic_load(p->cancel) ? ERR_CLOSED
                       : p->fd >= 0           ? file_write_all(p->fd, slice_of(bytes, len))
                                              : blob_write(&p->writer, slice_of(bytes, len));
    return p->write_err < 0 ? -1 : (la_ssize_t)len;
}

/* Names that are not UTF-8 cause a warning and are stored as they are. */
static int check(const struct pack *p, la_ssize_t result)
{
    return p->write_err < 0 ? p->write_err : result < ARCHIVE_WARN ? -EIO : 0;
}

/* The first `dir_len` bytes of the path are its directory, with the slash. */
static int put_whiteout(struct pack *p, size_t dir_len, const char *name)
{
    (void)snprintf(p->bytes, sizeof(p->bytes), "%.*s.wh.%s", (int)dir_len, p->path, name);
    archive_entry_copy_pathname(archive_entry_clear(p->entry), p->bytes);
    archive_entry_set_mode(p->entry, S_IFREG | 0600);
    archive_entry_set_size(p->entry, 0);
    return check(p, archive_write_header(p->tar, p->entry));
}

/* Most files have none, which an open one tells much sooner. */
static int add_xattrs(struct pack *p, const char *file, int contents)
{
    ssize_t len = contents >= 0 && flistxattr(contents, NULL, 0) == 0
                      ? 0
                      : listxattr(file, p->xattr_names, sizeof(p->xattr_names));

    if (len < 0)
        return -errno;
    for (const char *name = p->xattr_names; name < p->xattr_names + len; name += strlen(name) + 1) {
        ssize_t size;

        if (strcmp(name, OVERLAY_XATTR "redirect") == 0 ||
            strcmp(name, OVERLAY_XATTR "metacopy") == 0)
            return ERR_UNSUPPORTED; /* the contents are in a lower layer */
        if (strncmp(name, OVERLAY_XATTR, strlen(OVERLAY_XATTR)) == 0 ||
            strcmp(name, "security.selinux") == 0)
            continue;
        size = getxattr(file, name, p->bytes, sizeof(p->bytes));
        if (size >= 0)
            archive_entry_xattr_add_entry(p->entry, name, p->bytes, (size_t)size);
    }
    return 0;
}

static int add_link_target(struct pack *p, int fd)
{
    ssize_t len = readlinkat(fd, "", p->bytes, sizeof(p->bytes) - 1);

    if (len < 0)
        return -errno;
    p->bytes[len] = '\0';
    archive_entry_copy_symlink(p->entry, p->bytes);
    return 0;
}

/* A file that changes its size meanwhile is cut or padded. */
static int put_contents(struct pack *p, int fd)
{
    la_int64_t left = archive_entry_size(p->entry);
    int rc = 0;
    ssize_t n;

    for (; rc == 0 && left > 0 && (n = read(fd, p->bytes, sizeof(p->bytes))) != 0; left -= n)
        rc = n < 0 ? -errno : check(p, archive_write_data(p->tar, p->bytes, (size_t)n));
    return rc;
}

static int put_name(void *arg, int dir_fd, const char *name);

static int put_children(struct pack *p, const char *dir)
{
    char opaque = 'n';
    int rc = ++p->depth > PACK_DEPTH_MAX ? -ENAMETOOLONG : 0;

    if (rc == 0 && getxattr(dir, OVERLAY_XATTR "opaque", &opaque, 1) == 1 && opaque == 'y')
        rc = put_whiteout(p, strlen(p->path), ".wh..opq");
    if (rc == 0)
        rc = dir_each(dir, put_name, p);
    p->depth--;
    return rc;
}

static int put_file(struct pack *p, int fd, const struct stat *st)
{
    struct archive_entry *unused;
    char file[40];
    int rc, contents = -1;

    (void)snprintf(file, sizeof(file), "/proc/self/fd/%d%s", fd, S_ISDIR(st->st_mode) ? "/." : "");
    if (S_ISREG(st->st_mode) && (contents = open(file, O_RDONLY | O_NOATIME | O_CLOEXEC)) < 0)
        return -errno;
    archive_entry_copy_stat(archive_entry_clear(p->entry), st);
    archive_entry_unset_atime(p->entry); /* so that packing it again gives the same bytes */
    archive_entry_unset_ctime(p->entry);
    archive_entry_copy_pathname(p->entry, p->path);
    rc = S_ISLNK(st->st_mode) ? add_link_target(p, fd) : add_xattrs(p, file, contents);
    if (rc == 0) {
        archive_entry_linkify(p->links, &p->entry, &unused);
        rc = check(p, archive_write_header(p->tar, p->entry));
    }
    if (rc == 0 && contents >= 0)
        rc = put_contents(p, contents);
    fd_close(contents);
    return rc == 0 && S_ISDIR(st->st_mode) ? put_children(p, file) : rc;
}

static int put_found(struct pack *p, int fd, const char *name)
{
    size_t dir_len = strlen(p->path), room = sizeof(p->path) - dir_len;
    struct stat st;
    int rc = 0;

    if (fstat(fd, &st) < 0)
        return -errno;
    if ((size_t)snprintf(p->path + dir_len, room, "%s%s", name, S_ISDIR(st.st_mode) ? "/" : "") >=
        room)
        return -ENAMETOOLONG;
    if (S_ISCHR(st.st_mode) && st.st_rdev == 0)
        rc = put_whiteout(p, dir_len, name);
    else if (!S_ISSOCK(st.st_mode)) /* tar has no sockets */
        rc = put_file(p, fd, &st);
    if (rc == 0)
        p->path[dir_len] = '\0';
    return rc;
}

static int put_name(void *arg, int dir_fd, const char *name)
{
    int rc, fd = openat(dir_fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);

    if (fd < 0)
        return errno == ENOENT ? 0 : -errno;
    rc = put_found(arg, fd, name);
    close(fd);
    return rc;
}

static int write_tar(struct pack *p, const char *upper)
{
    int rc = -ENOMEM;

    p->tar = archive_write_new();
    p->entry = archive_entry_new();
    p->links = archive_entry_linkresolver_new();
    if (p->tar != NULL && p->entry != NULL && p->links != NULL &&
        archive_write_set_format_pax_restricted(p->tar) == ARCHIVE_OK &&
        archive_write_set_bytes_per_block(p->tar, 256 * KIB) == ARCHIVE_OK &&
        archive_write_set_bytes_in_last_block(p->tar, 512) == ARCHIVE_OK &&
        archive_write_open(p->tar, p, NULL, on_write, NULL) == ARCHIVE_OK) {
        archive_entry_linkresolver_set_strategy(p->links, archive_format(p->tar));
        rc = dir_each(upper, put_name, p);
    }
    if (rc == 0)
        rc = check(p, archive_write_close(p->tar));
    (void)archive_write_free(p->tar);
    archive_entry_linkresolver_free(p->links);
    archive_entry_free(p->entry);
    return rc;
}

int layer_pack(struct blob_store *store, const char *upper, const atomic_bool *cancel,
               struct digest *out, struct errmsg *f)
{
    struct pack *p = calloc(1, sizeof(*p));
    int rc;

    if (p == NULL)
        return errmsg_system(f, -ENOMEM, "layer");
    p->cancel = cancel;
    p->fd = -1;
    rc = blob_write_begin(store, &p->writer);
    if (rc == 0)
        rc = write_tar(p, upper);
    if (rc == 0)
        rc = blob_write_commit(store, &p->writer, NULL, out);
    if (rc == ERR_UNSUPPORTED)
        errmsg_set(f, rc,
                   "/%.300s: overlayfs has stored only a reference to this file; load the kernel "
                   "module overlay with redirect_dir=off metacopy=off",
                   p->path);
    else if (rc < 0)
        errmsg_system(f, rc, "/%.300s", p->path);
    blob_write_abort(store, &p->writer);
    free(p);
    return rc;
}

int layer_pack_to(int fd, const char *dir, const atomic_bool *cancel, struct errmsg *f)
{
    struct pack *p = calloc(1, sizeof(*p));
    int rc;

    if (p == NULL)
        return errmsg_system(f, -ENOMEM, "archive");
    p->cancel = cancel;
    p->fd = fd;
    rc = write_tar(p, dir);
    if (rc < 0)
        errmsg_system(f, rc, "cannot write /%.300s to the archive", p->path);
    free(p);
    return rc;
}
