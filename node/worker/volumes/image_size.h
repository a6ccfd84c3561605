/* node/worker/volumes/image_size.h - Estimates the size that a mirrored volume needs for a tree
 * of files.
 *
 * The estimate is generous, and exceeds any size that has proved too small. If the files still
 * do not fit, the caller can ask again and grow the volume further, until they do. */
#ifndef NODE_WORKER_VOLUMES_IMAGE_SIZE_H
#define NODE_WORKER_VOLUMES_IMAGE_SIZE_H

#include "node/worker/volumes/changes.h"

/* Returns the size in bytes of an ext4 image that can hold `files`. `too_small` is a size that is
 * known not to suffice. `inodes_per_group` is that of the file system to be grown, or 0 for a new
 * file system. */
uint64_t image_size_for(struct tree_size files, uint64_t too_small, uint32_t inodes_per_group);

/* As image_size_for(), for the file system that is mounted on `dir`. `image` is the path of its
 * image file, or NULL if the file system will be recreated instead of grown. This call blocks. */
uint64_t image_size_needed(struct tree_size files, const char *dir, const char *image);

#endif /* NODE_WORKER_VOLUMES_IMAGE_SIZE_H */
