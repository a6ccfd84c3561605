/* node/manager/storage/backup/fetched_image.h - Lets a stack's restore write a volume's files into the image of the
 * mirrored volume, so that they are written once and need room once. Pure. */
#ifndef NODE_MANAGER_STORAGE_BACKUP_FETCHED_IMAGE_H
#define NODE_MANAGER_STORAGE_BACKUP_FETCHED_IMAGE_H

#include "node/manager/plan/plan.h"
#include "node/shared/object/stack.h"
#include "node/shared/object/volume_mirror.h"

/* Returns the image that the services of `wanted` will ask for on node `n`, or zeros for plain files. `v->clone` must
 * describe the files. */
struct fetched_image fetched_image_choose(struct plan *p, const struct stack_content *wanted,
                                          const struct volume *v, const struct node *n);

/* After the handover to the job's node: if that has installed an image, the volume is mirrored from now on. */
void fetched_image_take_over(struct plan *p, struct volume *v, const struct backup_job *job);

#endif /* NODE_MANAGER_STORAGE_BACKUP_FETCHED_IMAGE_H */
