/* What is in the writable layer was added or modified. What a directory of that layer has in the image
 * but not in the overlay was deleted: that covers whiteouts and opaque directories alike. */
#include "runtime/copy/changes.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "runtime/copy/walk.h"
#include "runtime/files.h"
#include "runtime/limits.h"

struct search {
    const struct changes_trees *trees;
    struct omap *found;
    size_t bytes;
    const char *dir; /* whose deleted entries are looked for */
    struct errmsg *f;
};

static bool exists(int root_fd, const char *path)
{
    int fd = file_open_in_root(root_fd, path, O_PATH | O_NOFOLLOW, 0);

    fd_close(fd);
    return fd >= 0;
}

static int note(struct search *s, const char *path, enum file_change change)
{
    static enum file_change values[] = { FILE_MODIFIED, FILE_ADDED, FILE_DELETED };
    struct slice key = slice_of(path, strlen(path) + 1);

    s->bytes += key.len;
    if (s->bytes > CHANGES_BYTES_MAX)
        return errmsg_set(
            s->f, ERR_TOO_LARGE,
            "the list of changed files is larger than %d MiB; export the container instead",
            (int)(CHANGES_BYTES_MAX / MIB));
    return omap_set(s->found, key, &values[change]);
}

static int note_if_deleted(void *arg, UNUSED int dir_fd, const char *name)
{
    struct search *s = arg;
    struct path path = path_of("%s/%.255s", s->dir, name);

    return exists(s->trees->merged_fd, path.text) ? 0 : note(s, path.text, FILE_DELETED);
}

static int find_deleted(struct search *s, const char *dir)
{
    int fd = file_open_in_root(s->trees->image_fd, dir[0] == '\0' ? "/" : dir,
                               O_PATH | O_DIRECTORY | O_NOFOLLOW, 0);
    int rc;

    if (fd < 0)
        return 0; /* not a directory of the image */
    s->dir = dir;
    rc = dir_each(path_of("/proc/self/fd/%d", fd).text, note_if_deleted, s);
    close(fd);
    return rc;
}

/* Mounts hide them in every container, but crun 0.17 copies them to the writable layer. */
static bool is_mount_point(const char *path)
{
    return strcmp(path, "/etc/hostname") == 0 || strcmp(path, "/etc/hosts") == 0 ||
           strcmp(path, "/etc/resolv.conf") == 0;
}

static int compare(void *arg, const struct walk_entry *e)
{
    struct search *s = arg;
    bool is_whiteout = S_ISCHR(e->st.st_mode) && e->st.st_rdev == 0;
    int rc = 0;

    if (e->path[0] != '\0' && !is_whiteout && !is_mount_point(e->path))
        rc = note(s, e->path, exists(s->trees->image_fd, e->path) ? FILE_MODIFIED : FILE_ADDED);
    return rc == 0 && S_ISDIR(e->st.st_mode) ? find_deleted(s, e->path) : rc;
}

int changes_from_image(const struct changes_trees *trees, struct omap *out, struct errmsg *f)
{
    struct search s = { .trees = trees, .found = out, .f = f };

    return walk_tree(trees->upper_fd, compare, &s, f);
}
