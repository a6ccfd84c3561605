/* tests/unit/mirror/protocol/support_past.h - Gives the pair of copies some points. */
#ifndef TESTS_UNIT_MIRROR_PROTOCOL_SUPPORT_PAST_H
#define TESTS_UNIT_MIRROR_PROTOCOL_SUPPORT_PAST_H

#include "tests/unit/mirror/protocol/support_pair.h"

static const uint8_t zeros[IMAGE_LEN];

static inline wall_ns wall_now(void)
{
    return FIRST_TIME + (wall_ns)pair.now - pair.set_back;
}

static inline void take(void)
{
    points_take_now(HOLDER_REPLICA);
    pair_run(50);
    pair_forget_costs();
}

/* Has a point of the blank image, and a current one with data in the first sectors. */
static inline void begin(size_t sectors)
{
    pair_begin(DAY_OF_POINTS);
    (void)pair_write(0, sectors, 1);
    take();
}

static inline void deliver(struct side *to, uint8_t kind, uint64_t at, uint64_t value, size_t len)
{
    pair_deliver(to, (struct message){ kind, at, value, slice_of(zeros, len) });
    pair_settle(to);
}

#endif /* TESTS_UNIT_MIRROR_PROTOCOL_SUPPORT_PAST_H */
