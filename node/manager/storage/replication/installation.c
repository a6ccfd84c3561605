/* Enlarges a mirrored volume that is too small for an installation. An installation is the step
 * that puts new files into a volume. It is part of a restore, and of `shoal volume adopt`, which
 * brings back data that was set aside.
 *
 * If the files are too large, the node reports the volume size that they need. It reports again
 * whenever it runs out of blocks or inodes while writing them. If Shoal manages the volume's size,
 * the volume grows and the node continues. If the user has set the size, an error tells the user
 * which size is needed. */
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/claims/mirror_size.h"
#include "node/manager/storage/protection/protection.h"
#include "node/manager/storage/replication/mirror.h"

struct installation installation_begin(struct plan *p, const struct volume *v,
                                       const struct id *node)
{
    return (struct installation){ .may_grow = volume_is_mirrored(v) &&
                                              id_equal(node, &v->node_id) &&
                                              protection_chooses_size(p, v) };
}

bool installation_gets_room(const struct volume *v)
{
    const struct installation *i = volume_installation(v);

    if (i == NULL || i->needed_size == 0 || !volume_is_mirrored(v) || v->mirror->size == 0)
        return false;
    return v->mirror->size >= i->needed_size
               ? str_is_empty(v->mirror->failure)
               : i->may_grow && v->mirror->refused_size != i->needed_size;
}

void installation_note_need(struct plan *p, const struct volume *seen, const struct copy_report *r)
{
    const struct installation *stored = volume_installation(seen);
    const uint64_t needed =
        MIN(r->needed_size / MIRROR_EXTENT_LEN * MIRROR_EXTENT_LEN, MIRROR_SIZE_MAX);
    struct volume *v;

    if (stored == NULL || !volume_is_mirrored(seen) || needed == stored->needed_size ||
        (r->command.backup == NULL && str_is_empty(r->command.source)) ||
        (!r->has_ended && str_is_empty(r->obstacle)) ||
        (v = plan_edit_volume(p, &seen->id)) == NULL)
        return;
    ((struct installation *)unconst(volume_installation(v)))->needed_size = needed;
    /* Forget an earlier refusal to grow, because the disks may have room by now. */
    v->mirror->refused_size = 0;
}

int installation_check_room(const struct volume *v, struct errmsg *why)
{
    const uint64_t needed = volume_installation(v)->needed_size;

    if (!volume_is_mirrored(v) || needed <= v->mirror->set.size)
        return 1;
    if (installation_gets_room(v))
        return 0;
    return errmsg_set(why, ERR_CONFLICT,
                      "the files being copied need a volume of %.0f MiB, but the volume cannot "
                      "grow to that size: %.500s",
                      (double)needed / MIB,
                      str_or(v->mirror->failure, "the volume's mirror is being removed"));
}

bool installation_may_remount(const struct plan *p, const struct volume *v)
{
    return (volume_is_adopting(v) ||
            (volume_is_restored(v) && v->backup.job->step >= BACKUP_STOPPING)) &&
           volume_may_begin(p->store, v, ACTIVITY_GROWTH);
}

/* Clears the volume's "too small" error. If volumes that are restored together with it show the
 * same error, clears theirs too. */
static void forget_obstacle(struct plan *p, struct volume *v)
{
    struct volume *each;
    struct group g;

    if (volume_is_adopting(v)) {
        str_clear(&v->move->obstacle);
        return;
    }
    if (str_is_empty(v->backup.job->obstacle))
        return;
    g = group_by_set(p, v, &v->backup.job->set);
    for (size_t i = 0; (each = group_edit(p, &g, i)) != NULL; i++)
        if (each != v &&
            strcmp(str_or_empty(each->backup.job->obstacle), v->backup.job->obstacle) == 0)
            str_clear(&each->backup.job->obstacle);
    str_clear(&v->backup.job->obstacle);
}

void installation_reconcile(struct plan *p, const struct volume *seen)
{
    const struct installation *i = volume_installation(seen);
    struct volume *v = i != NULL && i->needed_size != 0 ? plan_edit_volume(p, &seen->id) : NULL;
    uint64_t needed;

    if (v == NULL)
        return;
    needed = i->needed_size;
    if (!installation_gets_room(v))
        return;
    forget_obstacle(p, v);
    /* Ask for more than `needed`, to leave room to spare. If the nodes have already refused such a
     * larger size, ask for exactly `needed`. volume_want_mirror() records any failure in p->err. */
    if (v->mirror->size < needed && !mirror_is_in_doubt(v->mirror))
        (void)volume_want_mirror(
            p, v, v->mirror->refused_size > needed ? needed : mirror_size_to_hold(p, v, needed));
}
