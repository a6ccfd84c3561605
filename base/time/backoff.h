/* base/time/backoff.h - Computes how long to wait before the next try, from the number of failures in a row
 * or from the time that the last try took. */
#ifndef BASE_TIME_BACKOFF_H
#define BASE_TIME_BACKOFF_H

#include <stdint.h>

#include "base/units.h"

/* `first`, then twice as long after each further failure, up to `max`. No failure counts as one. */
mono_ns backoff_doubling(mono_ns first, mono_ns max, uint64_t failures);

/* `step` for each failure, up to `max`. No failure counts as one. */
mono_ns backoff_linear(mono_ns step, mono_ns max, uint64_t failures);

/* The pause after periodic work that `took` so long, which lets it use one part in `share` of the
 * time. It is between `min` and `max`. */
mono_ns backoff_for_share(mono_ns min, mono_ns max, unsigned share, mono_ns took);

#endif /* BASE_TIME_BACKOFF_H */
