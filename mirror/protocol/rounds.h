/* mirror/protocol/rounds.h - Decides when the dirty data of a mounted volume is
 * flushed, and whether programs that write to the volume are throttled during the flush. Pure.
 *
 * A "round" is one such flush, and covers everything that was written before it began. The volume's
 * "write delay" is the time within which each write has to be flushed. */
#ifndef MIRROR_PROTOCOL_ROUNDS_H
#define MIRROR_PROTOCOL_ROUNDS_H

#include "base/units.h"

/* Two measurements, in bytes, from which Shoal estimates how much dirty data a volume has. They are
 * needed only on kernels that cannot enforce a limit per volume. */
struct dirty_data {
    /* The volume's dirty bytes for which no disk blocks are allocated yet. This counts no other
     * file system's data, but it misses data that overwrites existing blocks. */
    uint64_t unallocated;
    uint64_t of_host; /* the dirty data of all file systems */
};

/* Initialise with zeros. */
struct rounds {
    mono_ns began, ended; /* when the last round of write-back began and ended */
    bool was_idle;
    /* The lowest host-wide total of dirty bytes seen since the volume's last flush. */
    uint64_t least_of_host;
    mono_ns ignores_host_until;
};

/* Returns when the next flush of the volume must begin. `delay_s` is how long a write may stay
 * unflushed. */
mono_ns rounds_due(const struct rounds *r, uint32_t delay_s);

/* Returns whether there is so much dirty data that the volume must be flushed now, and its writers
 * throttled during the flush. */
bool rounds_must_throttle(struct rounds *r, struct dirty_data b, mono_ns now);

struct round {
    mono_ns began, ended;
    bool has_throttled;
    uint64_t written;       /* bytes written since the end of the previous flush */
    uint64_t dirty_of_host; /* the dirty bytes of all file systems when this flush ended */
};
void rounds_end(struct rounds *r, struct round last);

#endif /* MIRROR_PROTOCOL_ROUNDS_H */
