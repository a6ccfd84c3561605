/* node/worker/mirror/program/commands.h - Declares what the program `shoal-mirror` does for its daemon.
 * Each command has a process of its own, which releases what it has opened. */
#ifndef NODE_WORKER_MIRROR_PROGRAM_COMMANDS_H
#define NODE_WORKER_MIRROR_PROGRAM_COMMANDS_H

#include <stdbool.h>

#include "base/units.h"
#include "node/worker/mirror/ext4.h"

/* Runs the server for the copy of a mirrored volume in `dir`, until told to exit. The process
 * inherits open descriptors of the copy's image file and state file. */
NODISCARD int serve_copy(const char *dir, struct errmsg *why);

/* Each command below runs in a process of its own, because a flush can block it uninterruptibly.
 * That must never happen to the daemon or to serve_copy().
 *
 * `dir` is the directory with this node's copy of the volume. `namespace` is the path of the
 * container runtime's mount namespace. That path need not exist. */
NODISCARD int mount_copy(const char *dir, const char *target, const char *namespace,
                         bool syncs_writes, struct errmsg *why);
NODISCARD int remount_copy(const char *dir, const char *target, bool syncs_writes,
                           struct errmsg *why);
NODISCARD int set_write_delay(const char *dir, const char *target, uint32_t delay_s,
                              struct errmsg *why);
NODISCARD int unmount_copy(const char *dir, const char *target, const char *namespace,
                           struct errmsg *why);
/* Checks the file system of a copy that is not mounted. Returns what ext4_check() does. */
NODISCARD int check_copy(const char *dir, enum ext4_check how, struct errmsg *why);

struct rewind_order {
    wall_ns target, undo_point;
    uint64_t budget; /* the most bytes that the volume's points may take */
    uint64_t room;   /* free bytes on the disk, not counting its reserve */
    bool has_no_undo;
};
/* Rewinds an unmounted copy to the point `order->target`.
 *
 * Returns ERR_NOT_FOUND or ERR_CORRUPT if a needed point is missing or damaged. Returns ERR_FULL,
 * before writing anything, if there is no room to save the present state for an undo. With
 * `has_no_undo`, any failure that leaves the image half-written is reported as -EIO instead. */
NODISCARD int rewind_copy(const char *dir, const struct rewind_order *order, struct errmsg *why);

/* As unmount_copy(), but a flush that fails is an error. */
NODISCARD int shut_down_copy(const char *dir, const char *target, const char *namespace,
                             struct errmsg *why);

/* Finds out which of the volume's files contain lost sectors. A sector is lost if it is damaged in
 * both copies. `sectors` lists the sector numbers, each followed by a comma.
 *
 * If the first search cannot find a file for every sector, the daemon later searches once more with
 * `is_final` set. Only that final search omits sectors that appear to be unused.
 *
 * Writes two lines to MIRROR_LOST_FILES in `dir`. The first repeats `sectors`. The second begins
 * with '?' if a final search is still needed, or else with '!', and then lists the file names. */
NODISCARD int name_losses(const char *dir, const char *sectors, bool is_final, struct errmsg *why);

/* Exposes the volume's image, as it was at `time`, through a FUSE file (point_view.h). Runs until
 * that file is unmounted. */
NODISCARD int view_point(const char *dir, wall_ns time, uint64_t room, struct errmsg *why);

/* Tests whether this machine supports mirrored volumes, by mounting a tiny one and writing to it.
 * `dir` can be any directory: the test mounts a tmpfs over it in a private mount namespace. */
NODISCARD int self_test(const char *dir, struct errmsg *why);

#endif /* NODE_WORKER_MIRROR_PROGRAM_COMMANDS_H */
