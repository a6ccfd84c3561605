/* node/worker/mirror/program/commands.h - Declares what the program `shoal-mirror` does for its daemon.
 * Each command has a process of its own, which releases what it has opened. */
#ifndef NODE_WORKER_MIRROR_PROGRAM_COMMANDS_H
#define NODE_WORKER_MIRROR_PROGRAM_COMMANDS_H

#include <stdbool.h>

#include "base/units.h"
#include "node/worker/mirror/ext4.h"

/* Serves the copy in `dir` until told to exit. The process inherits the descriptors of the copy's
 * image and state. */
NODISCARD int serve_copy(const char *dir, struct errmsg *why);

/* These commands run in their own processes because they can block uninterruptibly on a flush,
 * which neither the daemon nor the copy's server may do. `dir` is the copy's directory. `namespace`
 * is the path of the container runtime's mount namespace, which need not exist. */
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
    wall_ns target, origin;
    uint64_t budget; /* the most bytes that the volume's points may take */
    uint64_t room;   /* free bytes on the disk, not counting its reserve */
    bool has_no_undo;
};
/* Rewinds an unmounted copy to the point `order->target`. ERR_NOT_FOUND, ERR_CORRUPT: a needed
 * point is missing or damaged. ERR_FULL: there is no room to keep the present state for an undo,
 * and nothing was written. With `has_no_undo`, these three errors imply that the image is not
 * half-written. */
NODISCARD int rewind_copy(const char *dir, const struct rewind_order *order, struct errmsg *why);

/* As unmount_copy(), but a flush that fails is an error. */
NODISCARD int shut_down_copy(const char *dir, const char *target, const char *namespace,
                             struct errmsg *why);

/* Finds the files that own the lost `sectors`, a list with a comma after each number. Writes
 * MIRROR_LOST_FILES in `dir`: the line `sectors`, then '!' if `is_final` or else '?', then the file
 * names. Sectors that look unused are omitted only if `is_final`. */
NODISCARD int name_losses(const char *dir, const char *sectors, bool is_final, struct errmsg *why);

/* Serves the image as it was at `time` as a FUSE file, until that is unmounted (point_view.h). */
NODISCARD int view_point(const char *dir, wall_ns time, uint64_t room, struct errmsg *why);

/* Mounts a tiny volume and writes to it. `dir` can be any directory: the test mounts a tmpfs over
 * it in a private mount namespace. */
NODISCARD int self_test(const char *dir, struct errmsg *why);

#endif /* NODE_WORKER_MIRROR_PROGRAM_COMMANDS_H */
