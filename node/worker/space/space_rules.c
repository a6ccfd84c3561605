/* node/worker/space/space_rules.c - Decides when a disk is full, and which unused image goes next. */
#include "node/worker/space/space_rules.h"

#include "base/attr.h"

#define INODES_LIMIT_MAX UINT64_C(10000)

uint64_t disk_limit_bytes(const struct disk_limit *limit, const struct disk_usage *usage)
{
    return MIN(limit->bytes, usage->bytes / 100 * limit->percent);
}

static enum disk_level level_of(uint64_t left, uint64_t limit, enum disk_level before)
{
    if (left < limit || (before == DISK_FULL && left - limit < limit / 4))
        return DISK_FULL;
    return left - limit < limit ? DISK_LOW : DISK_OK;
}

enum disk_level disk_level_of(const struct disk_limit *limit, const struct disk_usage *usage,
                              enum disk_level before)
{
    uint64_t bytes = disk_limit_bytes(limit, usage);
    enum disk_level by_bytes = level_of(usage->free_bytes, bytes, before);
    enum disk_level by_inodes =
        level_of(usage->free_inodes, MIN(usage->inodes / 20, INODES_LIMIT_MAX), before);

    return bytes == 0 ? DISK_OK : MAX(by_bytes, by_inodes);
}

uint64_t points_share_of_disk(int64_t room, const uint64_t *used, size_t count)
{
    int64_t pool = MIN(room, INT64_MAX / 2);
    uint64_t share = 0, former;

    for (size_t i = 0; i < count; i++)
        pool += (int64_t)used[i];
    /* A volume may use less than its share of the pool. Each iteration gives such unused space
     * to the other volumes, until the share stops growing. */
    do {
        uint64_t rest = (uint64_t)MAX(pool, 0) / 2;
        size_t takers = 1;

        former = share;
        for (size_t i = 1; i < count; i++) {
            takers += used[i] >= former;
            rest -= used[i] < former ? used[i] : 0;
        }
        share = rest / takers;
    } while (share > former);
    return former;
}

size_t image_to_remove(const struct unused_image *images, size_t count,
                       const struct image_limits *limits, enum disk_level disk, wall_ns now)
{
    uint64_t bytes = 0;
    size_t oldest = 0;
    mono_ns age;

    for (size_t i = 0; i < count; i++) {
        bytes += images[i].bytes;
        if (images[i].used_at < images[oldest].used_at)
            oldest = i;
    }
    if (count == 0 || images[oldest].used_at > now)
        return count;
    age = (mono_ns)now - (mono_ns)images[oldest].used_at;
    if (age < limits->min_age)
        return count;
    return age >= limits->max_age || bytes > limits->max_bytes || disk != DISK_OK ? oldest : count;
}

void built_image_note(struct built_image *image, enum built_need need, mono_ns now)
{
    if (need == BUILT_IS_NEEDED)
        *image = (struct built_image){ .was_needed = true };
    else if (need == BUILT_IS_UNNEEDED && image->unneeded_since == 0)
        image->unneeded_since = now;
    image->need = need;
}

bool built_image_is_due(const struct built_image *image, const struct image_limits *limits,
                        enum disk_level disk, mono_ns now)
{
    mono_ns wait = image->was_needed ? limits->min_age : MAX(limits->min_age, BUILT_UNDEPLOYED_AGE);

    return image->need == BUILT_IS_UNNEEDED && now - image->unneeded_since >= wait &&
           (limits->max_age != MONO_NEVER || disk != DISK_OK);
}
