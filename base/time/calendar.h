/* base/time/calendar.h - Converts between dates of the Gregorian calendar and days since
 * 1970-01-01. */
#ifndef BASE_TIME_CALENDAR_H
#define BASE_TIME_CALENDAR_H

#include <stdint.h>

struct civil {
    int64_t year;
    int64_t month, day; /* from 1 */
};

int64_t days_from_civil(struct civil c);
struct civil civil_from_days(int64_t days);

/* 0 = Sunday */
static inline int64_t weekday_from_days(int64_t days)
{
    return (days % 7 + 11) % 7;
}

#endif /* BASE_TIME_CALENDAR_H */
