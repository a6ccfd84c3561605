/* Follows a path from the root to its first missing part, and looks for signs of a mount on the way. */
#include "node/worker/peer/absent_path.h"

#include <errno.h>
#include <mntent.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "base/sys/file.h"

enum mount_kind { NO_MOUNT, MOUNT_OF_DISK, MOUNT_OF_SHARE };

static bool is_share(const struct mntent *m)
{
    return strchr(m->mnt_fsname, ':') != NULL || strncmp(m->mnt_fsname, "//", 2) == 0 ||
           strncmp(m->mnt_type, "fuse", 4) == 0 || strcmp(m->mnt_type, "autofs") == 0;
}

static enum mount_kind find_mount(const char *root, const char *table, const char *dir)
{
    FILE *file = setmntent(path_of("%s%s", root, table).text, "re");
    const size_t len = strlen(dir);
    enum mount_kind kind = NO_MOUNT;
    char line[8192];
    struct mntent m;

    while (file != NULL && getmntent_r(file, &m, line, sizeof(line)) != NULL)
        if (strncmp(m.mnt_dir, dir, len) == 0 &&
            m.mnt_dir[len + strspn(m.mnt_dir + len, "/")] == '\0')
            kind = is_share(&m) ? MOUNT_OF_SHARE : MOUNT_OF_DISK;
    if (file != NULL)
        (void)endmntent(file); /* always succeeds */
    return kind;
}

/* An empty folder may wait for a mount that fstab does not list, unless every new system has it. */
static bool may_await_mount(const char *root, const char *dir)
{
    if (strcmp(dir, "/mnt") == 0 || strcmp(dir, "/media") == 0)
        return true;
    return strcmp(dir, "/srv") != 0 && strcmp(dir, "/opt") != 0 && strcmp(dir, "/home") != 0 &&
           dir_check_empty(path_of("%s%s", root, dir).text) != -ENOTEMPTY;
}

enum path_presence path_presence(const char *root, const char *path)
{
    struct path parent = { "" };
    bool is_parent_mounted = true, lacks_mount = false;

    for (const char *end = path; *end == '/';) {
        struct path dir;
        enum mount_kind mounted;
        struct stat st;

        end += 1 + strcspn(end + 1, "/");
        dir = path_of("%.*s", (int)(end - path), path);
        mounted = find_mount(root, "/proc/self/mounts", dir.text);
        if (mounted == MOUNT_OF_SHARE)
            return PATH_MAY_EXIST;
        lacks_mount |= mounted == NO_MOUNT && find_mount(root, "/etc/fstab", dir.text) != NO_MOUNT;
        if (lstat(path_of("%s%s", root, dir.text).text, &st) < 0) {
            if (errno != ENOENT)
                return PATH_MAY_EXIST;
            return lacks_mount || (!is_parent_mounted && may_await_mount(root, parent.text))
                       ? PATH_IS_AWAY
                       : PATH_IS_ABSENT;
        }
        if (!S_ISDIR(st.st_mode)) /* a link may lead to a share */
            return PATH_MAY_EXIST;
        parent = dir;
        is_parent_mounted = mounted != NO_MOUNT;
    }
    return PATH_MAY_EXIST;
}
