/* node/worker/mirror/points/clock.h - Keeps the clock that timestamps a volume's points. It runs on
 * the holder, the node that mounts the volume. Pure.
 *
 * This clock normally follows the wall clock. When the wall clock jumps (a "step"), this clock
 * waits before adopting the new time, because most wrong steps are soon reverted. While waiting, it
 * advances with the monotonic clock. It goes backwards only when it adopts a step. */
#ifndef NODE_WORKER_MIRROR_POINTS_CLOCK_H
#define NODE_WORKER_MIRROR_POINTS_CLOCK_H

#include <stdbool.h>

#include "base/units.h"

/* Initialise with zeros. An offset describes one setting of the wall clock: it is the wall time
 * minus the monotonic time. This clock uses `offset`, and used `former_offset` before it last
 * adopted a jump. `other_offset` is a new setting that it has not adopted yet. */
struct point_clock {
    wall_ns now; /* this clock's time; 0 before the first point_clock_advance() */
    int64_t offset, former_offset, other_offset;
    mono_ns agrees_since, differs_since;
    bool differs, has_former;
};

void point_clock_advance(struct point_clock *c, wall_ns wall, mono_ns now);

/* Returns whether the wall clock has jumped, and this clock should now adopt the new time. One of
 * these conditions is enough:
 *   - The new setting has lasted for the duration `patience`.
 *   - The new setting has lasted as long as the old one did.
 *   - The jump reverts the previous jump. */
bool point_clock_has_lasting_step(const struct point_clock *c, mono_ns now, mono_ns patience);

/* Adopts the wall clock's time after a step. Returns whether this reverts the previous step. */
bool point_clock_follow(struct point_clock *c, mono_ns now);

#endif /* NODE_WORKER_MIRROR_POINTS_CLOCK_H */
