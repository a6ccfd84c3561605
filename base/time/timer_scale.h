/* base/time/timer_scale.h - Lets a test shorten the product's pauses, so that it need not wait
 * for the real clock.
 *
 * Scale only a pause after which the product does something by itself: an interval, the wait
 * before a retry, a batching delay. Never scale a time limit for another process, because a test
 * does not make that process faster. Release builds ignore the setting. */
#ifndef BASE_TIME_TIMER_SCALE_H
#define BASE_TIME_TIMER_SCALE_H

#include "base/attr.h"
#include "base/units.h"

#define TIMER_SCALE_VARIABLE "SHOAL_TEST_TIMER_PERCENT"

/* Sets the scale from the environment variable's value, which may be NULL. Call it before any
 * thread starts. Returns false if the text is not a number from 1 to 100. */
NODISCARD bool timer_scale_set(const char *percent);

/* Returns "NAME=value" for the environment of a child process, or NULL if the timers are not
 * scaled. */
const char *timer_scale_variable(void);

mono_ns timer_scaled(mono_ns pause);

#endif /* BASE_TIME_TIMER_SCALE_H */
