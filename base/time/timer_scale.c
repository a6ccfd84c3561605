/* base/time/timer_scale.c - Stores the timer scale, a percentage that tests set to make this
 * process's timers expire sooner. */
#include "base/time/timer_scale.h"

#include <stdio.h>

#include "base/text/parse.h"

#define REAL_PERCENT 100

static uint64_t scale = REAL_PERCENT;
static char variable[sizeof(TIMER_SCALE_VARIABLE "=100")];

bool timer_scale_set(const char *percent)
{
    uint64_t value = REAL_PERCENT;

#ifndef SHOAL_DCHECK
    percent = NULL;
#endif
    if (percent != NULL && !parse_uint(percent, 1, REAL_PERCENT, &value))
        return false;
    scale = value;
    (void)snprintf(variable, sizeof(variable), TIMER_SCALE_VARIABLE "=%u",
                   (unsigned)(uint8_t)value);
    return true;
}

const char *timer_scale_variable(void)
{
    return scale == REAL_PERCENT ? NULL : variable;
}

mono_ns timer_scaled(mono_ns pause)
{
    return pause / REAL_PERCENT * scale + pause % REAL_PERCENT * scale / REAL_PERCENT;
}
