/* Remembers the last failures of a service or a container. The times may come from another node, so any
 * value is possible. */
#include "node/shared/object/crash_times.h"

#define SAME_MOMENT_NS (4 * (int64_t)NS_PER_S) /* below the default delay of a restart */
#define QUIET_MIN_NS   (900 * (int64_t)NS_PER_S)

FIELDS_DEFINE(crash_times, CRASH_TIMES_FIELDS);

/* The time from one failure to a later one. It is at most the window, so that sums cannot overflow. */
static int64_t gap(wall_ns earlier, wall_ns later)
{
    return earlier <= 0 ? CRASH_WINDOW_NS : MIN(MAX(later, earlier) - earlier, CRASH_WINDOW_NS);
}

void crash_times_add(struct crash_times *c, wall_ns at, bool is_out_of_memory)
{
    wall_ns *const newest_first[] = { &c->last, &c->previous, &c->third };

    if (at <= 0)
        return;
    if (is_out_of_memory)
        c->out_of_memory = MAX(c->out_of_memory, at);
    for (size_t i = 0; i < ARRAY_LEN(newest_first); i++)
        if (gap(MIN(*newest_first[i], at), MAX(*newest_first[i], at)) < SAME_MOMENT_NS)
            return;
    for (size_t i = 0; i < ARRAY_LEN(newest_first); i++) {
        const wall_ns other = *newest_first[i];

        *newest_first[i] = MAX(other, at);
        at = MIN(other, at);
    }
}

bool crash_times_repeat(const struct crash_times *c, wall_ns since)
{
    return c->third > since && gap(c->third, c->last) < CRASH_WINDOW_NS;
}

/* The quiet time must outlast the next life of a program that still fails, so it is three times the longer of
 * the last two gaps. With fewer than three failures, the length of a life is unknown, and the wait is longest. */
wall_ns crash_times_quiet_at(const struct crash_times *c)
{
    const int64_t life = MAX(gap(c->third, c->previous), gap(c->previous, c->last));

    return MIN(c->last, INT64_MAX - CRASH_WINDOW_NS) +
           MIN(MAX(3 * life, QUIET_MIN_NS), CRASH_WINDOW_NS);
}
