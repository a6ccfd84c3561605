/* node/worker/storage/replication/fetched_image.h - Keeps the image that a restore fills, from the fetch until the copy
 * becomes the holder of the mirrored volume. For the thread of the copy's background job.
 *
 * Until then the data is still in the backup, so the image goes with its command. The complete copy in staging has
 * only the volume's labels, and an empty directory. */
#ifndef NODE_WORKER_STORAGE_REPLICATION_FETCHED_IMAGE_H
#define NODE_WORKER_STORAGE_REPLICATION_FETCHED_IMAGE_H

#include "node/worker/storage/replication/image_transfer.h"

/* Makes the image that the command asks for, and lets `work` fill it. A failure leaves none. */
NODISCARD int fetched_image_fill(struct copy *c, const struct image_work *work);

/* Whether the copy has such an image, and its command still asks for one. */
bool fetched_image_is_wanted(const struct copy *c);

/* After the empty directory is installed: marks it as incomplete, and puts the image into the report. */
NODISCARD int fetched_image_install(struct copy *c);

/* Ends the job's state, before the copy first serves. Does nothing for any other copy. */
NODISCARD int fetched_image_hand_over(struct copy *c);

/* Deletes such an image, unless it has served. */
NODISCARD int fetched_image_discard(struct copy *c);

#endif /* NODE_WORKER_STORAGE_REPLICATION_FETCHED_IMAGE_H */
