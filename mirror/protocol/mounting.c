/* Decides what the daemon does next with the file system of a mirrored copy. */
#include "mirror/protocol/mounting.h"

/* The number of failures after which the status reports that the volume cannot be mounted. A single
 * failure may be transient: the process that serves the volume's disk image may just have died. */
#define FAILURES_MAX 2
/* How long the status keeps reporting a peak in the write lag. The write lag is the time for which
 * writes stay unflushed. The peak is held because reporting every change would cost too many Raft
 * log entries. */
#define LAG_COUNTS_NS (30 * NS_PER_S)
/* A rewind point contains only flushed writes. So when the managers request a point for time T, the
 * mount starts to flush each write within a second. It keeps doing so until this long after T. */
#define AFTER_POINT_NS (5 * (int64_t)NS_PER_S)

static bool is_fsck_due(const struct mounting *m, const struct mirror_command *command)
{
    return command->fsck != 0 && command->fsck != m->fsck.number;
}

static enum rewind_outcome rewind_outcome(const struct mounting *m,
                                          const struct points_command *command)
{
    const bool is_same = command->step == REWIND_WRITING && command->target == m->rewound.target &&
                         command->undo_point == m->rewound.undo_point;

    return is_same ? m->rewind_outcome : REWIND_PENDING;
}

static enum mount_action decide_unmounted(const struct mounting *m,
                                          const struct mirror_command *command)
{
    if (command->points.step == REWIND_WRITING &&
        rewind_outcome(m, &command->points) == REWIND_PENDING)
        return ACTION_REWIND;
    if (command->points.step >= REWIND_MARKING)
        return ACTION_NONE;
    if (is_fsck_due(m, command))
        return command->is_fsck_forced ? ACTION_FSCK_FORCED : ACTION_FSCK;
    /* Leave the file system alone if fsck could not repair it: another check would find the same
     * errors, and a mount would spread the damage. */
    if (command->unmounts || m->fsck.outcome == FSCK_DAMAGED)
        return ACTION_NONE;
    if (m->has_errors)
        return ACTION_FSCK;
    return m->must_look_for_flag ? ACTION_FSCK_IF_FLAGGED : ACTION_MOUNT;
}

enum mount_action mounting_decide(const struct mounting *m, const struct mirror_command *command,
                                  const struct mirror_status *status, bool holds, bool has_mount)
{
    if (has_mount && !status->is_mounted)
        return ACTION_KILL_AND_UNMOUNT;
    /* Wait until this node and the managers have the same version of the record that says which
     * copy is the holder and which is the mirror (`set`). This node may have the newer version, for
     * example after a restore of the cluster. The managers then learn that version from this node's
     * report, which ends the wait. */
    if (status->set.version != command->set.version)
        return ACTION_NONE;
    if (status->is_mounted && command->unmounts)
        return ACTION_UNMOUNT;
    if (status->is_mounted && status->syncs_writes != command->syncs_writes)
        return ACTION_REMOUNT;
    if (status->is_mounted && m->delay_s != m->wanted_delay_s)
        return ACTION_SET_DELAY;
    if (status->is_mounted)
        return command->grows && !status->has_grown && !m->cannot_grow ? ACTION_GROW : ACTION_NONE;
    /* A container's namespace may still have the previous mount. Detach its device first, or two
     * mounts would write to the image. */
    if (status->is_attached)
        return ACTION_DETACH;
    if (!holds)
        return ACTION_LEAVE_NAME;
    return status->is_serving && !status->is_removed ? decide_unmounted(m, command) : ACTION_NONE;
}

void mounting_begin(struct mounting *m, enum mount_action action,
                    const struct mirror_command *command, wall_ns now)
{
    /* The other copy has become the holder, and will overwrite this image. So the errors found
     * in this image no longer matter. */
    if (action == ACTION_LEAVE_NAME)
        *m = (struct mounting){ 0 };
    /* A rewind replaces the file system, and with it the errors that it had. */
    if (action == ACTION_REWIND)
        *m = (struct mounting){ .rewound = command->points, .fsck.number = m->fsck.number };
    /* A mount grows the file system, and may be reported as mounted before it ends. */
    if (action == ACTION_MOUNT)
        m->cannot_grow = false;
    m->running = action;
    if (action == ACTION_SET_DELAY)
        m->running_for = m->wanted_delay_s;
    else if (action < ACTION_FSCK_IF_FLAGGED)
        m->running_for = command->set.size;
    else
        m->running_for = is_fsck_due(m, command) ? command->fsck : (uint64_t)now;
}

static void end_mount(struct mounting *m, bool has_succeeded)
{
    m->failures = has_succeeded ? 0 : m->failures + 1;
    /* The mount may have failed because of errors in the file system, which the kernel then
     * flags. After a first failure, look for that flag. */
    m->must_look_for_flag = m->failures == 1;
    /* Mounting grows the file system to the size of its device. */
    if (has_succeeded)
        m->grown_to = m->running_for;
}

static void end_fsck(struct mounting *m, enum fsck_outcome outcome)
{
    /* If the kernel found an error (`has_errors`), report FSCK_REPAIRED instead of FSCK_CLEAN.
     * e2fsck may have done nothing but clear the error flag. But the error made the volume's tasks
     * restart, and FSCK_CLEAN would leave that restart unexplained. */
    m->fsck =
        (struct fsck_result){ m->running_for,
                              m->has_errors && outcome == FSCK_CLEAN ? FSCK_REPAIRED : outcome };
    m->must_look_for_flag = false;
    m->failures += outcome == FSCK_FAILED;
    /* A check that could not run says nothing about the errors. */
    if (outcome != FSCK_FAILED)
        m->has_errors = outcome == FSCK_DAMAGED;
}

void mounting_end(struct mounting *m, enum fsck_outcome outcome)
{
    if (m->running == ACTION_MOUNT)
        end_mount(m, outcome == FSCK_CLEAN);
    else if (m->running == ACTION_REWIND && outcome != FSCK_FAILED)
        m->rewind_outcome = outcome == FSCK_CLEAN ? REWIND_WRITTEN : REWIND_UNREADABLE;
    else if (m->running >= ACTION_FSCK_IF_FLAGGED)
        end_fsck(m, outcome);
    else if (m->running == ACTION_GROW && outcome == FSCK_CLEAN)
        m->grown_to = m->running_for;
    else if (m->running == ACTION_GROW)
        m->cannot_grow = true;
    m->running = ACTION_NONE;
}

/* Records the mount's write delay (how long writes may stay unflushed), and chooses the desired
 * delay. Around the time of a requested rewind point, the desired delay drops to 1 s. A point
 * contains only flushed writes, so a longer delay would leave more writes out of it. */
void mounting_note_delay(struct mounting *m, uint32_t delay_s, const struct mirror_command *command,
                         wall_ns now)
{
    const bool awaits_point = command->points.mark_at > now - AFTER_POINT_NS;

    m->delay_s = delay_s;
    m->wanted_delay_s = awaits_point ? 1 : MAX(command->write_delay_s, 1);
}

/* Updates the reported lag, which is how long writes have stayed unflushed. The lag is rounded up
 * to 1, 2, 4, ... times the write delay. After a peak, the reported lag stays at the peak for
 * LAG_COUNTS_NS. */
void mounting_note_write_back(struct mounting *m, uint32_t delay_s, mono_ns flushed_until,
                              mono_ns now)
{
    uint32_t lag_s = MAX(delay_s, 1);

    if (flushed_until == MONO_NEVER) {
        m->lag_s = 0;
        return;
    }
    while (flushed_until + lag_s * NS_PER_S < now && lag_s <= UINT32_MAX / 2)
        lag_s *= 2;
    if (lag_s < m->lag_s && now < m->lag_counts_until)
        return;
    m->lag_s = lag_s;
    m->lag_counts_until = now + LAG_COUNTS_NS;
}

void mounting_describe(const struct mounting *m, const struct mirror_command *command,
                       bool has_mount, struct mirror_status *status)
{
    status->is_mounted = status->is_attached && has_mount && !m->has_errors;
    /* These are about to attach the device, and to write to it. */
    if (m->running == ACTION_MOUNT || m->running >= ACTION_FSCK_IF_FLAGGED)
        status->is_attached = true;
    status->has_grown = command->grows && m->grown_to >= command->set.size;
    status->cannot_grow_mounted = m->cannot_grow;
    status->cannot_mount = m->failures >= FAILURES_MAX || m->fsck.outcome == FSCK_DAMAGED;
    status->fsck = m->fsck;
    status->points.outcome = rewind_outcome(m, &command->points);
    status->lag_s = status->is_mounted ? m->lag_s : 0;
}
