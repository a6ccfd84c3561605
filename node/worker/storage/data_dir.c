/* Moves data into and out of a volume's directory: by a rename, or for a mount point by copying.
 *
 * Copying is not atomic, so a crash may leave a mount point with a part of the data. During the
 * copying, a note (the file `whole` in the copy's directory) therefore names the directory that has
 * all of the data. That directory appears and disappears by a single rename, and the mount point is
 * emptied only while that directory exists.
 *
 * That note stays on this node, so a restore or adoption also marks the volume's own directory as incomplete:
 * from before its first file is deleted until the last new one is on disk. */
#include "node/worker/storage/data_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/state_file.h"
#include "node/worker/storage/copier_impl.h"
#include "node/worker/storage/replication/image_size.h"
#include "node/worker/storage/reserve.h"
#include "node/worker/storage/transfer/rsync.h"
#include "runtime/host/tree.h"
#include "runtime/volume/incomplete.h"
#include "runtime/volume/mirrored.h"

#define ZFS_MAGIC 0x2fc12fc1

bool data_dir_is_empty(const char *dir)
{
    int rc = dir_check_empty(dir);

    return rc == 0 || rc == -ENOENT;
}

int data_dir_check_local(const char *dir, struct errmsg *why)
{
    struct statfs fs;

    if (!dir_is_mount_point(dir) || data_dir_is_empty(dir))
        return 0;
    if (statfs(dir, &fs) < 0)
        return errmsg_system(why, -errno, "cannot examine %s", dir);
    switch ((unsigned)fs.f_type) {
    case EXT4_SUPER_MAGIC:
    case XFS_SUPER_MAGIC:
    case BTRFS_SUPER_MAGIC:
    case F2FS_SUPER_MAGIC:
    case ZFS_MAGIC:
    case TMPFS_MAGIC:
        return 0;
    default:
        return errmsg_set(why, ERR_IN_USE,
                          "other machines may use the file system that is mounted on %.400s, so it "
                          "is not emptied; unmount it, or empty it yourself",
                          dir);
    }
}

int data_dir_rename(const char *from, const char *to)
{
    int rc = file_rename(from, to);

    return rc < 0 ? (rc == -EEXIST ? -ENOTEMPTY : rc) : dir_sync(path_of("%s/..", to).text);
}

/* Returns the name of the note for `data_dir`. An adoption involves two volumes, and each has
 * its own note, so that the note about one volume can never get the other emptied. */
static const char *note_of(const struct copy *c, const char *data_dir)
{
    const struct copy_command *command = &c->report.command;

    return !str_is_empty(command->source) &&
                   strcmp(data_dir, copy_data_dir(c, command->volume).text) != 0
               ? "whole-source"
               : "whole";
}

void data_dir_mark_if_replaced(struct background_job *bg, const char *data_dir)
{
    const struct copy *c = copy_of(bg);
    const struct copy_command *command = &c->report.command;

    if (command_replaces_data(command) &&
        strcmp(data_dir, copy_data_dir(c, command->volume).text) == 0)
        incomplete_set(data_dir);
}

bool data_dir_needs_recovery(struct background_job *bg, const char *data_dir)
{
    const struct copy *c = copy_of(bg);

    return access(path_of("%s/%s", c->dir.text, note_of(c, data_dir)).text, F_OK) == 0;
}

int data_dir_recover(struct background_job *bg, const char *data_dir)
{
    const char *dir = copy_of(bg)->dir.text, *note = note_of(copy_of(bg), data_dir);
    struct deletion partial = { 0 };
    struct path whole;
    int rc = file_read_text(path_of("%s/%s", dir, note).text, whole.text, sizeof(whole.text));

    if (rc < 0)
        return rc == -ENOENT ? 0 : rc;
    if (!dir_is_mount_point(data_dir))
        return state_file_remove(dir, note); /* these files were hidden by the mount */
    partial.is_worthless = dir_check_empty(whole.text) == -ENOTEMPTY;
    if (deletion_refusal(&partial) == NULL) {
        data_dir_mark_if_replaced(bg, data_dir);
        rc = dir_clear(data_dir);
    }
    if (rc == 0)
        rc = file_system_sync(data_dir);
    return rc < 0 ? rc : state_file_remove(dir, note);
}

static struct tree_size size_of(struct background_job *bg, const char *dir)
{
    return changes_size(dir, &bg->is_cancelled);
}

static int move_by_copying(struct background_job *bg, const char *data_dir, const char *other,
                           bool fills)
{
    const struct copy *c = copy_of(bg);
    const struct path passing = path_of("%s/passing", c->dir.text);
    const struct disk_limit *min_free = fills ? NULL : &c->copier->cfg.min_free;
    const char *from = fills ? other : data_dir, *to = fills ? data_dir : passing.text;
    int rc, recovered;

    if (!data_dir_is_empty(fills ? data_dir : other))
        return -ENOTEMPTY;
    rc = tree_remove(passing.text);
    if (rc == 0)
        rc = dir_make(passing.text, 0700);
    bg->bytes_total = size_of(bg, from).bytes;
    if (rc == 0 && !fills && !reserve_has_room(to, bg->bytes_total, min_free))
        rc = -ENOSPC;
    if (rc == 0)
        rc = state_file_write(c->dir.text, note_of(c, data_dir), slice_of_str(other));
    if (rc == 0)
        rc = rsync_clone(bg, from, to, min_free);
    if (rc == 0)
        rc = file_system_sync(to);
    if (rc == 0 && !incomplete_is_set(from))
        rc = incomplete_clear(to);
    if (rc == 0)
        rc = fills ? data_dir_rename(other, passing.text) : data_dir_rename(passing.text, other);
    /* A mirrored volume that has lost its mount comes back with a part of the data, so the note must stay. */
    recovered = mirrored_is_set(data_dir) && !dir_is_mount_point(data_dir)
                    ? ERR_UNAVAILABLE
                    : data_dir_recover(bg, data_dir);
    tree_remove_leftover(passing.text);
    return rc < 0 ? rc : recovered;
}

int data_dir_fill(struct background_job *bg, const char *from, const char *data_dir)
{
    return dir_is_mount_point(data_dir) ? move_by_copying(bg, data_dir, from, /*fills=*/true)
                                        : data_dir_rename(from, data_dir);
}

int data_dir_vacate(struct background_job *bg, const char *data_dir, const char *to)
{
    int rc = dir_is_mount_point(data_dir) ? move_by_copying(bg, data_dir, to, /*fills=*/false)
                                          : data_dir_rename(data_dir, to);
    int made = dir_make(data_dir, 0755);

    return rc < 0 ? rc : made;
}

int data_dir_refuse_as_too_small(struct background_job *bg, const char *from, const char *data_dir)
{
    struct copy *c = copy_of(bg);

    c->needed_size = image_size_needed(
        size_of(bg, from), data_dir,
        path_of("%s/" MIRRORS_DIR "/%s/image", c->copier->volumes_dir.text, c->image.text).text);
    if (c->needed_size == 0)
        return errmsg_set(&bg->errmsg, -ENOSPC,
                          "no space left for the files; make room on its disk, or raise the size "
                          "in its label if it has one");
    return errmsg_set(&bg->errmsg, -ENOSPC,
                      "the files do not fit into the mirrored volume, which has too little space "
                      "or too few inodes. Enlarge the volume with `shoal "
                      "volume mirror --size %" PRIu64 "M %s`",
                      c->needed_size / MIB, c->report.command.volume);
}

int data_dir_check_image(struct background_job *bg, const char *from, const char *data_dir)
{
    const struct tree_size present = size_of(bg, data_dir), coming = size_of(bg, from);

    if (reserve_has_room(data_dir,
                         coming.block_bytes - MIN(coming.block_bytes, present.block_bytes), NULL) &&
        reserve_has_inodes(data_dir, coming.inodes - MIN(coming.inodes, present.inodes)))
        return 0;
    return data_dir_refuse_as_too_small(bg, from, data_dir);
}

static int refuse_disk(struct background_job *bg, const char *data_dir, const char *lack)
{
    return errmsg_set(&bg->errmsg, -ENOSPC,
                      "%s on the disk that is mounted on %.400s; mount a larger one", lack,
                      data_dir);
}

int data_dir_check_exchange(struct background_job *bg, const char *from, const char *data_dir)
{
    struct tree_size present, coming;
    int rc = data_dir_check_local(data_dir, &bg->errmsg);

    if (rc < 0 || !dir_is_mount_point(data_dir))
        return rc;
    if (access(data_dir, W_OK) < 0)
        return errmsg_system(&bg->errmsg, -errno, "cannot write to the mount point %.400s",
                             data_dir);
    present = size_of(bg, data_dir);
    coming = size_of(bg, from);
    if (!reserve_has_room(from, present.bytes, &copy_of(bg)->copier->cfg.min_free))
        return errmsg_set(&bg->errmsg, -ENOSPC,
                          "no space left on its disk to keep the present data of the mount point "
                          "%.400s; make room there",
                          data_dir);
    /* If the mirrored volume is too small but may grow, report no error. The volume will be
     * enlarged before the files are copied into it. */
    if (mirrored_is_set(data_dir))
        return data_dir_check_image(bg, from, data_dir) < 0 && !copy_may_grow(copy_of(bg)) ? -ENOSPC
                                                                                           : 0;
    if (!reserve_has_room(data_dir, coming.bytes - MIN(coming.bytes, present.bytes), NULL))
        return refuse_disk(bg, data_dir, "no space left");
    if (!reserve_has_inodes(data_dir, coming.inodes - MIN(coming.inodes, present.inodes)))
        return refuse_disk(bg, data_dir,
                           "the new files do not fit, because too few inodes are free");
    return 0;
}
