/* mirror/program/past.h - Copies the sectors that have changed since a point, with the
 * content that they had then, into a file. Blocks. */
#ifndef MIRROR_PROGRAM_PAST_H
#define MIRROR_PROGRAM_PAST_H

#include "mirror/point_files.h"

struct past {
    struct point_files files;
    struct point_reader reader;
    struct point from;
    unsigned restarts;
    uint64_t size;
    /* A bitmap with one bit per sector. past_copy() skips the sectors whose bit is set. */
    uint8_t *copied;
    uint64_t written; /* bytes copied so far */
    /* How many of the `written` bytes are in sectors that the undo log records as all zeros. */
    uint64_t zeros;
    uint8_t *extents; /* a bitmap of the extents that have any of the `written` bytes */

    /* The caller may set these after past_open(). */
    uint64_t written_max;
    uint8_t *first_sector; /* if not NULL, sector 0 is copied here instead of to the target file */
    /* A bitmap of the sectors that were free in the file system at the rewind point `from`.
     * past_copy() skips such a sector if its old content is all zeros. */
    struct slice unused;
    bool skips_zeros; /* do not write zeros, because the target file reads as zeros already */
};

NODISCARD int past_open(struct past *p, const char *dir, const struct point *from,
                        struct errmsg *why);

void past_close(struct past *p);

/* Copies the old content of every sector that has changed since the rewind point `p->from`. Each
 * sector goes to its own offset in the file `target`. A further call copies the sectors that have
 * changed in the meantime. If `target` is -1, the bytes are only counted. */
NODISCARD int past_copy(struct past *p, int target, struct errmsg *why);

/* Returns how much disk space a thin image lacks for the copied sectors. It takes space in whole extents. */
uint64_t past_missing_space(const struct past *p, int image);

static inline bool past_has(const struct past *p, uint64_t sector)
{
    return (p->copied[sector / 8] >> (sector % 8) & 1) != 0;
}

/* Marks the sector as done, so that past_copy() will not overwrite it in the target file. */
static inline void past_set(struct past *p, uint64_t sector)
{
    p->copied[sector / 8] |= (uint8_t)(1u << (sector % 8));
}

#endif /* MIRROR_PROGRAM_PAST_H */
