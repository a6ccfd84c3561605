/* node/worker/storage/replication/image_size.h - Estimates how large a mirrored volume must be to hold a tree
 * of files.
 *
 * The estimate is generous, but can still be too low. The caller then asks again, passing the size
 * that was too small, and always gets a larger estimate. */
#ifndef NODE_WORKER_STORAGE_REPLICATION_IMAGE_SIZE_H
#define NODE_WORKER_STORAGE_REPLICATION_IMAGE_SIZE_H

#include "node/worker/storage/transfer/changes.h"

/* Returns the size in bytes of an ext4 file system that can hold `files`. The result is always
 * larger than `too_small`. To grow an existing file system, pass its number of inodes per block
 * group as `inodes_per_group`. For a new file system, pass 0. */
uint64_t image_size_for(struct tree_size files, uint64_t too_small, uint32_t inodes_per_group);

/* Returns the size in bytes that the file system mounted on `dir` needs in order to hold `files`.
 * The result exceeds the present size. `image` is the path of the disk image, or NULL if the
 * file system will be recreated instead of grown. Returns 0 if a larger size would not help, because the
 * image is thin and its disk or its label is the limit. This call blocks. */
uint64_t image_size_needed(struct tree_size files, const char *dir, const char *image);

#endif /* NODE_WORKER_STORAGE_REPLICATION_IMAGE_SIZE_H */
