/* Implements the clock that timestamps points. It tracks the wall clock, but ignores a jump of the
 * wall clock until the new time has persisted for a while. */
#include "mirror/points/clock.h"

#include "base/attr.h"

/* If the wall clock jumps by at most this much, the jump counts as drift, and the point clock
 * adjusts to it at once. */
#define TOLERANCE_NS (2 * (int64_t)NS_PER_S)

static bool is_near(int64_t a, int64_t b)
{
    return a - b <= TOLERANCE_NS && b - a <= TOLERANCE_NS;
}

void point_clock_advance(struct point_clock *c, wall_ns wall, mono_ns now)
{
    const int64_t offset = wall - (int64_t)now;
    wall_ns time;

    if (c->now == 0)
        *c = (struct point_clock){ .offset = offset, .agrees_since = now };
    if (is_near(offset, c->offset)) {
        c->offset = offset;
        c->differs = false;
    } else {
        if (!c->differs || !is_near(offset, c->other_offset))
            c->differs_since = now;
        c->other_offset = offset;
        c->differs = true;
    }
    time = (int64_t)now + c->offset;
    /* Never go backwards: if `time` is before c->now, advance slightly instead. The step is 2 ns,
     * so that a timestamp fits between two readings. If two writes get T and T + 2 ns, a rewind
     * point between them can get T + 1 ns. */
    c->now = time >= c->now ? time : c->now + 2;
}

static bool is_taken_back(const struct point_clock *c)
{
    return c->has_former && is_near(c->other_offset, c->former_offset);
}

bool point_clock_has_lasting_step(const struct point_clock *c, mono_ns now, mono_ns patience)
{
    return c->differs &&
           (is_taken_back(c) ||
            now - c->differs_since >= MIN(patience, c->differs_since - c->agrees_since));
}

bool point_clock_follow(struct point_clock *c, mono_ns now)
{
    const bool takes_back = is_taken_back(c);

    *c = (struct point_clock){ .now = (int64_t)now + c->other_offset,
                               .offset = c->other_offset,
                               .former_offset = c->offset,
                               .has_former = !takes_back,
                               .agrees_since = takes_back ? 0 : c->differs_since };
    return takes_back;
}
