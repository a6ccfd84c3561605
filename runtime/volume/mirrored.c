/* Marks a volume whose data is in a mirrored image. */
#include "runtime/volume/mirrored.h"

#include <errno.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"

/* Not by "..", which would ask the mounted file system. */
static struct path beside(const char *mountpoint, const char *name)
{
    return path_of("%.*s%s", (int)(strlen(mountpoint) - strlen("_data")), mountpoint, name);
}

bool mirrored_is_set(const char *mountpoint)
{
    return access(beside(mountpoint, "mirrored").text, F_OK) == 0;
}

/* A thread that copies the volume has mounted even the bare directory onto itself. */
static bool has_image(const char *mountpoint)
{
    struct stat inner, outer;

    return stat(mountpoint, &inner) == 0 && stat(beside(mountpoint, "").text, &outer) == 0 &&
           inner.st_dev != outer.st_dev;
}

bool mirrored_by(const char *mountpoint, const char *image_id)
{
    char target[64] = "";

    return readlink(beside(mountpoint, "mirrored").text, target, sizeof(target) - 1) > 0 &&
           strcmp(target, path_of("../" MIRRORS_DIR "/%s", image_id).text) == 0;
}

int mirrored_set(const char *mountpoint, const char *image_id)
{
    if (mirrored_by(mountpoint, image_id))
        return 0;
    mirrored_clear(mountpoint);
    if (symlink(path_of("../" MIRRORS_DIR "/%s", image_id).text,
                beside(mountpoint, "mirrored").text) < 0)
        return -errno;
    return dir_sync(beside(mountpoint, "").text);
}

void mirrored_clear(const char *mountpoint)
{
    (void)unlink(beside(mountpoint, "mirrored").text); /* usually absent */
}

int mirrored_check(const char *mountpoint, struct errmsg *f)
{
    return mirrored_is_set(mountpoint) && !has_image(mountpoint)
               ? errmsg_set(
                     f, ERR_UNAVAILABLE,
                     "it is mirrored, and not mounted on this node now; see `shoal volume status`")
               : 0;
}

int mirrored_note_removal(const char *mountpoint)
{
    int rc;

    if (!mirrored_is_set(mountpoint) || !has_image(mountpoint))
        return 0;
    rc = file_replace(beside(mountpoint, "mirrored/" MIRROR_REMOVED).text, slice_of("", 0), 0600,
                      FILE_SYNCED);
    while (rc == 0 && umount2(mountpoint, MNT_DETACH) == 0)
        continue; /* the host's mount may also have propagated */
    return rc;
}
