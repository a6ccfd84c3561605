/* base/time/time_zone.h - Finds a time zone's offset from UTC in its TZif file (RFC 8536). Pure.
 *
 * The C library converts only for the zone of the process. Times are seconds since 1970, not before. */
#ifndef BASE_TIME_TIME_ZONE_H
#define BASE_TIME_TIME_ZONE_H

#include <stdint.h>

#include "base/attr.h"
#include "base/slice.h"

enum { MINUTE_S = 60, HOUR_S = 3600, DAY_S = 86400 };

struct zone_change { /* "M3.5.0/2": on the last Sunday of March at 2:00 */
    int64_t month, week, weekday, time;
};

/* Zeros are UTC. */
struct time_zone {
    const uint8_t *times, *type_of, *types; /* of the listed changes */
    size_t count;
    int64_t standard, summer; /* offsets after the last of them; equal: no summer time */
    struct zone_change begins, ends;
};

/* *out borrows `file`.  ERR_MALFORMED: also for leap seconds and rules by the day of the year, which
 * no zone of tzdata has */
NODISCARD int time_zone_parse(struct slice file, struct time_zone *out);

/* Local time minus UTC; at most a day and a few hours. */
int64_t time_zone_offset(const struct time_zone *z, int64_t at);

#endif /* BASE_TIME_TIME_ZONE_H */
