/* base/time/round_trip.h - Estimates the round-trip time to a peer, and from that how long to wait
 * for its answers.
 *
 * The round trip is the shortest of the last three samples. An average would not do: one answer of a
 * peer that was stopped for seconds would slow down the detection of its failure for a minute. */
#ifndef BASE_TIME_ROUND_TRIP_H
#define BASE_TIME_ROUND_TRIP_H

#include <stdint.h>

#include "base/units.h"

#define ROUND_TRIP_MAX_NS (2 * NS_PER_S) /* a longer one counts as this, which bounds every wait */

struct round_trip {
    uint32_t samples[3]; /* ns, the newest first; 0 = none */
};

void round_trip_add(struct round_trip *r, mono_ns sample);
mono_ns round_trip_get(const struct round_trip *r);       /* 0 = not measured */
bool round_trip_is_confirmed(const struct round_trip *r); /* it has more than one sample */

/* The time of `trips` round trips, but at least `floor`. */
mono_ns round_trip_wait(mono_ns floor, unsigned trips, mono_ns round_trip);

#endif /* BASE_TIME_ROUND_TRIP_H */
