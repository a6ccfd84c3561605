#include "base/time/round_trip.h"

#include <assert.h>
#include <stddef.h>

#include "base/attr.h"

static_assert(ROUND_TRIP_MAX_NS <= UINT32_MAX, "a sample fits");

void round_trip_add(struct round_trip *r, mono_ns sample)
{
    for (size_t i = ARRAY_LEN(r->samples) - 1; i > 0; i--)
        r->samples[i] = r->samples[i - 1];
    r->samples[0] = (uint32_t)MIN(MAX(sample, 1), ROUND_TRIP_MAX_NS);
}

mono_ns round_trip_get(const struct round_trip *r)
{
    uint32_t shortest = r->samples[0];

    for (size_t i = 1; i < ARRAY_LEN(r->samples) && r->samples[i] != 0; i++)
        shortest = MIN(shortest, r->samples[i]);
    return shortest;
}

bool round_trip_is_confirmed(const struct round_trip *r)
{
    return r->samples[1] != 0;
}

mono_ns round_trip_wait(mono_ns floor, unsigned trips, mono_ns round_trip)
{
    return MAX(floor, trips * MIN(round_trip, ROUND_TRIP_MAX_NS));
}
