#include "base/sys/clock.h"

#include <time.h>

#include <uv.h>

#include "base/check.h"

wall_ns clock_wall(void)
{
    uv_timeval64_t now;

    CHECK(uv_gettimeofday(&now) == 0); /* fails for a bad pointer only */
    return now.tv_sec * (wall_ns)NS_PER_S + (wall_ns)now.tv_usec * 1000;
}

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
