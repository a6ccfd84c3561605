/* runtime/image/intake.h - Unpacks the layers of an image while their blobs arrive, for one load,
 * pull or fetch.
 *
 *     intake_follow()   for each blob, while it is written
 *     image_unpack()    takes the layers, checks them against the config and publishes them
 *     intake_free()     removes what was not taken
 *
 * What is unpacked here has no name, so nothing can use it, and a crash leaves it for the next start
 * to remove. An intake only saves time: what it lacks is unpacked from the stored blob, so NULL is
 * an intake too, one that follows nothing. Any thread. */
#ifndef RUNTIME_IMAGE_INTAKE_H
#define RUNTIME_IMAGE_INTAKE_H

#include "runtime/image/image.h"

#define UNPACK_THREADS 4 /* layers of one image that are unpacked at once */

/* Borrows both; `cancel` may be NULL. NULL without memory. */
struct intake *intake_new(struct image_store *store, const atomic_bool *cancel);
/* After all writers that it follows have ended. Blocks. */
void intake_free(struct intake *in);

/* Unpacks what `w` has written and will write. Beyond LAYER_COUNT_MAX blobs it does nothing. */
void intake_follow(struct intake *in, struct blob_writer *w);
/* The same if `blob` is a layer of `image`, a stored manifest or index, and not known to be unpacked. */
void intake_follow_layer(struct intake *in, struct blob_writer *w, const struct digest *blob,
                         const struct digest *image);

/* Waits for the layer that was unpacked from bytes of that digest, and hands it over, or its failure,
 * as layer_unpack() does.
 *   ERR_NOT_FOUND  there is none; `f` is not set
 *   ERR_CLOSED     `stop` was set */
NODISCARD int intake_take(struct intake *in, const struct digest *blob, const atomic_bool *stop,
                          struct layer_unpack *out, struct errmsg *f);

#endif /* RUNTIME_IMAGE_INTAKE_H */
