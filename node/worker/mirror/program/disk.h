/* node/worker/mirror/program/disk.h - Carries out a replica's requests to its disk, many at once, so that the loop does
 * not wait for them. A process has one disk. All calls are for the loop's thread. */
#ifndef NODE_WORKER_MIRROR_PROGRAM_DISK_H
#define NODE_WORKER_MIRROR_PROGRAM_DISK_H

#include "node/worker/mirror/image.h"

/* Sets up asynchronous I/O on the image, which is borrowed for the life of the process. */
NODISCARD int disk_open(struct mirror_image *image);

void disk_add(struct disk_request *request);
void disk_submit(void); /* submits all requests that were added */

int disk_fd(void); /* becomes readable when a request has completed */
/* Appends the requests that have ended to the list, each with its `result`. */
void disk_collect(struct list *ended);

/* Blocks until the requests that save bits or the state are done. */
void disk_await_saves(void);

#endif /* NODE_WORKER_MIRROR_PROGRAM_DISK_H */
