/* Chooses the image that a restore fills, and makes it the holder's copy.
 *
 * Invariant: the volume counts as mirrored only from the report that the image is whole and installed. Until then
 * the image is a part of the job, and goes with it. */
#include "node/manager/storage/backup/fetched_image.h"

#include "node/manager/claims/claim.h"
#include "node/manager/claims/mirror_size.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/storage/protection/protection.h"

static bool is_possible(const struct volume *v, const struct node *n)
{
    return id_is_none(&v->node_id) && v->mirror == NULL &&
           check_converts_to_mirror(n, &(struct errmsg){ "" }) == 0;
}

struct fetched_image fetched_image_choose(struct plan *p, const struct stack_content *wanted,
                                          const struct volume *v, const struct node *n)
{
    struct wanted_volume w = protection_mirror_wanted_by(p, &wanted->services, v);

    if (w.mirror_size == 0 || !is_possible(v, n))
        return (struct fetched_image){ 0 };
    /* A volume may have grown beyond its label. Its former size is known to hold the files, but may be far too large. */
    if (!w.is_sized_by_shoal && v->clone.files > w.mirror_size / 2)
        w.mirror_size =
            MAX(w.mirror_size, MIN(MIN(v->clone.size, 3 * v->clone.files), MIRROR_SIZE_MAX));
    w = mirror_size_at_first(p, &w, n);
    return (struct fetched_image){ .size = mirror_whole_extents(w.mirror_size),
                                   .is_thin = w.is_thin,
                                   .is_by_service = w.is_mirrored_by_service };
}

void fetched_image_take_over(struct plan *p, struct volume *v, const struct backup_job *job)
{
    const struct fetched_image *image = &job->command.image;

    if (!mirror_copy_is_made(&job->image) ||
        !(image->is_thin ? volume_want_thin_mirror(p, v, image->size, v->clone.files)
                         : volume_want_mirror(p, v, image->size)))
        return;
    v->mirror->set.holder = job->image;
    v->mirror->set.holder.id = job->id;
    v->mirror->set.holder.node_id = job->node_id;
    v->mirror->set.version++;
    mirror_set_begin_epoch(&v->mirror->set);
    mirror_enter(v->mirror, MIRROR_ON);
    v->mirror->is_precopying = false;
    if (image->is_by_service)
        v->protection.mirror = ORIGIN_LABELS;
}
