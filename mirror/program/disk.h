/* mirror/program/disk.h - Performs asynchronous I/O on the disk image of a mirrored
 * volume. Many requests can run at once, without blocking the event loop. The module's state is
 * global, so a process can open only one image. Call all functions from the event loop's thread. */
#ifndef MIRROR_PROGRAM_DISK_H
#define MIRROR_PROGRAM_DISK_H

#include "mirror/image.h"

/* Sets up asynchronous I/O on the disk image. `image` must stay valid until the process exits. */
NODISCARD int disk_open(struct mirror_image *image);

void disk_add(struct disk_request *request);
void disk_submit(void); /* submits all requests that were added */

int disk_fd(void); /* becomes readable when a request has completed */
/* Appends the requests that have ended to the list, each with its `result`. */
void disk_collect(struct list *ended);

/* Blocks until all requests to save the replica's bitmaps or state have completed. */
void disk_await_saves(void);

#endif /* MIRROR_PROGRAM_DISK_H */
