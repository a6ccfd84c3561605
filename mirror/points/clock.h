/* mirror/points/clock.h - Keeps the point clock, with which a volume's holder
 * timestamps rewind points. Pure.
 *
 * The point clock normally follows the wall clock. But it ignores a jump (a "step") of the wall
 * clock at first, because most wrong jumps are soon reverted. Meanwhile it advances with the
 * monotonic clock. If the jump lasts, the point clock switches to the new time. Only that switch
 * can move it backwards. */
#ifndef MIRROR_POINTS_CLOCK_H
#define MIRROR_POINTS_CLOCK_H

#include "base/units.h"

/* The clock that timestamps rewind points. Initialise it with zeros. Each offset is a wall time
 * minus the monotonic time:
 *   - `offset` is in use now.
 *   - `former_offset` was in use before this clock last adjusted to a jump of the wall clock.
 *   - `other_offset` results from a new jump, to which this clock has not adjusted yet. */
struct point_clock {
    wall_ns now; /* this clock's time; 0 before the first point_clock_advance() */
    int64_t offset, former_offset, other_offset;
    mono_ns agrees_since, differs_since;
    bool differs, has_former;
};

void point_clock_advance(struct point_clock *c, wall_ns wall, mono_ns now);

/* Returns whether the wall clock has jumped, and `c` should now be set to the new time. One of
 * these conditions is enough:
 *   - The jump happened at least `patience` ago.
 *   - The two clocks have now disagreed for as long as they had agreed before the jump.
 *   - The jump reverts the previous jump. */
bool point_clock_has_lasting_step(const struct point_clock *c, mono_ns now, mono_ns patience);

/* Sets `c` to the wall clock's new time after a jump. Returns true if this jump has reverted the
 * previous one. */
bool point_clock_follow(struct point_clock *c, mono_ns now);

#endif /* MIRROR_POINTS_CLOCK_H */
