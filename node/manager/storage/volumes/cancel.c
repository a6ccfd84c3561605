/* Cancels an activity of a volume, such as a move or a restore, at a user's request.
 *
 * If the volume's data is still unchanged, the activity simply ends with an error. Otherwise the
 * node that changed the data must undo its work, and the volume's tasks wait. An undo is needed if
 * the node is:
 *   - replacing the files, for a restore or `shoal volume adopt` (see the worker's names.c);
 *   - converting a mirrored volume's disk image back to plain files (also in names.c);
 *   - writing the data of a rewind (see rewind.c).
 *
 * Growth is not undone: a disk image that has already grown keeps its new size. */
#include <errno.h>

#include "base/err.h"
#include "node/manager/claims/obstacle.h"
#include "node/manager/storage/replication/mirror.h"

static int cancel_move(struct plan *p, struct volume *v)
{
    const struct group g = group_by_move(p, &v->move->id);
    struct volume_move *m = v->move;

    if (!volume_is_adopting(v) || m->copy.phase != PHASE_INSTALLING) {
        for (size_t i = 0; (v = group_edit(p, &g, i)) != NULL; i++)
            move_machine.fail(p, v, WAS_CANCELLED);
        return 0;
    }
    if (!m->installation.is_cancelled) {
        m->installation =
            (struct installation){ .may_grow = m->installation.may_grow, .is_cancelled = true };
        m->copy.is_done = false;
        str_clear(&m->copy.error);
        str_clear(&m->obstacle);
    }
    return 1;
}

static int cancel_job(struct plan *p, struct volume *v)
{
    const struct group g = group_by_set(p, v, &v->backup.job->set);
    const bool installs = v->backup.job->step == BACKUP_INSTALLING;

    for (size_t i = 0; (v = group_edit(p, &g, i)) != NULL; i++) {
        struct backup_job *job = v->backup.job;

        if (volume_is_tried(v)) {
            trial_machine.fail(p, v, WAS_CANCELLED);
        } else if (!installs) {
            backup_machine.fail(p, v, WAS_CANCELLED);
        } else if (!job->installation.is_cancelled) {
            job->installation = (struct installation){ .may_grow = job->installation.may_grow,
                                                       .is_cancelled = true };
            job->is_done = false;
            str_clear(&job->error);
            str_clear(&job->obstacle);
        }
    }
    return installs;
}

/* Cancels the running refresh of a standby copy (a periodic copy of the volume on another node).
 * This also affects all volumes that are refreshed together with `v`. The next refresh begins after
 * the usual interval. */
static void cancel_refresh(struct plan *p, struct volume *v)
{
    const struct group g = group_by_set(p, v, &v->standby->copy.set);

    for (size_t i = 0; (v = group_edit(p, &g, i)) != NULL; i++) {
        copy_enter(p, &v->standby->copy, PHASE_IDLE);
        copy_set_error(p, &v->standby->copy.error, WAS_CANCELLED);
    }
}

static int cancel_change_of_mirror(struct plan *p, struct volume *v, enum activity a)
{
    struct volume_mirror *m = v->mirror;

    /* A mirrored volume is stored in a disk image. When mirroring is turned off, the holder
     * converts that image to plain files. Once this has begun, only the holder knows whether the
     * image still exists, so the holder must do the cancelling. To ask for that, change the wanted
     * `size` from 0 (no mirror) back to the image's size. */
    if (a == ACTIVITY_UNMIRRORING && m->phase == MIRROR_EXTRACTING) {
        m->size = m->set.size;
        return 1;
    }
    if (a == ACTIVITY_MIRRORING) {
        mirror_give_up(p, v, WAS_CANCELLED);
        return 0;
    }
    if (a == ACTIVITY_VERIFICATION) {
        m->is_verifying = false;
        /* Clear the previous verification's result, so that the cancelled verification does not
         * appear to have finished. */
        m->verified_at = 0;
    } else if (a == ACTIVITY_FSCK) {
        m->fsck = (struct fsck_result){ .number = m->fsck_due, .outcome = FSCK_FAILED };
        m->fsck_due = 0;
    } else {
        /* If the volume's disk image has already grown, it keeps its new size. The file system
         * inside is enlarged at the next mount. */
        m->growth = a == ACTIVITY_GROWTH ? GROWTH_NONE : m->growth;
        mirror_drop_change(m); /* another activity may need the volume to stay unmounted */
    }
    copy_set_error(p, &m->failure, WAS_CANCELLED);
    return 0;
}

int activity_cancel(struct plan *p, const struct volume *seen, enum activity a, struct errmsg *why)
{
    struct volume *v = plan_edit_volume(p, &seen->id);

    if (v == NULL)
        return -ENOMEM;
    if (a <= ACTIVITY_ADOPTION)
        return cancel_move(p, v);
    if (a <= ACTIVITY_TRIAL)
        return cancel_job(p, v);
    if (a == ACTIVITY_REWIND)
        return rewind_cancel(p, v, why) < 0 ? ERR_CONFLICT : 1;
    if (a != ACTIVITY_REFRESH)
        return cancel_change_of_mirror(p, v, a);
    cancel_refresh(p, v);
    return 0;
}

int removal_cancel(struct plan *p, const struct volume *seen, struct errmsg *why)
{
    const struct volume_leftover *stuck = volume_stuck_leftover(seen);
    struct volume *v;

    if (stuck == NULL)
        return errmsg_set(why, ERR_CONFLICT,
                          "a removal can be cancelled only if it is stuck, and no removal of this "
                          "volume's copies is stuck");
    if ((v = plan_edit_volume(p, &seen->id)) == NULL)
        return -ENOMEM;
    v->leftovers.items[stuck - seen->leftovers.items] = v->leftovers.items[v->leftovers.count - 1];
    v->leftovers.count--;
    return 0;
}
