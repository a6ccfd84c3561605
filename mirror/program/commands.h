/* mirror/program/commands.h - Declares what the program `shoal-mirror` does for its daemon.
 * Each command has a process of its own, which releases what it has opened. */
#ifndef MIRROR_PROGRAM_COMMANDS_H
#define MIRROR_PROGRAM_COMMANDS_H

#include "base/units.h"
#include "mirror/ext4.h"

/* Runs the server for the copy of a mirrored volume in `dir`, until told to exit. The process
 * inherits open descriptors of the copy's disk image and state file. */
NODISCARD int serve_copy(const char *dir, struct errmsg *why);

/* The commands below can hang uninterruptibly in a flush. Each therefore runs in its own process,
 * so that it cannot block the daemon or serve_copy().
 *
 * `dir` is the directory with this node's copy of the volume. `namespace` is the path of the
 * container runtime's mount namespace, and is ignored if it does not exist. */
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

/* Frees the space of deleted files in the thin volume that is mounted on `target`. Returns TRIM_HAS_MORE if it
 * has stopped after about `most` bytes. */
enum { TRIM_HAS_MORE = 1 };
NODISCARD int trim_copy(const char *dir, const char *target, uint64_t most, struct errmsg *why);

struct rewind_order {
    wall_ns target, undo_point;
    uint64_t budget; /* the most bytes that the volume's points may take */
    uint64_t room;   /* free bytes on the disk, not counting its reserve */
    bool has_no_undo;
};
/* Rewinds the unmounted volume in `dir` to the point `order->target`. Errors include:
 *   - ERR_NOT_FOUND, ERR_CORRUPT: a needed point is missing or damaged.
 *   - ERR_FULL: there is no room for an undo, or for the data in a thin image. Nothing was written.
 *   - -EIO: `order->has_no_undo` is set, and a failure of any kind has left the disk image half
 *     written. */
NODISCARD int rewind_copy(const char *dir, const struct rewind_order *order, struct errmsg *why);

/* As unmount_copy(), but a flush that fails is an error. */
NODISCARD int shut_down_copy(const char *dir, const char *target, const char *namespace,
                             struct errmsg *why);

/* Finds the names of the files that contain lost sectors. A sector is lost if it is damaged in both
 * copies of the volume. `sectors` is a list such as "17,4711,".
 *
 * A sector may seem unused only because its file is new, and the file's metadata is not written
 * yet. So if any sector has no file, the daemon searches once more later, with `is_final` set. Only
 * this final search leaves unused sectors out of the report.
 *
 * The report goes to MIRROR_LOST_FILES in `dir`. Line 1 repeats `sectors`. Line 2 has '?' (search
 * again) or '!' (done), followed by the file names. */
NODISCARD int name_losses(const char *dir, const char *sectors, bool is_final, struct errmsg *why);

/* Serves a FUSE file that contains the volume's disk image as it was at `time`; see point_view.h.
 * Runs until that file is unmounted. */
NODISCARD int view_point(const char *dir, wall_ns time, uint64_t room, struct errmsg *why);

/* Tests whether this machine supports mirrored volumes, by mounting a tiny one and writing to it.
 * `dir` can be any directory: the test mounts a tmpfs over it in a private mount namespace. */
NODISCARD int self_test(const char *dir, struct errmsg *why);

#endif /* MIRROR_PROGRAM_COMMANDS_H */
