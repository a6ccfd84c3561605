/* node/worker/space/space_rules.h - Decides when a disk counts as full, how much space a volume's
 * points (its saved past states) may use, and which unused image is removed next. Pure. */
#ifndef NODE_WORKER_SPACE_SPACE_RULES_H
#define NODE_WORKER_SPACE_SPACE_RULES_H

#include <stddef.h>
#include <stdint.h>

#include "base/units.h"

struct disk_limit { /* of free space; the smaller of the two counts */
    uint64_t bytes;
    unsigned percent;
};

struct disk_usage {
    uint64_t bytes, free_bytes;
    uint64_t inodes, free_inodes; /* both 0: the file system has no fixed number */
};

enum disk_level {
    DISK_OK,
    DISK_LOW,  /* less than twice the limit is free: unused images are removed */
    DISK_FULL, /* less than the limit, until there is a quarter more: also, no new tasks */
};

uint64_t disk_limit_bytes(const struct disk_limit *limit, const struct disk_usage *usage);

/* The limit of inodes is 5%, at most 10 000. A limit of 0 bytes turns both off. */
enum disk_level disk_level_of(const struct disk_limit *limit, const struct disk_usage *usage,
                              enum disk_level before);

/* Divides disk space among `count` volumes for their points (saved past states), and returns the
 * share of volume 0 in bytes. Volumes whose label sets an explicit limit do not take part.
 *
 * `room` is the free space above the configured minimum. `used[i]` is the space that the points of
 * volume i use now. Together, the volumes get half of the space that would be available without any
 * of these points: (`room` + the sum of `used`) / 2. The shares are equal, except that space which
 * one volume does not use goes to the others. */
uint64_t points_share_of_disk(int64_t room, const uint64_t *used, size_t count);

struct image_limits {
    mono_ns min_age;    /* since its last use: a younger image always stays */
    mono_ns max_age;    /* an older one is always removed */
    uint64_t max_bytes; /* of all unused images together */
};

struct unused_image {
    char id[72]; /* "sha256:.." */
    uint64_t bytes;
    wall_ns used_at;
};

/* The index of the least recently used image if it should be removed, else `count`. */
size_t image_to_remove(const struct unused_image *images, size_t count,
                       const struct image_limits *limits, enum disk_level disk, wall_ns now);

/* --- Images that deploys have built */

/* A deploy may build for hours between making an image and naming it in a service. */
#define BUILT_UNDEPLOYED_AGE (24 * 3600 * NS_PER_S)

enum built_need { BUILT_NEED_UNKNOWN, BUILT_IS_NEEDED, BUILT_IS_UNNEEDED };

/* All zero when it is first seen, and again when a deploy announces that it will use it. */
struct built_image {
    enum built_need need; /* at the last look */
    bool was_needed;
    mono_ns unneeded_since; /* 0: no answer has said so since it was needed */
};

void built_image_note(struct built_image *image, enum built_need need, mono_ns now);
bool built_image_is_due(const struct built_image *image, const struct image_limits *limits,
                        enum disk_level disk, mono_ns now);

#endif /* NODE_WORKER_SPACE_SPACE_RULES_H */
