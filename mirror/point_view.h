/* mirror/point_view.h - Mounts a past state of a mirrored volume, beside the volume in use.
 * Blocks.
 *
 *     the files -> ext4 -> loop device -> FUSE file -> `shoal-mirror view` -> the image and its points
 *
 * The mount is private to the calling thread, which stays in a mount namespace of its own. Changes to
 * the files are discarded. */
#ifndef MIRROR_POINT_VIEW_H
#define MIRROR_POINT_VIEW_H

#include "base/sys/process.h"
#include "base/units.h"

/* The descriptor on which `shoal-mirror view` inherits /dev/fuse. */
enum { POINT_VIEW_FUSE_FD = 3 };

struct point_view {
    struct process_child server;
    struct path mount_point; /* "": nothing is mounted */
    /* The volume's files are in this subdirectory of the mount. */
    struct path files;
    struct path lineage; /* at the time of the point: lineage.h */
};

/* Returns how much of the free disk space, `room`, a reader of points leaves to other writers. A
 * full disk makes Shoal delete the oldest points, which may be those that are being read. */
uint64_t point_view_margin(uint64_t room);

/* Mounts the volume as it was at `time`. The directory `dir` contains the volume's disk image, and
 * also serves as the mount point.
 *
 * A temporary file in `dir` holds the old contents of blocks changed since `time`. The file is
 * limited to `room` bytes less the margin. If it needs more, reads from the mount fail.
 *
 * Returns ERR_NOT_FOUND if there is no rewind point for `time`. Call point_view_close() even after
 * an error. */
NODISCARD int point_view_open(struct point_view *v, const char *dir, wall_ns time, uint64_t room,
                              struct errmsg *why);

/* Removes the view's mount from its mount point. Files that are already open in the view stay
 * usable. Close them before calling point_view_close(). */
void point_view_detach(struct point_view *v);

/* Closes the view. `err` is the caller's own result so far, and is returned unchanged. If `err` is
 * negative and the process that serves the view has failed too, the error message of that process
 * replaces `why`. */
int point_view_close(struct point_view *v, int err, struct errmsg *why);

#endif /* MIRROR_POINT_VIEW_H */
