/* node/worker/mirror/ext4.h - Makes, grows and mounts the file system of a mirrored volume. Blocks. */
#ifndef NODE_WORKER_MIRROR_EXT4_H
#define NODE_WORKER_MIRROR_EXT4_H

#include "base/errmsg.h"
#include "base/sys/file.h"

#define EXT4_DATA_DIR \
    "data" /* not the root, where lost+found would keep a database from starting */

/* The file must be all zeros. The file system gets a copy of the directory `contents`; NULL: it is empty. */
NODISCARD int ext4_format(const char *file, const char *contents, struct errmsg *why);

/* Returns a new loop device for the file, which it borrows. The device ends with its last use. */
NODISCARD int ext4_open_device(int file, struct path *out_name, struct errmsg *why);

/* Moves the calling thread into a mount namespace of its own, and mounts the device there. The file system
 * grows to the size of the device. */
NODISCARD int ext4_mount(int device, const char *name, const char *target, struct errmsg *why);

#endif /* NODE_WORKER_MIRROR_EXT4_H */
