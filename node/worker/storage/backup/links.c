/* Saves and restores what restic 0.14 loses of symbolic links. */
#include "node/worker/storage/backup/links.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/utf8.h"
#include "runtime/host/tree.h"

#define KEPT_XATTRS   "trusted."
#define XATTR_LEN_MAX 4096
#define XATTRS_MAX    64
#define LINKS_LEN_MAX (LABELS_LEN_MAX / 2)
#define FIELD_LEN     8 /* of a tag and a length, at most */

FIELDS_DEFINE(saved_link, SAVED_LINK_FIELDS);
FIELDS_DEFINE(saved_labels, SAVED_LABELS_FIELDS);

static struct path path_at(int dir_fd, const char *name)
{
    return path_of("/proc/self/fd/%d/%s", dir_fd, name);
}

static bool is_kept(const char *xattr)
{
    return strncmp(xattr, KEPT_XATTRS, strlen(KEPT_XATTRS)) == 0;
}

static int read_labels(const char *dir, struct saved_labels *out)
{
    struct buf bytes;
    int rc;

    buf_init(&bytes, LABELS_LEN_MAX);
    rc = file_read(AT_FDCWD, path_of("%s/labels", dir).text, &bytes);
    if (rc == 0)
        rc = fields_decode(&saved_labels_type, buf_slice(&bytes), out, NULL);
    buf_deinit(&bytes);
    return rc;
}

/* --- Saving. What cannot be read is left to restic, which reports it. */

struct walk {
    struct saved_link_list *found;
    const atomic_bool *is_cancelled;
    size_t len; /* of all such links, encoded; also of those that `found` lacks */
    char path[PATH_MAX];
};

static int read_xattrs(const char *link, struct bytes_list *out)
{
    char names[XATTR_LEN_MAX], both[2 * XATTR_LEN_MAX];
    const ssize_t all = llistxattr(link, names, sizeof(names));

    for (ssize_t at = 0; at < all && out->count < XATTRS_MAX;
         at += (ssize_t)strlen(names + at) + 1) {
        const size_t name_len = strlen(names + at) + 1;
        const ssize_t len =
            is_kept(names + at) ? lgetxattr(link, names + at, both + name_len, XATTR_LEN_MAX) : -1;
        struct bytes *added;

        if (len < 0)
            continue;
        memcpy(both, names + at, name_len);
        if ((added = LIST_ADD(out)) == NULL ||
            bytes_set(added, slice_of(both, name_len + (size_t)len)) < 0)
            return -ENOMEM;
    }
    return 0;
}

static int note_link(struct walk *w, int dir_fd, const char *name)
{
    char target[PATH_MAX];
    const ssize_t len = readlinkat(dir_fd, name, target, sizeof(target) - 1);
    struct saved_link link = { 0 }, *added;
    int rc = len <= 0 ? 0 : read_xattrs(path_at(dir_fd, name).text, &link.xattrs);

    if (rc < 0 || len <= 0 ||
        (link.xattrs.count == 0 && utf8_is_valid(slice_of(target, (size_t)len))))
        goto out;
    w->len += 4 * (size_t)FIELD_LEN + strlen(w->path) + (size_t)len;
    for (size_t i = 0; i < link.xattrs.count; i++)
        w->len += FIELD_LEN + link.xattrs.items[i].len;
    if (w->len > LINKS_LEN_MAX)
        goto out;
    if (bytes_set(&link.path, slice_of_str(w->path)) < 0 ||
        bytes_set(&link.target, slice_of(target, (size_t)len)) < 0 ||
        (added = LIST_ADD(w->found)) == NULL) {
        rc = -ENOMEM;
        goto out;
    }
    *added = link;
    return 0;
out:
    fields_deinit(&saved_link_type, &link);
    return rc;
}

static bool has_type(DIR *dir, const struct dirent *e, mode_t type)
{
    struct stat st;

    if (e->d_type != DT_UNKNOWN)
        return (mode_t)DTTOIF(e->d_type) == type;
    return fstatat(dirfd(dir), e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
           (st.st_mode & S_IFMT) == type;
}

static int walk_dir(struct walk *w, int parent_fd, const char *name)
{
    const size_t len = strlen(w->path);
    DIR *dir = tree_open_dir(parent_fd, name);
    const struct dirent *e;
    int rc = 0;

    if (dir == NULL)
        return 0;
    while (rc == 0 && !*w->is_cancelled && (e = readdir(dir)) != NULL) {
        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0 ||
            len + 1 + strlen(e->d_name) >= sizeof(w->path))
            continue;
        w->path[len] = '/';
        memcpy(w->path + len + 1, e->d_name, strlen(e->d_name) + 1);
        if (has_type(dir, e, S_IFDIR))
            rc = walk_dir(w, dirfd(dir), e->d_name);
        else if (has_type(dir, e, S_IFLNK))
            rc = note_link(w, dirfd(dir), e->d_name);
    }
    closedir(dir);
    return rc;
}

int links_save(const char *dir, const atomic_bool *is_cancelled)
{
    struct saved_labels all = { 0 };
    struct walk w = { .found = &all.links, .is_cancelled = is_cancelled };
    struct buf bytes;
    int rc = read_labels(dir, &all);

    buf_init(&bytes, LABELS_LEN_MAX);
    if (rc == 0)
        rc = walk_dir(&w, AT_FDCWD, path_of("%s/data", dir).text);
    /* Labels that leave no room for the links stay as they are. */
    if (rc == 0 && all.links.count > 0)
        rc = fields_encode(&saved_labels_type, &all, &bytes, NULL) < 0
                 ? LINKS_LEFT_OUT
                 : file_write(path_of("%s/labels", dir).text, buf_slice(&bytes), 0600);
    buf_deinit(&bytes);
    fields_deinit(&saved_labels_type, &all);
    return rc == 0 && w.len > LINKS_LEN_MAX ? LINKS_LEFT_OUT : rc;
}

/* --- Restoring */

static struct path text_of(const struct bytes *b)
{
    return path_of("%.*s", (int)b->len, (const char *)b->ptr);
}

/* Keeps the link's owner and times, and the times of its directory. */
static int set_target(int dir_fd, const char *name, const struct stat *link, const char *target)
{
    struct stat dir;

    return fstat(dir_fd, &dir) < 0 || unlinkat(dir_fd, name, 0) < 0 ||
                   symlinkat(target, dir_fd, name) < 0 ||
                   fchownat(dir_fd, name, link->st_uid, link->st_gid, AT_SYMLINK_NOFOLLOW) < 0 ||
                   utimensat(dir_fd, name, (struct timespec[]){ link->st_atim, link->st_mtim },
                             AT_SYMLINK_NOFOLLOW) < 0 ||
                   futimens(dir_fd, (struct timespec[]){ dir.st_atim, dir.st_mtim }) < 0
               ? err_errno()
               : 0;
}

static int mend_at(int dir_fd, const char *name, const struct saved_link *saved)
{
    const struct path target = text_of(&saved->target);
    char present[PATH_MAX];
    const ssize_t len = readlinkat(dir_fd, name, present, sizeof(present));
    struct stat st;
    int rc = 0;

    if (len < 0 || fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return 0; /* a damaged backup may lack it */
    if (!slice_equal(slice_of(present, (size_t)len), slice_of_str(target.text)))
        rc = set_target(dir_fd, name, &st, target.text);
    /* As restic does, it goes on if the file system has no such xattrs. */
    for (size_t i = 0; rc == 0 && i < saved->xattrs.count; i++) {
        const struct bytes *both = &saved->xattrs.items[i];
        const uint8_t *end = both->len == 0 ? NULL : memchr(both->ptr, 0, both->len);

        if (end != NULL && is_kept((const char *)both->ptr) &&
            lsetxattr(path_at(dir_fd, name).text, (const char *)both->ptr, end + 1,
                      both->len - (size_t)(end + 1 - both->ptr), 0) < 0 &&
            errno != ENOTSUP && errno != EPERM)
            rc = err_errno();
    }
    return rc;
}

static int mend(int data_fd, const struct saved_link *saved)
{
    struct path path = text_of(&saved->path);
    char *slash = strrchr(path.text, '/');
    int dir_fd, rc;

    if (slash == NULL)
        return 0;
    *slash = '\0';
    dir_fd = file_open_in_root(data_fd, str_or(path.text, "/"), O_RDONLY | O_DIRECTORY, 0);
    rc = dir_fd < 0 ? 0 : mend_at(dir_fd, slash + 1, saved);
    fd_close(dir_fd);
    return rc;
}

int links_restore(const char *dir)
{
    struct saved_labels all = { 0 };
    int rc = read_labels(dir, &all), data_fd;

    if (rc < 0)
        return rc == -ENOMEM ? rc : 0; /* damaged labels are reported where they are needed */
    data_fd = open(path_of("%s/data", dir).text, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    rc = data_fd < 0 ? err_errno() : 0;
    for (size_t i = 0; rc == 0 && i < all.links.count; i++)
        rc = mend(data_fd, &all.links.items[i]);
    fd_close(data_fd);
    fields_deinit(&saved_labels_type, &all);
    return rc;
}
