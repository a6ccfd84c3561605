/* node/worker/mirror/program/switch.h - Gives an image the state of a point, so that nobody can mount
 * a mixture of the two states. Blocks.
 *
 * The first sector has the file system's superblock. It is replaced by a marker before any other sector
 * changes, and is written last. The marker names the rewind's undo point. It reaches the mirror like any
 * write, so either copy can return to that undo point, even if the managers have forgotten the rewind. */
#ifndef NODE_WORKER_MIRROR_PROGRAM_SWITCH_H
#define NODE_WORKER_MIRROR_PROGRAM_SWITCH_H

#include "node/worker/mirror/point_files.h"

struct switch_order {
    struct point target;
    /* The time of the point to restore if the rewind is interrupted; stored in the marker. */
    wall_ns undo_point;
    bool has_no_undo;
    struct slice unused; /* a bitmap of the sectors to skip if they were zeros at `target` */
};

/* Writes the point `order->target` over `file`, the FUSE file of the copy in `dir`. ERR_NOT_FOUND,
 * ERR_CORRUPT: a needed point is missing or damaged. */
NODISCARD int switch_to_point(const char *dir, int file, const struct switch_order *order,
                              struct errmsg *why);

/* If a rewind was interrupted, restores the state before it, or completes it if it has no undo.
 * Otherwise does nothing. */
NODISCARD int switch_back_if_interrupted(const char *dir, int file, struct errmsg *why);

#endif /* NODE_WORKER_MIRROR_PROGRAM_SWITCH_H */
