/* Lists the files that differ between two states of one file system. */
#include "node/worker/storage/rewind/tree_diff.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/units.h"

#define PIECE_LEN (64 * KIB)

struct walk {
    const struct tree_diff *diff;
    char path[PATH_MAX]; /* the path of the file being compared; "" for the root */
    uint8_t pieces[2][PIECE_LEN];
};

/* A file as it is in one of the two trees. If it is absent there, `fd` is -ENOENT and `st` is
 * zeros. */
struct side {
    int fd;
    struct stat st;
};

struct names {
    struct dirent **items;
    int count, next;
};

/* --- Files. These return 1 if the two differ. */

static int open_content(const struct side *s)
{
    char name[32];

    (void)snprintf(name, sizeof(name), "/proc/self/fd/%d", s->fd);
    return open(name, O_RDONLY | O_NOATIME | O_NONBLOCK | O_CLOEXEC);
}

static int compare_contents(struct walk *w, const struct side *a, const struct side *b)
{
    const int first = open_content(a), second = first < 0 ? -1 : open_content(b);
    int rc = second < 0 ? err_errno() : 0;

    for (ssize_t len = 1; rc == 0 && len > 0;) {
        ssize_t other;

        if (*w->diff->is_cancelled)
            rc = -ECANCELED;
        else if ((len = read(first, w->pieces[0], PIECE_LEN)) < 0 ||
                 (other = read(second, w->pieces[1], PIECE_LEN)) < 0)
            rc = err_errno();
        else
            rc = len != other || memcmp(w->pieces[0], w->pieces[1], (size_t)len) != 0;
    }
    fd_close(first);
    fd_close(second);
    return rc;
}

static int compare_links(struct walk *w, const struct side *a, const struct side *b)
{
    const ssize_t len = readlinkat(a->fd, "", (char *)w->pieces[0], PIECE_LEN),
                  other = len < 0 ? -1 : readlinkat(b->fd, "", (char *)w->pieces[1], PIECE_LEN);

    if (len < 0 || other < 0)
        return err_errno();
    return len != other || memcmp(w->pieces[0], w->pieces[1], (size_t)len) != 0;
}

static int compare_files(struct walk *w, const struct side *a, const struct side *b)
{
    const struct stat *x = &a->st, *y = &b->st;

    if (x->st_mode != y->st_mode || x->st_uid != y->st_uid || x->st_gid != y->st_gid)
        return 1;
    if (S_ISLNK(x->st_mode))
        return compare_links(w, a, b);
    if (!S_ISREG(x->st_mode))
        return x->st_rdev != y->st_rdev;
    if (x->st_size != y->st_size)
        return 1;
    /* Every write updates a file's ctime, and programs cannot set it back. So a file with the same
     * inode and ctime is unchanged, and need not be read. */
    if (x->st_ino == y->st_ino && x->st_ctim.tv_sec == y->st_ctim.tv_sec &&
        x->st_ctim.tv_nsec == y->st_ctim.tv_nsec)
        return 0;
    return compare_contents(w, a, b);
}

/* --- Directories */

static int is_entry(const struct dirent *e)
{
    return strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0;
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

static int names_read(const struct side *s, struct names *out)
{
    if (S_ISDIR(s->st.st_mode))
        out->count = scandirat(s->fd, ".", &out->items, is_entry, by_name);
    /* Ignore ENOENT. If the volume is in use, the directory may have been removed since it was
     * opened. */
    return out->count < 0 && errno != ENOENT ? err_errno() : 0;
}

static void names_deinit(struct names *n)
{
    for (int i = 0; i < n->count; i++)
        free(n->items[i]);
    free((void *)n->items);
}

static const char *next_of(const struct names *n)
{
    return n->next < n->count ? n->items[n->next]->d_name : NULL;
}

static const char *earlier_of(const char *a, const char *b)
{
    return b == NULL || (a != NULL && strcmp(a, b) < 0) ? a : b;
}

/* If the next entry in `n` is `name`, consumes it and returns an O_PATH descriptor of it. Otherwise
 * returns -ENOENT. */
static int take_entry(const struct side *dir, struct names *n, const char *name)
{
    int fd;

    if (next_of(n) == NULL || strcmp(next_of(n), name) != 0)
        return -ENOENT;
    n->next++;
    if ((fd = openat(dir->fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC)) < 0)
        return err_errno();
    return fd;
}

static int compare(struct walk *w, int before, int after, int depth);

static int compare_entries(struct walk *w, const struct side *a, const struct side *b, int depth)
{
    const size_t len = strlen(w->path);
    struct names first = { 0 }, second = { 0 };
    int rc = names_read(a, &first);
    const char *name;

    if (rc == 0)
        rc = names_read(b, &second);
    while (rc == 0 && (name = earlier_of(next_of(&first), next_of(&second))) != NULL) {
        const int before = take_entry(a, &first, name), after = take_entry(b, &second, name);
        /* Reserve one byte for a directory's trailing slash. */
        const size_t room = sizeof(w->path) - len - 1;

        rc = (size_t)snprintf(w->path + len, room, "/%s", name) >= room
                 ? -ENAMETOOLONG
                 : compare(w, before, after, depth + 1);
        fd_close(before);
        fd_close(after);
    }
    w->path[len] = '\0';
    names_deinit(&first);
    names_deinit(&second);
    return rc;
}

static int describe(struct side *s)
{
    if (s->fd < 0)
        return s->fd == -ENOENT ? 0 : s->fd;
    return fstat(s->fd, &s->st) < 0 ? err_errno() : 0;
}

static int tell(struct walk *w, const struct side *a, const struct side *b)
{
    const size_t len = strlen(w->path);
    int rc;

    if (S_ISDIR((b->fd < 0 ? a : b)->st.st_mode))
        memcpy(w->path + len, "/", 2);
    rc = w->diff->on_change(w->diff->ctx,
                            a->fd < 0   ? TREE_ADDED
                            : b->fd < 0 ? TREE_DELETED
                                        : TREE_CHANGED,
                            w->path);
    w->path[len] = '\0';
    return rc;
}

static int compare(struct walk *w, int before, int after, int depth)
{
    struct side a = { .fd = before }, b = { .fd = after };
    int rc = depth > TREE_DIFF_DEPTH_MAX ? -ENAMETOOLONG : describe(&a);

    if (rc == 0)
        rc = *w->diff->is_cancelled ? -ECANCELED : describe(&b);
    if (rc == 0)
        rc = compare_files(w, &a, &b);
    if (rc > 0)
        rc = tell(w, &a, &b);
    return rc < 0 ? rc : compare_entries(w, &a, &b, depth);
}

int tree_diff(const struct tree_diff *d, int before, int after, const char *path)
{
    const char *start = path + strspn(path, "/");
    size_t len = strlen(start);
    struct walk *w;
    int rc;

    while (len > 0 && start[len - 1] == '/')
        len--;
    if (len > PATH_MAX - 3)
        return -ENAMETOOLONG;
    if ((w = calloc(1, sizeof(*w))) == NULL)
        return -ENOMEM;
    w->diff = d;
    if (len > 0)
        (void)snprintf(w->path, sizeof(w->path), "/%.*s", (int)len, start);
    rc = compare(w, before, after, 0);
    free(w);
    return rc;
}
