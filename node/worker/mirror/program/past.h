/* node/worker/mirror/program/past.h - Copies the sectors that have changed since a point, with the
 * content that they had then, into a file. Blocks. */
#ifndef NODE_WORKER_MIRROR_PROGRAM_PAST_H
#define NODE_WORKER_MIRROR_PROGRAM_PAST_H

#include "node/worker/mirror/point_files.h"

struct past {
    struct point_files files;
    struct point_reader reader;
    struct point from;
    unsigned restarts;
    uint64_t size;
    uint8_t *copied;  /* a bit for each sector */
    uint64_t written; /* bytes */
    uint64_t zeros;   /* of those */

    /* The caller may set these after past_open(). */
    uint64_t written_max;
    uint8_t *first_sector; /* if not NULL, that sector is copied here instead of to the target */
    struct slice unused;   /* a bitmap of the sectors to skip if they were zeros at the point */
    bool skips_zeros;      /* the target reads as zeros where nothing was written */
};

NODISCARD int past_open(struct past *p, const char *dir, const struct point *from,
                        struct errmsg *why);

void past_close(struct past *p);

/* Copies all that the points have recorded by now to `target`, each sector at its offset. A later call
 * continues with what was added. With a `target` of -1, it only counts the bytes. */
NODISCARD int past_copy(struct past *p, int target, struct errmsg *why);

static inline bool past_has(const struct past *p, uint64_t sector)
{
    return (p->copied[sector / 8] >> (sector % 8) & 1) != 0;
}

/* The target has content for the sector that no record may replace. */
static inline void past_set(struct past *p, uint64_t sector)
{
    p->copied[sector / 8] |= (uint8_t)(1u << (sector % 8));
}

#endif /* NODE_WORKER_MIRROR_PROGRAM_PAST_H */
