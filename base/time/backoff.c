/* The products are compared by division, so that no number of failures overflows them. */
#include "base/time/backoff.h"

#include "base/attr.h"

mono_ns backoff_doubling(mono_ns first, mono_ns max, uint64_t failures)
{
    uint64_t doublings = failures == 0 ? 0 : failures - 1;

    if (first == 0)
        return 0;
    return doublings >= 64 || first > max >> doublings ? max : first << doublings;
}

mono_ns backoff_linear(mono_ns step, mono_ns max, uint64_t failures)
{
    uint64_t steps = failures == 0 ? 1 : failures;

    return step > max / steps ? max : step * steps;
}

mono_ns backoff_for_share(mono_ns min, mono_ns max, unsigned share, mono_ns took)
{
    return MAX(min, backoff_linear(took, max, share));
}
