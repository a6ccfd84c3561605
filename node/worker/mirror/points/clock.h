/* node/worker/mirror/points/clock.h - Keeps the clock by which a holder names its points. Pure.
 *
 * This clock follows the wall clock, but follows a step (a jump) only after a delay, because most
 * wrong steps are soon reverted. Meanwhile it advances with the monotonic clock. It goes backwards
 * only when it follows a step. */
#ifndef NODE_WORKER_MIRROR_POINTS_CLOCK_H
#define NODE_WORKER_MIRROR_POINTS_CLOCK_H

#include <stdbool.h>

#include "base/units.h"

/* Initialise with zeros. Each offset is a wall time minus the monotonic time. */
struct point_clock {
    wall_ns now; /* 0 before the first point_clock_advance() */
    int64_t offset, former_offset, other_offset;
    mono_ns agrees_since, differs_since;
    bool differs, has_former;
};

void point_clock_advance(struct point_clock *c, wall_ns wall, mono_ns now);

/* Returns whether to follow a step of the wall clock now. That is so if the step has lasted for
 * `patience`, has lasted as long as the setting before it, or reverts the last step. */
bool point_clock_has_lasting_step(const struct point_clock *c, mono_ns now, mono_ns patience);

/* Adopts the wall clock's time after a step. Returns whether this reverts the previous step. */
bool point_clock_follow(struct point_clock *c, mono_ns now);

#endif /* NODE_WORKER_MIRROR_POINTS_CLOCK_H */
