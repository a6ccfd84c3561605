/* node/worker/mirror/program/commands.h - Declares what the program `shoal-mirror` does for its daemon.
 * Each command has a process of its own, which releases what it has opened. */
#ifndef NODE_WORKER_MIRROR_PROGRAM_COMMANDS_H
#define NODE_WORKER_MIRROR_PROGRAM_COMMANDS_H

#include <stdbool.h>

#include "base/units.h"
#include "node/worker/mirror/ext4.h"

/* Keeps the copy in `dir`, whose image and state it is started with, until it is told to exit. */
NODISCARD int serve_copy(const char *dir, struct errmsg *why);

/* These may wait for a flush in a way that no signal ends, which neither the daemon nor the server may do.
 * `dir` is the copy's. `namespace` is the file of the runtime's mount namespace, which may not exist. */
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
    uint64_t budget; /* of the points, in bytes */
    uint64_t room;   /* on the disk, above its reserve */
    bool has_no_undo;
};
/* Gives a copy that is not mounted the state of the point `target`.
 *   ERR_NOT_FOUND, ERR_CORRUPT; ERR_FULL: the undo point could not be kept, and nothing was written. Without an undo, the image is whole after each of these. */
NODISCARD int rewind_copy(const char *dir, const struct rewind_order *order, struct errmsg *why);

/* As unmount_copy(), but a flush that fails is an error. */
NODISCARD int shut_down_copy(const char *dir, const char *target, const char *namespace,
                             struct errmsg *why);

/* Writes the file MIRROR_LOST_FILES in `dir`: the line `sectors`, which has a comma after each number; then '!' if the
 * answer is final, else '?'; then the names of the files. Only a final answer leaves unused sectors out. */
NODISCARD int name_losses(const char *dir, const char *sectors, bool is_final, struct errmsg *why);

/* Serves the point of that time until it is unmounted: point_view.h. */
NODISCARD int view_point(const char *dir, wall_ns time, uint64_t room, struct errmsg *why);

/* Mounts a tiny volume and writes to it. `dir` is any directory, which only this process sees covered. */
NODISCARD int self_test(const char *dir, struct errmsg *why);

#endif /* NODE_WORKER_MIRROR_PROGRAM_COMMANDS_H */
