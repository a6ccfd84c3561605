/* node/worker/mirror/protocol/mounting.h - Decides what the daemon does next with the file system of a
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
#ifndef NODE_WORKER_MIRROR_PROTOCOL_MOUNTING_H
#define NODE_WORKER_MIRROR_PROTOCOL_MOUNTING_H

#include "node/shared/object/volume_mirror.h"

enum mount_action {
    ACTION_NONE,
    ACTION_KILL_AND_UNMOUNT, /* the mount has died, or refuses writes */
    ACTION_UNMOUNT,          /* unless a container uses it */
    ACTION_DETACH,
    ACTION_LEAVE_NAME,
    ACTION_MOUNT,
    ACTION_REMOUNT,   /* switches between synchronous and delayed writes */
    ACTION_SET_DELAY, /* to `wanted_delay_s` */
    ACTION_REWIND,
    ACTION_GROW,
    ACTION_FSCK_IF_FLAGGED, /* checks only if the superblock asks for it */
    ACTION_FSCK,
    ACTION_FSCK_FORCED,
};

/* What a copy remembers from one command to the next. It starts as zeros. */
struct mounting {
    enum mount_action running;
    uint64_t running_for; /* the running action's size, delay or request number */
    unsigned failures;    /* since the last mount */
    bool has_errors, must_look_for_flag, cannot_grow;
    uint64_t grown_to;
    struct fsck_result fsck;
    struct points_command rewound; /* the command of the last rewind */
    enum rewind_outcome rewind_outcome;
    uint32_t delay_s, wanted_delay_s; /* the mount's write delay */
    uint32_t lag_s;
    mono_ns lag_counts_until;
};

/* `has_mount`: the volume's directory has a mount of this copy, which may have died. */
enum mount_action mounting_decide(const struct mounting *m, const struct mirror_command *command,
                                  const struct mirror_status *status, bool holds, bool has_mount);

/* `now` numbers a check that no user has asked for. */
void mounting_begin(struct mounting *m, enum mount_action action,
                    const struct mirror_command *command, wall_ns now);

/* Ends the running action, if there is one. Any action but a check has FSCK_CLEAN or FSCK_FAILED; a
 * rewind has FSCK_DAMAGED if it cannot read its target. */
void mounting_end(struct mounting *m, enum fsck_outcome outcome);

/* Records the write delay that the mount has. */
void mounting_note_delay(struct mounting *m, uint32_t delay_s, const struct mirror_command *command,
                         wall_ns now);

/* Updates the reported lag. `delay_s` is the write delay in effect. All writes before
 * `flushed_until` are flushed; MONO_NEVER means that the mount has no write-back process. */
void mounting_note_write_back(struct mounting *m, uint32_t delay_s, mono_ns flushed_until,
                              mono_ns now);

/* Completes a status that has `is_attached`. */
void mounting_describe(const struct mounting *m, const struct mirror_command *command,
                       bool has_mount, struct mirror_status *status);

#endif /* NODE_WORKER_MIRROR_PROTOCOL_MOUNTING_H */
