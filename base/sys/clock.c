#include "base/sys/clock.h"

#include <time.h>

#include "base/check.h"

wall_ns clock_wall_exact(void)
{
    struct timespec t;

    CHECK(clock_gettime(CLOCK_REALTIME, &t) == 0);
    return (wall_ns)t.tv_sec * (wall_ns)NS_PER_S + t.tv_nsec;
}

mono_ns clock_mono(void)
{
    struct timespec t;

    CHECK(clock_gettime(CLOCK_MONOTONIC, &t) == 0);
    return (mono_ns)t.tv_sec * NS_PER_S + (mono_ns)t.tv_nsec;
}
