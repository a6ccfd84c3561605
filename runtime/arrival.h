/* runtime/arrival.h - Unpacks the layers of an image while its blobs are still being received from
 * other nodes. Nothing of that can be used before runtime_image_register() of the same digest has
 * verified it. */
#ifndef RUNTIME_ARRIVAL_H
#define RUNTIME_ARRIVAL_H

#include "runtime/runtime.h"

struct image_arrival;

/* `digest` is the image's manifest or index. The other calls accept the NULL that a failure returns:
 * the layers are then unpacked when the image is registered. */
struct image_arrival *runtime_arrival_open(struct runtime *rt, const char *digest);
/* Before its first write: the ingest is one of that image's blobs. */
void runtime_arrival_add(struct image_arrival *arrival, struct blob_ingest *ingest);
/* Removes what no registration has taken, once its ingests have ended. Not after runtime_close(). */
void runtime_arrival_close(struct image_arrival *arrival);

#endif /* RUNTIME_ARRIVAL_H */
