/* node/worker/mirror/points/clock.h - Keeps the clock by which a holder names its points. Pure.
 *
 * It follows the wall clock, but it does not follow a step at once: most steps that are not corrections are soon taken back.
 * Meanwhile it runs on by the monotonic clock. Between two steps that it follows, it never goes backwards. */
#ifndef NODE_WORKER_MIRROR_POINTS_CLOCK_H
#define NODE_WORKER_MIRROR_POINTS_CLOCK_H

#include <stdbool.h>

#include "base/units.h"

/* It starts as zeros. An offset is a wall time less the monotonic time. */
struct point_clock {
    wall_ns now; /* 0: it has not been read */
    int64_t offset, former_offset, other_offset;
    mono_ns agrees_since, differs_since;
    bool differs, has_former;
};

void point_clock_advance(struct point_clock *c, wall_ns wall, mono_ns now);

/* Returns whether the wall clock has made a step that is to be followed now: one that has lasted for `patience`, or for as
 * long as the time before it, or one that takes the last step back. */
bool point_clock_has_lasting_step(const struct point_clock *c, mono_ns now, mono_ns patience);

/* Follows the wall clock, which differs. Returns whether this takes the last step back. */
bool point_clock_follow(struct point_clock *c, mono_ns now);

#endif /* NODE_WORKER_MIRROR_POINTS_CLOCK_H */
