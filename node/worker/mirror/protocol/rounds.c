/* Decides when a mounted volume is written back.
 *
 * A write that just misses a round is flushed by the end of the next round. That takes at most a
 * second if no round takes more than half a second, which is why the amount of dirty data is
 * limited too. */
#include "node/worker/mirror/protocol/rounds.h"

#include "base/attr.h"

#define BUSY_PERIOD_NS (400 * NS_PER_MS) /* from the start of one round to that of the next */
#define IDLE_PERIOD_NS (500 * NS_PER_MS)
/* The minimum pause between rounds. Without it, a process that waits for the lock to mount or
 * unmount the volume might starve. */
#define PAUSE_NS (2 * NS_PER_MS)
/* Writers are throttled at this much dirty data. It is half of the limit used on newer kernels,
 * because writers continue until the next check. */
#define DIRTY_MAX       (8 * MIB)
#define IGNORES_HOST_NS (5 * NS_PER_S)

mono_ns rounds_due(const struct rounds *r, uint32_t delay_s)
{
    /* Users allow a write-back delay above 1 s for slow disks, where a round takes long. A quarter
     * of such a delay is therefore reserved for the round itself. */
    const mono_ns period = delay_s > 1   ? delay_s * NS_PER_S / 4 * 3
                           : r->was_idle ? IDLE_PERIOD_NS
                                         : BUSY_PERIOD_NS;

    return MAX(r->began + period, r->ended + PAUSE_NS);
}

/* Overwrites show up only in the host's total of dirty data, so any growth of that total may come
 * from this volume. */
bool rounds_must_throttle(struct rounds *r, struct dirty_data b, mono_ns now)
{
    r->least_of_host = MIN(r->least_of_host, b.of_host);
    return b.unallocated >= DIRTY_MAX ||
           (now >= r->ignores_host_until && b.of_host - r->least_of_host >= DIRTY_MAX);
}

void rounds_end(struct rounds *r, struct round last)
{
    r->began = last.began;
    r->ended = last.ended;
    r->was_idle = last.written == 0;
    r->least_of_host = last.dirty_of_host;
    /* A throttled round that wrote little shows that the dirty data belonged to another file
     * system. Ignore the host's total for a while, so that it does not keep throttling this
     * volume. */
    if (last.has_throttled && last.written < DIRTY_MAX / 4)
        r->ignores_host_until = last.ended + IGNORES_HOST_NS;
}
