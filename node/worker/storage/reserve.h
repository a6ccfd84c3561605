/* node/worker/storage/reserve.h - Keeps copies out of the space that --disk-min-free reserves. Blocks.
 *
 * A writer asks for room if it knows its size, and looks at the disk again while it writes: its data may
 * have grown, and other writers share the disk. */
#ifndef NODE_WORKER_STORAGE_RESERVE_H
#define NODE_WORKER_STORAGE_RESERVE_H

#include "node/worker/space/space_rules.h"

/* Whether a file system that was found to be full is still full. */
bool reserve_is_still_full(const char *dir, const struct disk_limit *min_free);

/* The bytes above the reserve on the file system of `dir`, at most INT64_MAX; none if inodes are short. */
uint64_t reserve_room(const char *dir, const struct disk_limit *min_free);

struct disk_space {
    uint64_t free, reserve; /* bytes; INT64_MAX and 0 if the file system does not tell */
};
struct disk_space reserve_measure(const char *dir, const struct disk_limit *min_free);

/* Returns a limit for the file system of `dir` that leaves `bytes` more than `min_free`. */
struct disk_limit reserve_raised(const char *dir, const struct disk_limit *min_free,
                                 uint64_t bytes);

/* Whether `bytes` more on the file system of `dir` leave `min_free`, which may be NULL. */
bool reserve_has_room(const char *dir, uint64_t bytes, const struct disk_limit *min_free);

/* Returns the milliseconds until the next check of free space, for use while a program writes to
 * `dir`. Returns 0 if the free space is already down to `min_free`, or if inodes are short. */
int reserve_wait_ms(const char *dir, const struct disk_limit *min_free);

/* Whether the file system of `dir` accepts a request to allocate space, but allocates none, as ZFS does. */
bool reserve_is_ignored(const char *dir);

/* Whether so many more files can be created there. No reserve applies. */
bool reserve_has_inodes(const char *dir, uint64_t count);

#endif /* NODE_WORKER_STORAGE_RESERVE_H */
