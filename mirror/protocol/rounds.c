/* Decides when the dirty data of a mounted volume is flushed. Each such flush is called a round.
 *
 * A write that is made just after round A begins is flushed only by the next round, B. It thus
 * waits for the duration of both A and B. By default, every write should be flushed within a
 * second, so a round may take at most half a second. To keep rounds that short, the amount of dirty
 * data is limited. */
#include "mirror/protocol/rounds.h"

#include "base/attr.h"

/* The time from the start of one periodic flush to the start of the next, on a busy volume. */
#define BUSY_PERIOD_NS (400 * NS_PER_MS)
#define IDLE_PERIOD_NS (500 * NS_PER_MS)
/* The minimum pause between two flushes of the volume. Without it, a process that waits for the
 * lock to mount or unmount the volume might starve. */
#define PAUSE_NS (2 * NS_PER_MS)
/* The amount of dirty data at which Shoal throttles a volume's writers. This is needed only on old
 * kernels; newer ones enforce a limit of 16 MiB themselves (see ext4.c). Shoal uses half of that,
 * because it has to poll, and writers can overshoot between two checks. */
#define DIRTY_MAX       (8 * MIB)
#define IGNORES_HOST_NS (5 * NS_PER_S)

mono_ns rounds_due(const struct rounds *r, uint32_t delay_s)
{
    /* Each write must be flushed within `delay_s`. Delays above 1 s are meant for slow disks, and a
     * quarter of such a delay is reserved for the flush itself. With a delay of 20 s, for example,
     * a flush begins every 15 s. */
    const mono_ns period = delay_s > 1   ? delay_s * NS_PER_S / 4 * 3
                           : r->was_idle ? IDLE_PERIOD_NS
                                         : BUSY_PERIOD_NS;

    return MAX(r->began + period, r->ended + PAUSE_NS);
}

/* Compares two estimates of the volume's dirty data with DIRTY_MAX. `b.unallocated` covers only
 * this volume, but misses overwrites of existing blocks. `b.of_host` includes overwrites, but is
 * the total of all file systems. To be safe, any growth of that total is attributed to this
 * volume. */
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
    /* Detect a false alarm: writers were throttled, but this volume had little to flush. The
     * host-wide count of dirty data must then have grown because of another file system. Ignore
     * that count for a while. */
    if (last.has_throttled && last.written < DIRTY_MAX / 4)
        r->ignores_host_until = last.ended + IGNORES_HOST_NS;
}
