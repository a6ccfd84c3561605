/* chaos/scenario/shaper.h - Decides what a bad network link does to each packet: whether it is
 * lost, late, repeated or damaged.
 *
 * One per direction. It decides only; chaos/lab carries the packets, a simulator may too. */
#ifndef CHAOS_SCENARIO_SHAPER_H
#define CHAOS_SCENARIO_SHAPER_H

#include "base/prng.h"
#include "chaos/scenario/scenario.h"

struct shaper {
    const int64_t *options; /* by enum fault_option; 0 = does not happen; borrowed */
    struct prng prng;
    mono_ns free_at; /* when the packets before have left, by the bandwidth */
    mono_ns last_at; /* when the last one arrives: only `reorder` lets others overtake it */
};

struct shaped {
    mono_ns at;          /* when it arrives */
    int64_t damaged_bit; /* to be flipped; -1 = none */
};

void shaper_init(struct shaper *s, const int64_t *options, uint64_t seed);

/* How often a packet arrives: 0 to 2 times, as in `out`. */
size_t shaper_pass(struct shaper *s, mono_ns now, size_t len, struct shaped out[2]);

#endif /* CHAOS_SCENARIO_SHAPER_H */
