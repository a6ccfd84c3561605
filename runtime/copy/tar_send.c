/* An entry has the size that its file had when it was opened. What is appended meanwhile is left out.
 * A file that shrinks fails the transfer, because libarchive would fill its entry with zeros. */
#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <stdlib.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <archive.h>
#include <archive_entry.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "runtime/copy/tar.h"
#include "runtime/copy/walk.h"
#include "runtime/limits.h"

struct sender {
    struct channel *to;
    const char *top;
    struct errmsg *f;
    struct archive *tar;
    struct archive_entry *entry;
    struct archive_entry_linkresolver *links;
    char xattr_names[XATTR_LIST_MAX];
    char block[XATTR_BYTES_MAX];
};

static la_ssize_t on_output(UNUSED struct archive *tar, void *arg, const void *bytes, size_t len)
{
    return channel_send(arg, slice_of(bytes, len));
}

/* Of a call of libarchive's that failed. */
static int output_error(const struct sender *s)
{
    return s->to->err < 0 ? s->to->err : -EIO;
}

static void add_xattrs(struct sender *s, const char *path)
{
    ssize_t len = listxattr(path, s->xattr_names, sizeof(s->xattr_names));

    for (ssize_t i = 0; i < len; i += (ssize_t)strlen(s->xattr_names + i) + 1) {
        const char *name = s->xattr_names + i;
        ssize_t n = tar_keeps_xattr(name) ? getxattr(path, name, s->block, sizeof(s->block)) : -1;

        if (n >= 0)
            archive_entry_xattr_add_entry(s->entry, name, s->block, (size_t)n);
    }
}

static int send_header(struct sender *s, const struct walk_entry *e, const char *self)
{
    struct path name =
        s->top == NULL ? path_of("%s", e->path + 1) : path_of("%.255s%s", s->top, e->path);
    struct archive_entry *unused = NULL;

    archive_entry_clear(s->entry);
    archive_entry_copy_stat(s->entry, &e->st);
    archive_entry_unset_atime(s->entry);
    archive_entry_unset_ctime(s->entry);
    archive_entry_copy_pathname(s->entry, name.text[0] == '\0' ? "/" : name.text);
    if (S_ISLNK(e->st.st_mode)) {
        ssize_t len = readlinkat(e->fd, "", s->block, sizeof(s->block) - 1);

        if (len < 0)
            return -errno;
        s->block[len] = '\0';
        archive_entry_copy_symlink(s->entry, s->block);
    } else {
        add_xattrs(s, self);
    }
    archive_entry_linkify(s->links, &s->entry, &unused); /* a second name has no size */
    return archive_write_header(s->tar, s->entry) < ARCHIVE_WARN ? output_error(s) : 0;
}

static int send_contents(struct sender *s, const char *self)
{
    uint64_t left = (uint64_t)archive_entry_size(s->entry);
    int fd = open(self, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    int rc = 0;

    if (fd < 0)
        return -errno;
    while (rc == 0 && left > 0) {
        ssize_t n = read(fd, s->block, MIN(left, sizeof(s->block)));

        if (n <= 0) {
            rc = n < 0 ? -errno
                       : errmsg_set(s->f, ERR_CONFLICT,
                                    "%.300s became shorter while it was read; repeat the copy",
                                    archive_entry_pathname(s->entry));
            break;
        }
        rc = archive_write_data(s->tar, s->block, (size_t)n) < 0 ? output_error(s) : 0;
        left -= (uint64_t)n;
    }
    close(fd);
    return rc;
}

static int send_entry(void *arg, const struct walk_entry *e)
{
    struct sender *s = arg;
    struct path self = path_of("/proc/self/fd/%d", e->fd);
    bool is_file = S_ISREG(e->st.st_mode);
    int rc;

    if (S_ISSOCK(e->st.st_mode) || (s->top == NULL && e->path[0] == '\0') ||
        (is_file && walk_is_kernel_file(e->fd)))
        return 0;
    rc = send_header(s, e, self.text);
    return rc == 0 && is_file ? send_contents(s, self.text) : rc;
}

static bool open_sender(struct sender *s)
{
    s->tar = archive_write_new();
    s->entry = archive_entry_new();
    s->links = archive_entry_linkresolver_new();
    if (s->tar == NULL || s->entry == NULL || s->links == NULL)
        return false;
    archive_entry_linkresolver_set_strategy(s->links, ARCHIVE_FORMAT_TAR_PAX_RESTRICTED);
    return archive_write_set_format_pax_restricted(s->tar) == ARCHIVE_OK &&
           archive_write_set_options(s->tar, "xattrheader=SCHILY") == ARCHIVE_OK &&
           archive_write_set_bytes_per_block(s->tar, sizeof(s->block)) == ARCHIVE_OK &&
           archive_write_set_bytes_in_last_block(s->tar, 1) == ARCHIVE_OK &&
           archive_write_open(s->tar, s->to, NULL, on_output, NULL) == ARCHIVE_OK;
}

int tar_send(int fd, const char *top, struct channel *to, struct errmsg *f)
{
    struct sender *s = calloc(1, sizeof(*s));
    int rc;

    if (s == NULL)
        return errmsg_system(f, -ENOMEM, "archive");
    s->to = to;
    s->top = top;
    s->f = f;
    rc = open_sender(s) ? walk_tree(fd, send_entry, s, f) : errmsg_system(f, -ENOMEM, "archive");
    if (rc < 0)
        to->err = rc; /* the end of the archive is not sent */
    if (s->tar != NULL)
        (void)archive_write_close(s->tar); /* the channel has its error */
    archive_write_free(s->tar);
    archive_entry_free(s->entry);
    archive_entry_linkresolver_free(s->links);
    free(s);
    return rc == 0 && to->err < 0 ? errmsg_system(f, to->err, "archive") : rc;
}
