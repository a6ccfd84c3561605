/* Decides when the dirty data of a mounted volume is flushed. Each such flush is called a round.
 *
 * A write made just after a round has begun is flushed only by the end of the next round. To flush
 * every write within a second, no round may therefore take more than half a second. The amount of
 * dirty data is limited to keep rounds that short. */
#include "node/worker/mirror/protocol/rounds.h"

#include "base/attr.h"

#define BUSY_PERIOD_NS (400 * NS_PER_MS) /* from the start of one round to that of the next */
#define IDLE_PERIOD_NS (500 * NS_PER_MS)
/* The minimum pause between rounds. Without it, a process that waits for the lock to mount or
 * unmount the volume might starve. */
#define PAUSE_NS (2 * NS_PER_MS)
/* Newer kernels enforce a limit on a volume's dirty data (DIRTY_BYTES in ext4.c). On older
 * kernels, Shoal throttles the writers itself once DIRTY_MAX bytes are dirty. DIRTY_MAX is half
 * of DIRTY_BYTES, because more data becomes dirty between Shoal's periodic checks. */
#define DIRTY_MAX       (8 * MIB)
#define IGNORES_HOST_NS (5 * NS_PER_S)

mono_ns rounds_due(const struct rounds *r, uint32_t delay_s)
{
    /* `delay_s` is the time within which each write must be flushed. A value above 1 s is meant for
     * slow disks, so start the flush after three quarters of that time. The last quarter is left
     * for the flush to finish. */
    const mono_ns period = delay_s > 1   ? delay_s * NS_PER_S / 4 * 3
                           : r->was_idle ? IDLE_PERIOD_NS
                                         : BUSY_PERIOD_NS;

    return MAX(r->began + period, r->ended + PAUSE_NS);
}

/* The volume's own count of dirty data omits overwrites of existing blocks. Those show up only in
 * the total for the whole host, so assume that any growth of that total comes from this volume. */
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
    /* If the writers were throttled but the round found little to flush, the host's dirty data
     * belonged to another file system. Ignore the host's total for a while, so that this volume is
     * not throttled again for the same reason. */
    if (last.has_throttled && last.written < DIRTY_MAX / 4)
        r->ignores_host_until = last.ended + IGNORES_HOST_NS;
}
