/* Examines a project's bind-mounted paths. */
#include "node/client/stack/build/path_images.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "runtime/spec/sent_compare.h"

#define BLOCK_LEN         4096
#define RESOLVE_STEPS_MAX 40

/* Returns whether the file's start suggests a database. */
static bool is_binary(int dir_fd, const char *name)
{
    const int fd =
        sent_is_asset(name) ? -1 : openat(dir_fd, name, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    uint8_t start[SENT_START_LEN];
    const ssize_t len = fd < 0 ? 0 : read(fd, start, sizeof(start));

    fd_close(fd);
    return len > 0 && sent_is_binary(slice_of(start, (size_t)len));
}

struct path_scan {
    struct path_facts facts;
    struct path dir;
    const json_t *skipped;
    bool is_hidden; /* this folder or one of its ancestors has a name that begins with a dot */
};

/* Adds one file or subfolder to the scan's totals. An unreadable entry is skipped; the error is
 * reported later, when the path is packed.
 *
 * Shoal uses the totals to guess whether a folder holds application data or configuration. Hidden
 * entries such as .git would distort that guess, so they count only towards the size. */
static int scan_entry(void *scan, int dir_fd, const char *name)
{
    struct path_scan *l = scan;
    const size_t len = strlen(l->dir.text);
    const bool was_hidden = l->is_hidden;
    struct stat st;
    int rc = 0;

    if (json_object_get(l->skipped, path_of("%.3000s/%.255s", l->dir.text, name).text) != NULL ||
        fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return 0;
    l->is_hidden = was_hidden || name[0] == '.';
    l->facts.bytes += ((uint64_t)st.st_size / BLOCK_LEN + 1) * BLOCK_LEN;
    l->facts.file_count += !l->is_hidden && !S_ISDIR(st.st_mode);
    l->facts.has_binary =
        l->facts.has_binary || (!l->is_hidden && S_ISREG(st.st_mode) && is_binary(dir_fd, name));
    if (S_ISDIR(st.st_mode) && len + 1 + strlen(name) < sizeof(l->dir.text)) {
        l->dir.text[len] = '/';
        memcpy(l->dir.text + len + 1, name, strlen(name) + 1);
        rc = dir_each(l->dir.text, scan_entry, l);
        l->dir.text[len] = '\0';
    }
    l->is_hidden = was_hidden;
    return rc == -EFBIG || l->facts.bytes > PATH_BYTES_MAX ? -EFBIG : 0;
}

struct path_facts stack_path_examine(const char *path, const json_t *skipped)
{
    struct path_scan l = { .facts.kind = PATH_FOLDER,
                           .dir = path_of("%s", path),
                           .skipped = skipped };
    struct stat st;

    if (stat(path, &st) < 0)
        return (struct path_facts){ .kind = errno == ENOENT ? PATH_MISSING : PATH_FOLDER };
    if (S_ISREG(st.st_mode))
        return (struct path_facts){ PATH_FILE, (uint64_t)st.st_size, 1, is_binary(AT_FDCWD, path) };
    if (!S_ISDIR(st.st_mode))
        return (struct path_facts){ .kind = PATH_SPECIAL };
    IGNORE(dir_each(path, scan_entry, &l));
    return l.facts;
}

/* Resolves the symbolic links in `path`. Unlike realpath(), this accepts components that do not
 * exist yet, such as a data folder in a fresh checkout. *steps limits the recursion, because links
 * may form a loop. */
static bool resolve(const char *path, char out[PATH_MAX], unsigned *steps)
{
    const char *slash = strrchr(path, '/');
    char parent[PATH_MAX], target[PATH_MAX];
    ssize_t len;

    if (realpath(path, out) != NULL)
        return true;
    if (errno != ENOENT || slash == NULL || (*steps)-- == 0 ||
        !resolve(slash == path ? "/" : path_of("%.*s", (int)(slash - path), path).text, parent,
                 steps))
        return false;
    if (slash[1] == '\0' || strcmp(slash, "/.") == 0)
        slash = "";
    if (strcmp(slash, "/..") == 0 ||
        (size_t)snprintf(out, PATH_MAX, "%s%s", parent[1] == '\0' ? "" : parent, slash) >= PATH_MAX)
        return false;
    if ((len = readlink(out, target, sizeof(target) - 1)) < 0)
        return true;
    target[len] = '\0';
    return resolve(target[0] == '/' ? target : path_of("%s/%s", parent, target).text, out, steps);
}

json_t *stack_path_follow(const char *path, const char *dir)
{
    char real[PATH_MAX], real_dir[PATH_MAX];
    const char *below =
        !resolve(path, real, &(unsigned){ RESOLVE_STEPS_MAX }) || realpath(dir, real_dir) == NULL
            ? NULL
            : paths_below(real, real_dir);
    json_auto_t *followed =
        below == NULL ? NULL : json_sprintf("%s%s%s", dir, *below == '\0' ? "" : "/", below);

    return text_is(followed, "", path) ? NULL : json_incref(followed);
}
