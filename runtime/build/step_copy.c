/* Carries out COPY, ADD and WORKDIR, through an overlay of the stage. The kernel resolves each directory
 * inside that root; everything else is done with one name in its descriptor, and follows no link. */
#include <archive.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/sendfile.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "runtime/build/builder_impl.h"
#include "runtime/build/selection.h"
#include "runtime/copy/tar.h"
#include "runtime/dockerfile/mode.h"

#define PIECE_BYTES (16 * MIB) /* bytes copied between two checks for cancellation */

struct copying {
    struct step_run *s;
    int root_fd;
    uid_t uid;
    gid_t gid;

    /* Of the present source */
    const struct step_input *input;
    bool keeps_owners;
    struct path top; /* where it goes, without links */
    struct omap links;
};

static int open_dir(const struct copying *c, const char *path)
{
    return file_open_in_root(c->root_fd, str_or(path, "/"), O_RDONLY | O_DIRECTORY, 0);
}

/* `path` has no links. Returns a descriptor. An octal --chmod is also for the directories that are made. */
static int make_dirs(const struct copying *c, const char *path, size_t len, const char *chmod)
{
    struct path parts = path_of("%.*s", (int)len, path);
    int dir = open_dir(c, "/");
    uint64_t mode;
    char *rest;

    if (!parse_octal(str_or_empty(chmod), 07777, &mode))
        mode = 0755;
    for (const char *name = strtok_r(parts.text, "/", &rest); dir >= 0 && name != NULL;
         name = strtok_r(NULL, "/", &rest)) {
        bool is_there = mkdirat(dir, name, 0700) < 0
                            ? errno == EEXIST
                            : fchownat(dir, name, c->uid, c->gid, 0) == 0 &&
                                  fchmodat(dir, name, mode & 0777, 0) == 0;
        int next =
            is_there ? openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC) : -1;

        next = next < 0 ? -errno : next;
        close(dir);
        dir = next;
    }
    return dir < 0 ? errmsg_system(c->s->f, dir, "cannot create the directory %.*s",
                                   (int)MIN(len, 300u), path)
                   : dir;
}

/* --- One file */

static int set_xattr(void *fd, const char *name, struct slice value)
{
    return fsetxattr(*(int *)fd, name, value.ptr, value.len, 0) < 0 && errno != ENOTSUP ? -errno
                                                                                        : 0;
}

/* `name` is of the same kind as the file, so no link is followed. The owner comes first, as a change of it
 * clears set-id bits and capabilities. Changes are dear on an overlay, and most files need none. */
static int set_attributes(const struct copying *c, const struct stat *st, int dir, const char *name)
{
    uid_t uid = c->keeps_owners ? st->st_uid : c->uid;
    gid_t gid = c->keeps_owners ? st->st_gid : c->gid;
    uint32_t mode = st->st_mode & 07777;
    struct stat has;

    (void)mode_apply(str_or_empty(c->s->action->mode), S_ISDIR(st->st_mode),
                     &mode); /* it was checked */
    if (fstatat(dir, name, &has, AT_SYMLINK_NOFOLLOW) < 0 ||
        ((has.st_uid != uid || has.st_gid != gid) &&
         fchownat(dir, name, uid, gid, AT_SYMLINK_NOFOLLOW) < 0) ||
        (!S_ISLNK(st->st_mode) && (has.st_mode & 07777) != mode &&
         fchmodat(dir, name, mode, 0) < 0) ||
        utimensat(dir, name, (struct timespec[]){ st->st_mtim, st->st_mtim }, AT_SYMLINK_NOFOLLOW) <
            0)
        return -errno;
    return 0;
}

/* Of a regular file or a directory, which is open as `to`. */
static int fill(const struct copying *c, const struct selected *file, int dir, const char *name,
                int to)
{
    int from = openat(file->dir_fd, file->name, O_RDONLY | O_NOFOLLOW | O_NOATIME | O_CLOEXEC);
    int rc = from < 0 ? -errno : 0;

    for (off_t left = S_ISREG(file->st.st_mode) ? file->st.st_size : 0; rc == 0 && left > 0;) {
        ssize_t n = sendfile(to, from, NULL, MIN((size_t)left, PIECE_BYTES));

        rc = n < 0 ? -errno : n == 0 ? -EIO : atomic_load(&c->s->b->cancel) ? ERR_CLOSED : 0;
        left -= n;
    }
    if (rc == 0)
        rc = set_attributes(c, &file->st, dir, name);
    if (rc == 0)
        rc = xattrs_each(from, set_xattr, &to);
    fd_close(from);
    return rc;
}

static int link_to(const struct copying *c, const char *first, int dir, const char *name)
{
    int fd = file_open_in_root(c->root_fd, first, O_PATH | O_NOFOLLOW, 0);
    int rc = fd < 0 ? fd : linkat(fd, "", dir, name, AT_EMPTY_PATH) < 0 ? -errno : 0;

    fd_close(fd);
    return rc;
}

/* `first` is the copy of another name of the file, or NULL.  -EEXIST */
static int create(const struct copying *c, const struct selected *file, const char *first, int dir,
                  const char *name)
{
    char link[PATH_MAX] = "";
    int rc, fd;

    if (first != NULL)
        return link_to(c, first, dir, name);
    if (S_ISREG(file->st.st_mode)) {
        fd = openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, file->st.st_mode & 0777);
        rc = fd < 0 ? -errno : fill(c, file, dir, name, fd);
        fd_close(fd);
        return rc;
    }
    if (S_ISLNK(file->st.st_mode))
        rc = readlinkat(file->dir_fd, file->name, link, sizeof(link) - 1) < 0
                 ? -1
                 : symlinkat(link, dir, name);
    else
        rc = mknodat(dir, name, file->st.st_mode & (S_IFMT | 0777), file->st.st_rdev);
    return rc < 0 ? -errno : set_attributes(c, &file->st, dir, name);
}

static int put_file(const struct copying *c, const struct selected *file, const char *first,
                    int dir, const char *name)
{
    int rc = create(c, file, first, dir, name);

    if (rc == -EEXIST)
        rc = unlinkat(dir, name, 0) < 0 ? -errno : create(c, file, first, dir, name);
    return rc != -EISDIR
               ? rc
               : errmsg_set(c->s->f, ERR_INVALID,
                            "cannot replace the directory %.300s with a file; remove it first",
                            file->path);
}

/* --- Archives */

bool file_is_archive(int fd)
{
    struct archive *tar = archive_read_new();
    struct archive_entry *first;
    int result = ARCHIVE_FATAL;

    if (tar == NULL)
        return false;
    tar_support_formats(tar);
    if (archive_read_open_fd(tar, fd, 16 * KIB) == ARCHIVE_OK &&
        archive_filter_count(tar) <= 2) /* compressed at most once */
        result = archive_read_next_header(tar, &first);
    (void)archive_read_free(tar);
    return lseek(fd, 0, SEEK_SET) == 0 && (result == ARCHIVE_OK || result == ARCHIVE_WARN);
}

static bool is_cancelled(void *builder)
{
    return atomic_load(&((struct builder *)builder)->cancel);
}

/* libarchive takes a plain tar that is cut in its last blocks for whole. */
static bool is_cut_short(int fd, off_t size)
{
    char magic[5], last;

    return size % 512 != 0 && pread(fd, magic, sizeof(magic), 257) == sizeof(magic) &&
           memcmp(magic, "ustar", sizeof(magic)) == 0 && pread(fd, &last, 1, size - 1) == 1 &&
           last == 0;
}

/* 1: it is not an archive. */
static int unpack(const struct copying *c, const struct selected *file)
{
    const struct tar_target target = { .root_fd = c->root_fd,
                                       .dir = c->top.text,
                                       .has_owner = !str_is_empty(c->s->action->user),
                                       .uid = c->uid,
                                       .gid = c->gid };
    struct channel from = { .socket =
                                openat(file->dir_fd, file->name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC),
                            .is_cancelled = is_cancelled,
                            .arg = c->s->b };
    int rc = from.socket < 0 ? -errno : 1;

    if (rc == 1 && file_is_archive(from.socket) &&
        (rc = make_dirs(c, c->top.text, strlen(c->top.text), "")) >= 0) {
        close(rc);
        rc = is_cut_short(from.socket, file->st.st_size)
                 ? errmsg_set(c->s->f, ERR_MALFORMED,
                              "the archive %.300s is truncated; create it again", file->path)
                 : tar_receive(&target, &from, c->s->f);
    }
    fd_close(from.socket);
    return rc;
}

/* --- Sources */

/* A file goes into the destination if that is a directory, and else takes its name. Of a directory, only the
 * contents are copied. */
static int put_top(struct copying *c, struct selected *file)
{
    const char *path = c->s->action->path, *name;
    int dir, rc = path_resolve_in_root(c->root_fd, path, &c->top);
    bool goes_inside;

    if (rc < 0 || (c->input->unpacks && S_ISREG(file->st.st_mode) && (rc = unpack(c, file)) != 1))
        return rc;
    hard_links_clear(&c->links); /* this one may replace their files */
    dir = open_dir(c, c->top.text);
    goes_inside = dir >= 0 || S_ISDIR(file->st.st_mode) || path[strlen(path) - 1] == '/';
    fd_close(dir);
    name = goes_inside ? NULL : strrchr(c->top.text, '/');
    file->target_fd =
        make_dirs(c, c->top.text, name == NULL ? strlen(c->top.text) : (size_t)(name - c->top.text),
                  c->s->action->mode);
    if (file->target_fd < 0 || S_ISDIR(file->st.st_mode))
        return MIN(file->target_fd, 0);
    return put_file(c, file, NULL, file->target_fd, name == NULL ? file->path : name + 1);
}

/* A link to a directory stays, as /lib does in most images, and gets the contents. */
static int enter(void *copying, struct selected *file)
{
    struct copying *c = copying;
    const char *first;
    char path[PATH_MAX];

    if (file->parent == NULL)
        return put_top(c, file);
    if (snprintf(path, sizeof(path), "%s/%s", c->top.text, file->path) >= PATH_MAX)
        return -ENAMETOOLONG;
    if (!S_ISDIR(file->st.st_mode))
        return hard_links_note(&c->links, &file->st, path, &first) < 0
                   ? -ENOMEM
                   : put_file(c, file, first, file->parent->target_fd, file->name);
    if (mkdirat(file->parent->target_fd, file->name, 0700) < 0 && errno != EEXIST)
        return -errno;
    file->target_fd = open_dir(c, path);
    return file->target_fd < 0
               ? errmsg_system(c->s->f, file->target_fd, "cannot copy a directory to %.300s", path)
               : 0;
}

static int leave(void *copying, const struct selected *dir)
{
    return dir->parent == NULL ? 0 : fill(copying, dir, dir->target_fd, ".", dir->target_fd);
}

static int copy_source(struct copying *c, size_t index)
{
    const struct step_run *s = c->s;
    const struct selection files = { .root_fd = stack_open(s->b, s->sources[index], 0, s->f),
                                     .input = &s->action->inputs.items[index],
                                     .excludes = s->action->excludes,
                                     .cancel = &s->b->cancel,
                                     .enter = enter,
                                     .leave = leave,
                                     .arg = c };
    int rc;

    c->input = files.input;
    c->keeps_owners = !s->sources[index]->is_context && str_is_empty(s->action->user);
    rc = files.root_fd < 0 ? files.root_fd : selection_walk(&files, s->f);
    fd_close(files.root_fd);
    hard_links_clear(&c->links);
    return rc;
}

/* A number alone is also the group. */
static int find_owner(struct copying *c)
{
    const char *text = c->s->action->user;
    struct user user = { 0 };
    int rc = launch_user_in(c->root_fd, text, &(struct str_list){ 0 }, &user, c->s->f);

    c->uid = user.uid;
    c->gid = text[strspn(text, "0123456789")] == '\0' ? user.uid : user.gid;
    return rc;
}

static int make_working_dir(struct copying *c)
{
    int rc = path_resolve_in_root(c->root_fd, c->s->action->path, &c->top);

    if (rc == 0)
        fd_close(rc = make_dirs(c, c->top.text, strlen(c->top.text), ""));
    return MIN(rc, 0);
}

int step_copy(struct step_run *s)
{
    struct copying c = { .s = s, .root_fd = stack_open(s->b, s->parent, s->result->number, s->f) };
    int rc;

    if (c.root_fd < 0)
        return c.root_fd;
    rc = str_is_empty(s->action->user) ? 0 : find_owner(&c);
    if (rc == 0 && s->action->inputs.count == 0)
        rc = make_working_dir(&c);
    for (size_t i = 0; rc == 0 && i < s->action->inputs.count; i++)
        rc = copy_source(&c, i);
    close(c.root_fd);
    return rc;
}
