/* mirror/protocol/mounting.h - Decides what the daemon does next with the file system of a
 * mirrored copy: mount it, check it, grow it, or unmount it. Pure.
 *
 * Each decision follows from the command and from what the daemon finds, so a new command or a new daemon
 * continues anywhere. At most one action runs at a time.
 *
 * Invariants:
 *   - A file system in which the kernel has found errors counts as unmounted at once, and is mounted again only
 *     after e2fsck has left it without errors.
 *   - Only a user's request runs a repair that may drop files.
 *   - From the undo point of a rewind to its end, nothing else uses the image. */
#ifndef MIRROR_PROTOCOL_MOUNTING_H
#define MIRROR_PROTOCOL_MOUNTING_H

#include "mirror/state/set.h"

enum mount_action {
    ACTION_NONE,
    ACTION_KILL_AND_UNMOUNT, /* the mount has died, or refuses writes */
    ACTION_UNMOUNT,          /* unmounts, unless a container uses the volume */
    ACTION_DETACH,
    ACTION_LEAVE_NAME,
    ACTION_MOUNT,
    ACTION_REMOUNT,   /* switches between synchronous and delayed writes */
    ACTION_SET_DELAY, /* sets the mount's write delay to `wanted_delay_s` */
    ACTION_REWIND,
    ACTION_GROW,
    ACTION_FSCK_IF_FLAGGED, /* checks only if the superblock asks for it */
    ACTION_FSCK,
    ACTION_FSCK_FORCED,
};

/* The state of a mirrored copy's mount. The daemon keeps it between the managers' commands.
 * Initialise it with zeros. */
struct mounting {
    enum mount_action running;
    /* The argument of the running action:
     *   - for ACTION_SET_DELAY, the new write delay;
     *   - for a file system check, the ID of the check;
     *   - for other actions, the volume's size. */
    uint64_t running_for;
    unsigned failures; /* failed mounts and checks since the last successful mount */
    bool has_errors, must_look_for_flag, cannot_grow;
    uint64_t grown_to;
    struct fsck_result fsck;
    struct points_command rewound; /* the command of the last rewind */
    enum rewind_outcome rewind_outcome;
    /* The actual and the desired write delay: the time within which a write must be flushed. */
    uint32_t delay_s, wanted_delay_s;
    uint32_t lag_s;
    mono_ns lag_counts_until;
};

/* Returns the next action to take on the volume's file system. `holds` is true if this node is the
 * holder. `has_mount` is true if the volume's directory has a mount, even a broken one. */
enum mount_action mounting_decide(const struct mounting *m, const struct mirror_command *command,
                                  const struct mirror_status *status, bool holds, bool has_mount);

/* Records that `action` has started. A file system check also gets an ID here: the ID of the user's
 * request, or `now` if the check is automatic. */
void mounting_begin(struct mounting *m, enum mount_action action,
                    const struct mirror_command *command, wall_ns now);

/* Records the outcome of the running action, if there is one. Despite its name, `enum fsck_outcome`
 * is used for all actions. If the action is not a file system check, the values mean:
 *   - FSCK_CLEAN: the action succeeded.
 *   - FSCK_FAILED: the action failed.
 *   - FSCK_DAMAGED: a rewind could not read the saved state that it was to restore. */
void mounting_end(struct mounting *m, enum fsck_outcome outcome);

/* Records the mount's actual write delay, `delay_s`, and computes the delay that it should have. */
void mounting_note_delay(struct mounting *m, uint32_t delay_s, const struct mirror_command *command,
                         wall_ns now);

/* Updates `m->lag_s`, which reports how long writes actually stay unflushed.
 *   - `delay_s` is how long writes are allowed to stay unflushed.
 *   - `flushed_until` is the time up to which all writes are flushed. Pass MONO_NEVER if no
 *     write-back process is running for the mount. */
void mounting_note_write_back(struct mounting *m, uint32_t delay_s, mono_ns flushed_until,
                              mono_ns now);

/* Adds the state of the mount to `status`. The caller must first fill in `status->is_attached`,
 * which says whether the volume is attached to the kernel as a block device. */
void mounting_describe(const struct mounting *m, const struct mirror_command *command,
                       bool has_mount, struct mirror_status *status);

#endif /* MIRROR_PROTOCOL_MOUNTING_H */
