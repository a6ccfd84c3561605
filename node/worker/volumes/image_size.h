/* node/worker/volumes/image_size.h - Estimates the size that a mirrored volume needs for a tree of
 * files.
 *
 * The estimate is generous, and exceeds any size that has proved too small. So growing and retrying
 * eventually succeeds. */
#ifndef NODE_WORKER_VOLUMES_IMAGE_SIZE_H
#define NODE_WORKER_VOLUMES_IMAGE_SIZE_H

#include "node/worker/volumes/changes.h"

/* `too_small`: the bytes of a file system in which the files do not fit. `inodes_per_group`: of the file system that
 * is to grow; 0: a new one is made. */
uint64_t image_size_for(struct tree_size files, uint64_t too_small, uint32_t inodes_per_group);

/* As image_size_for(), for the file system that is mounted on `dir`. `image` is its file, or
 * NULL if it is made again. Blocks. */
uint64_t image_size_needed(struct tree_size files, const char *dir, const char *image);

#endif /* NODE_WORKER_VOLUMES_IMAGE_SIZE_H */
