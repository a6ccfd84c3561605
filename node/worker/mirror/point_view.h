/* node/worker/mirror/point_view.h - Mounts a past state of a mirrored volume, beside the volume in use.
 * Blocks.
 *
 *     the files -> ext4 -> loop device -> FUSE file -> `shoal-mirror view` -> the image and its points
 *
 * The mount is private to the calling thread, which stays in a mount namespace of its own. Changes to
 * the files are discarded. */
#ifndef NODE_WORKER_MIRROR_POINT_VIEW_H
#define NODE_WORKER_MIRROR_POINT_VIEW_H

#include "base/sys/process.h"
#include "base/units.h"

enum { POINT_VIEW_FUSE_FD = 3 }; /* of `shoal-mirror view` */

struct point_view {
    struct process_child server;
    struct path mount_point; /* "": nothing is mounted */
    struct path files;       /* the volume's directory */
};

/* `dir` is the copy's, and is covered by the mount. Reads fail once the blocks that have changed since
 * the point take more than `room` bytes, less a margin, in a temporary file there.
 * Call point_view_close() also after an error.
 *   ERR_NOT_FOUND: no point covers the time */
NODISCARD int point_view_open(struct point_view *v, const char *dir, wall_ns time, uint64_t room,
                              struct errmsg *why);

/* Detaches the mount from `dir`. Descriptors of the view's files stay valid, and must be closed
 * before point_view_close(). */
void point_view_detach(struct point_view *v);

/* Returns `err`. If that is an error which the server can explain, `why` gets the explanation. */
int point_view_close(struct point_view *v, int err, struct errmsg *why);

#endif /* NODE_WORKER_MIRROR_POINT_VIEW_H */
