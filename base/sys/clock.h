/* base/sys/clock.h - Reads the wall clock and the monotonic clock of this host. */
#ifndef BASE_SYS_CLOCK_H
#define BASE_SYS_CLOCK_H

#include "base/units.h"

/* libuv's, because the simulator replaces libuv's clocks: a second way to read the time would make
 * simulated runs differ from each other. */
wall_ns clock_wall(void);

/* Never simulated, and in nanoseconds where clock_wall() has microseconds: for the runtime, whose
 * times are compared with those of files and of log lines. */
wall_ns clock_wall_exact(void);

/* Never simulated: for threads without a loop, and for tools. Code on a loop uses uv_hrtime(). */
mono_ns clock_mono(void);

#endif /* BASE_SYS_CLOCK_H */
