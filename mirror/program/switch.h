/* mirror/program/switch.h - Gives an image the state of a point, so that nobody can mount
 * a mixture of the two states. Blocks.
 *
 * The first sector has the file system's superblock. It is replaced by a marker before any other sector
 * changes, and is written last. The marker names the rewind's undo point. It reaches the mirror like any
 * write, so either copy can return to that undo point, even if the managers have forgotten the rewind. */
#ifndef MIRROR_PROGRAM_SWITCH_H
#define MIRROR_PROGRAM_SWITCH_H

#include "mirror/point_files.h"

struct switch_order {
    struct point target;
    /* The time of the rewind point to restore after an interruption. During the rewind, this time
     * is stored in sector 0 of the disk image. */
    wall_ns undo_point;
    bool has_no_undo;
    /* A bitmap of the sectors that were free in the file system at the rewind point `target`. The
     * rewind skips such a sector if its old content is all zeros. */
    struct slice unused;
};

/* Rewinds the volume's replica in `dir` to the point `order->target`. The old data is written to
 * `file`, which is the replica's disk image opened through FUSE. Returns ERR_NOT_FOUND if a
 * needed point is missing, or ERR_CORRUPT if one is damaged. */
NODISCARD int switch_to_point(const char *dir, int file, const struct switch_order *order,
                              struct errmsg *why);

/* Recovers from an interrupted rewind, if there was one. Normally this restores the state from
 * before the rewind. A rewind that cannot be undone (`has_no_undo`) is completed instead. */
NODISCARD int switch_back_if_interrupted(const char *dir, int file, struct errmsg *why);

#endif /* MIRROR_PROGRAM_SWITCH_H */
