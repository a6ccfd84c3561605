/* node/daemon/api/buildkit/files_receive.c - Makes a directory equal to the one that a client lists.
 *
 * An entry is one name in a directory that is open, and follows the name before it. So no path passes a
 * link, none comes twice, and an old name that the list skips is gone at the client. A file gets its time
 * after its last byte, so the next transfer replaces one that was cut off. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/collections/array.h"
#include "base/err.h"
#include "base/sys/file.h"
#include "node/daemon/api/buildkit/files.h"
#include "runtime/host/tree.h"

struct level {
    int fd;
    size_t path_len; /* with its slash */
    int64_t modified;
    struct files_names old;
    int passed_count; /* of `old` */
    char last[NAME_MAX + 1];
};

struct wanted {
    uint32_t number;
    uint32_t at, len; /* of its entry in `list`; len 0: it has come */
};

struct receiver {
    struct files files;
    struct files_reuse reuse; /* its count falls */
    bool is_listed;
    uint32_t entry_count;
    struct level levels[FILES_DEPTH_MAX];
    size_t depth;
    char path[PATH_MAX + 1]; /* of the deepest level */

    struct buf list;
    struct wanted *wanted;
    size_t wanted_count, wanted_cap, received_count;
    Bk__Entry *open_entry; /* the file that was written last, or NULL */
    uint32_t open_number;
    int open_fd;
};

static int checked(int result)
{
    return result < 0 ? err_errno() : 0;
}

/* Of `fd` itself if `name` is NULL. */
static int set_time(int fd, const char *name, int64_t ns)
{
    int64_t borrow = ns % (int64_t)NS_PER_S < 0;
    const struct timespec times[2] = { { .tv_nsec = UTIME_OMIT },
                                       { ns / (int64_t)NS_PER_S - borrow,
                                         ns % (int64_t)NS_PER_S + borrow * (int64_t)NS_PER_S } };

    return checked(name == NULL ? futimens(fd, times)
                                : utimensat(fd, name, times, AT_SYMLINK_NOFOLLOW));
}

static int remove_name(int dir_fd, const char *name)
{
    if (unlinkat(dir_fd, name, 0) == 0 || errno == ENOENT)
        return 0;
    return tree_remove(path_of("/proc/self/fd/%d/%s", dir_fd, name).text);
}

/* --- Directories */

static int enter(struct receiver *r, int dir_fd, const char *name, size_t path_len,
                 int64_t modified)
{
    struct level *l;

    if (r->depth == FILES_DEPTH_MAX)
        return errmsg_set(&r->files.why, ERR_TOO_LARGE,
                          "%.200s: is %d directories deep; exclude it in .dockerignore", r->path,
                          FILES_DEPTH_MAX);
    l = &r->levels[r->depth++];
    *l = (struct level){ .path_len = path_len, .modified = modified };
    l->fd = openat(dir_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    return l->fd < 0 ? err_errno() : files_names_read(l->fd, &l->old);
}

/* Removes the old names before `name`; NULL: all that are left. */
static int pass_to(struct level *l, const char *name)
{
    int rc = 0;

    for (; rc == 0 && l->passed_count < l->old.count; l->passed_count++) {
        const char *old = l->old.items[l->passed_count]->d_name;
        int order = name == NULL ? -1 : strcmp(old, name);

        if (order > 0)
            break;
        if (order < 0)
            rc = remove_name(l->fd, old);
    }
    return rc;
}

static void close_level(struct receiver *r)
{
    struct level *l = &r->levels[--r->depth];

    fd_close(l->fd);
    files_names_free(&l->old);
}

static int leave_to(struct receiver *r, size_t path_len)
{
    int rc = 0;

    while (rc == 0 && r->levels[r->depth - 1].path_len > path_len) {
        struct level *l = &r->levels[r->depth - 1];

        rc = pass_to(l, NULL);
        if (rc == 0)
            rc = set_time(l->fd, NULL, l->modified);
        close_level(r);
    }
    return rc;
}

/* --- Entries */

struct place {
    int dir_fd;
    const char *name;
    struct stat old; /* st_mode 0: there is nothing */
};

static int vacate(const struct place *p)
{
    return p->old.st_mode == 0 ? 0 : remove_name(p->dir_fd, p->name);
}

/* Others describe the client's machine, or would steer overlayfs. */
static bool is_kept(const Bk__Xattr *x)
{
    return strcmp(x->name, "security.capability") == 0 ||
           (strncmp(x->name, "user.", 5) == 0 && strncmp(x->name, "user.overlay.", 13) != 0);
}

static bool looks_same(const struct stat *old, const Bk__Entry *e)
{
    for (size_t i = 0; i < e->n_xattrs; i++)
        if (is_kept(e->xattrs[i]))
            return false; /* they change without the time */
    return old->st_mode == files_mode_from_wire(e->mode) && old->st_size == e->size &&
           files_time(old) == e->modified;
}

static bool may_stay(struct receiver *r, const struct stat *old, const Bk__Entry *e)
{
    if (!r->reuse.is_allowed || !looks_same(old, e))
        return false;
    if (e->size == 0)
        return true;
    if (e->modified % (int64_t)NS_PER_S == 0)
        return false;
    if (e->size >= (int64_t)FILES_SMALL_BYTES || r->reuse.small_resent == 0)
        return true;
    r->reuse.small_resent--;
    return false;
}

static int finish_file(int fd, const Bk__Entry *e)
{
    for (size_t i = 0; i < e->n_xattrs; i++) {
        const Bk__Xattr *x = e->xattrs[i];

        if (is_kept(x) && fsetxattr(fd, x->name, x->value.data, x->value.len, 0) < 0 &&
            errno != ENOTSUP)
            return err_errno();
    }
    return fchmod(fd, files_mode_from_wire(e->mode) & 07777) < 0 ? err_errno()
                                                                 : set_time(fd, NULL, e->modified);
}

static int want(struct receiver *r, const Bk__Entry *e)
{
    size_t at = r->list.len;
    int rc = ARRAY_RESERVE(r->wanted, r->wanted_cap, r->wanted_count + 1);

    if (rc < 0)
        return rc;
    message_pack(&r->list, e);
    r->wanted[r->wanted_count++] =
        (struct wanted){ r->entry_count, (uint32_t)at, (uint32_t)(r->list.len - at) };
    files_put(&r->files, PACKET_WANT, r->entry_count, slice_of("", 0));
    return buf_error(&r->list);
}

static int make_file(struct receiver *r, const struct place *p, const Bk__Entry *e)
{
    int fd, rc;

    if (may_stay(r, &p->old, e))
        return 0;
    rc = vacate(p);
    if (rc < 0)
        return rc;
    fd = openat(p->dir_fd, p->name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_errno();
    rc = e->size == 0 ? finish_file(fd, e) : want(r, e);
    fd_close(fd);
    return rc;
}

static int make_hard_link(const struct receiver *r, const struct place *p, const Bk__Entry *e)
{
    int fd = file_open_in_root(r->files.root_fd, e->link, O_PATH | O_NOFOLLOW, 0), rc = 0;
    struct stat st;

    if (fd < 0)
        return fd;
    if (fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
        rc = ERR_MALFORMED;
    else if (st.st_ino != p->old.st_ino && (rc = vacate(p)) == 0)
        rc = checked(linkat(AT_FDCWD, path_of("/proc/self/fd/%d", fd).text, p->dir_fd, p->name,
                            AT_SYMLINK_FOLLOW));
    fd_close(fd);
    return rc;
}

static int make_link(const struct place *p, const Bk__Entry *e)
{
    char old[PATH_MAX];
    ssize_t len = readlinkat(p->dir_fd, p->name, old, sizeof(old));
    int rc;

    if (len > 0 && slice_equal(slice_of(old, (size_t)len), slice_of_str(e->link)))
        return 0;
    rc = vacate(p);
    if (rc == 0)
        rc = checked(symlinkat(e->link, p->dir_fd, p->name));
    return rc < 0 ? rc : set_time(p->dir_fd, p->name, e->modified);
}

static int make_pipe(const struct place *p, mode_t mode)
{
    int rc = vacate(p);

    if (rc == 0)
        rc = checked(mkfifoat(p->dir_fd, p->name, 0600));
    return rc < 0 ? rc : checked(fchmodat(p->dir_fd, p->name, mode & 07777, 0));
}

static int make_directory(struct receiver *r, const struct place *p, const Bk__Entry *e)
{
    mode_t mode = files_mode_from_wire(e->mode);
    int rc = 0, len = snprintf(r->path, sizeof(r->path), "%s/", e->path);

    if (!S_ISDIR(p->old.st_mode) && (rc = vacate(p)) == 0)
        rc = checked(mkdirat(p->dir_fd, p->name, 0700));
    if (rc == 0 && p->old.st_mode != mode)
        rc = checked(fchmodat(p->dir_fd, p->name, mode & 07777, 0));
    return rc < 0 ? rc : enter(r, p->dir_fd, p->name, (size_t)len, e->modified);
}

static int find_place(struct receiver *r, const char *path, struct place *out)
{
    const char *slash = strrchr(path, '/'), *name = slash != NULL ? slash + 1 : path;
    size_t parent_len = (size_t)(name - path);
    int rc = leave_to(r, parent_len);
    struct level *l = &r->levels[r->depth - 1];

    if (rc < 0)
        return rc;
    if (strlen(path) >= PATH_MAX || strlen(name) > NAME_MAX)
        return -ENAMETOOLONG;
    if (l->path_len != parent_len || memcmp(path, r->path, parent_len) != 0 ||
        strcmp(name, l->last) <= 0 || strcmp(name, ".") == 0 || strcmp(name, "..") == 0)
        return ERR_MALFORMED;
    memcpy(l->last, name, strlen(name) + 1);
    *out = (struct place){ .dir_fd = l->fd, .name = name };
    if (fstatat(l->fd, name, &out->old, AT_SYMLINK_NOFOLLOW) < 0 && errno != ENOENT)
        return err_errno();
    return pass_to(l, name);
}

static int make_entry(struct receiver *r, const Bk__Entry *e)
{
    mode_t mode = files_mode_from_wire(e->mode);
    struct place p;
    int rc = find_place(r, e->path, &p);

    if (rc < 0)
        return rc;
    if (S_ISREG(mode))
        return e->link[0] == '\0' ? make_file(r, &p, e) : make_hard_link(r, &p, e);
    if (S_ISDIR(mode))
        return make_directory(r, &p, e);
    if (S_ISLNK(mode))
        return make_link(&p, e);
    if (S_ISFIFO(mode))
        return make_pipe(&p, mode);
    return errmsg_set(&r->files.why, ERR_UNSUPPORTED,
                      "%.400s: devices are not supported; exclude the device in .dockerignore",
                      e->path);
}

static int blame(struct receiver *r, int rc, const Bk__Entry *e)
{
    return rc < 0 && r->files.why.text[0] == '\0'
               ? errmsg_system(&r->files.why, rc, "%.400s", e->path)
               : rc;
}

static int take_entry(struct receiver *r, const Bk__Entry *e)
{
    int rc = r->depth == 0 ? enter(r, r->files.root_fd, ".", 0, 0) : 0;

    if (rc < 0)
        return rc;
    if (e == NULL) {
        r->is_listed = true;
        rc = leave_to(r, 0);
        return rc < 0 ? rc : pass_to(&r->levels[0], NULL);
    }
    if (r->entry_count == FILES_COUNT_MAX)
        return errmsg_set(&r->files.why, ERR_TOO_LARGE,
                          "has more than %d files; exclude some in .dockerignore", FILES_COUNT_MAX);
    rc = make_entry(r, e);
    r->entry_count++;
    return blame(r, rc, e);
}

/* --- Data */

static int by_number(const void *key, const void *item)
{
    uint32_t a = *(const uint32_t *)key, b = ((const struct wanted *)item)->number;

    return (a > b) - (a < b);
}

static int open_file(struct receiver *r, const struct wanted *w)
{
    if (r->open_entry != NULL && r->open_number == w->number)
        return 0;
    message_free(r->open_entry);
    r->open_entry = MESSAGE_UNPACK(entry, slice_of(r->list.ptr + w->at, w->len));
    if (r->open_entry == NULL)
        return -ENOMEM;
    fd_close(r->open_fd);
    r->open_number = w->number;
    r->open_fd = file_open_in_root(r->files.root_fd, r->open_entry->path,
                                   O_WRONLY | O_APPEND | O_NOFOLLOW, 0);
    return MIN(r->open_fd, 0);
}

static int take_data(struct receiver *r, uint32_t number, struct slice data)
{
    struct wanted *w = bsearch(&number, r->wanted, r->wanted_count, sizeof(*w), by_number);
    int rc = w == NULL || w->len == 0 ? ERR_MALFORMED : open_file(r, w);

    if (rc < 0)
        return rc;
    r->files.data_len += data.len;
    if (data.len > 0)
        return blame(r, file_write_all(r->open_fd, data), r->open_entry);
    if (lseek(r->open_fd, 0, SEEK_END) == 0) /* clients have no other way to say so */
        return errmsg_set(&r->files.why, -EACCES,
                          "%.400s: the client cannot read it; change its permissions, or exclude "
                          "it in .dockerignore",
                          r->open_entry->path);
    w->len = 0;
    r->received_count++;
    return blame(r, finish_file(r->open_fd, r->open_entry), r->open_entry);
}

static int take(struct files *f, const Bk__Packet *p)
{
    struct receiver *r = (struct receiver *)f;

    if (p->kind == PACKET_ENTRY && !r->is_listed)
        return take_entry(r, p->entry);
    if (p->kind == PACKET_DATA && r->wanted_count > 0)
        return take_data(r, p->number, message_slice(p->data));
    return ERR_MALFORMED;
}

static int produce(struct files *f)
{
    const struct receiver *r = (struct receiver *)f;

    f->is_complete = r->is_listed && r->received_count == r->wanted_count;
    if (f->is_complete)
        files_put(f, PACKET_END, 0, slice_of("", 0));
    return 0;
}

static void deinit(struct files *f)
{
    struct receiver *r = (struct receiver *)f;

    while (r->depth > 0)
        close_level(r);
    fd_close(r->open_fd);
    message_free(r->open_entry);
    buf_deinit(&r->list);
    free(r->wanted);
}

struct files *files_receiver(int root_fd, struct files_reuse reuse)
{
    struct receiver *r = calloc(1, sizeof(*r));

    if (r == NULL)
        return NULL;
    r->files =
        (struct files){ .take = take, .produce = produce, .deinit = deinit, .root_fd = root_fd };
    buf_init(&r->files.out, FILES_LIST_MAX);
    buf_init(&r->list, FILES_LIST_MAX);
    r->reuse = reuse;
    r->open_fd = -1;
    return &r->files;
}
