/* mirror/protocol/space.h - Decides how a thin copy shares its disk: its margin, the free space that its file
 * system shows, and when the space of deleted files goes back. Pure. Reasons: docs/decisions/mirrors.md. */
#ifndef MIRROR_PROTOCOL_SPACE_H
#define MIRROR_PROTOCOL_SPACE_H

#include "mirror/state/set.h"

/* In bytes. */
struct space_facts {
    uint64_t disk_free, disk_reserve; /* the second is --disk-min-free */
    uint64_t held, margin;            /* on the disk, by the image and by its margin */
    uint64_t reserved;                /* for both together, by the command */
    bool is_limited;                  /* the files may not take more than that */
    uint64_t files;                   /* in use in the volume's file system */
    bool is_full;                     /* it shows no free space, and so refuses writes */
    bool keeps_points;
    uint64_t points_used, points_budget;
};

/* Volumes leave the disk this much free space, and live on their margins below it. It is less than the
 * reserve, so points are deleted and the owner is told before a write fails. */
static inline uint64_t space_floor(uint64_t disk_reserve)
{
    return disk_reserve / 2;
}

/* Returns the length that the margin should have now. It grows only from space above the reserve. */
uint64_t space_margin(const struct space_facts *f);

/* Returns whether the image and its margin hold less than is reserved for them. */
bool space_lacks_reservation(const struct space_facts *f);

/* Returns how much the volume's files may grow. */
uint64_t space_allowance(const struct space_facts *f);

/* The same while a conversion copies files in. It may use only `room`, the disk's space above the whole reserve. */
uint64_t space_conversion_allowance(uint64_t room, uint64_t files, uint64_t held);

/* Trimming frees the space of deleted files. The state starts as zeros with each mount. */
struct trimming {
    /* What the image holds beyond its files although it is trimmed, such as the journal. */
    int64_t overhead;
    uint64_t held_at_start, most_files; /* of the last trim */
    mono_ns pauses_until;
    mono_ns refusal_counts_until;
};

/* Returns how many bytes to trim now, or 0. Call it only while no trim runs. */
uint64_t trimming_begin(struct trimming *t, const struct space_facts *f, mono_ns now);
/* Call it with each measurement, also while a trim runs. */
void trimming_follow(struct trimming *t, const struct space_facts *f, mono_ns now);
/* `is_complete`: it has found nothing more to trim. */
void trimming_end(struct trimming *t, const struct space_facts *f, bool is_complete, mono_ns now);

#endif /* MIRROR_PROTOCOL_SPACE_H */
