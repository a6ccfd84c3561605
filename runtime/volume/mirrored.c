/* Marks a volume whose data is in a mirrored image. */
#include "runtime/volume/mirrored.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"

#define STAND_IN "stand-in"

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

int mirrored_set_stand_in(const char *mountpoint, const char *image_id)
{
    int rc = dir_make(mountpoint, 0755);

    if (rc == 0)
        rc = file_write(beside(mountpoint, STAND_IN).text, slice_of("", 0), 0600);
    return rc < 0 ? rc : mirrored_set(mountpoint, image_id);
}

/* An older release moves the files in, and leaves the mark. */
bool mirrored_is_stand_in(const char *mountpoint)
{
    return access(beside(mountpoint, STAND_IN).text, F_OK) == 0 && dir_check_empty(mountpoint) == 0;
}

void mirrored_clear_stand_in(const char *mountpoint)
{
    if (unlink(beside(mountpoint, STAND_IN).text) == 0)
        mirrored_clear(mountpoint);
}

uint64_t mirrored_image_len(const char *mountpoint)
{
    struct stat st;

    return stat(beside(mountpoint, "mirrored/image").text, &st) < 0 ? 0 : (uint64_t)st.st_size;
}

bool mirrored_is_dismissed(const char *image_dir)
{
    struct stat st;

    return stat(path_of("%s/" MIRROR_REMOVED, image_dir).text, &st) == 0 && st.st_size > 0;
}

/* Writes into the mark of the removal, and never creates it: an image that is in service again has lost
 * the mark, and its next removal begins with an empty one. If a crash loses the write, the stand-in returns. */
static int dismiss(const char *mountpoint)
{
    const int fd = open(beside(mountpoint, "mirrored/" MIRROR_REMOVED).text, O_WRONLY | O_CLOEXEC);
    const int rc = fd >= 0 && write(fd, "1", 1) == 1 ? 0 : -errno;

    fd_close(fd);
    return rc == -ENOENT ? 0 : rc;
}

int mirrored_check(const char *mountpoint, struct errmsg *f)
{
    if (mirrored_is_stand_in(mountpoint))
        return errmsg_set(f, ERR_UNAVAILABLE,
                          "its files are still in the disk image of the removed volume; free some "
                          "space on this node, which then copies them out");
    return mirrored_is_set(mountpoint) && !has_image(mountpoint)
               ? errmsg_set(
                     f, ERR_UNAVAILABLE,
                     "it is mirrored, and not mounted on this node now; see `shoal volume status`")
               : 0;
}

int mirrored_note_removal(const char *mountpoint)
{
    int rc;

    if (mirrored_is_stand_in(mountpoint))
        return dismiss(mountpoint);
    if (!mirrored_is_set(mountpoint) || !has_image(mountpoint))
        return 0;
    rc = file_replace(beside(mountpoint, "mirrored/" MIRROR_REMOVED).text, slice_of("", 0), 0600,
                      FILE_SYNCED);
    while (rc == 0 && umount2(mountpoint, MNT_DETACH) == 0)
        continue; /* the host's mount may also have propagated */
    return rc;
}
