/* base/time/cron.h - Parses schedules as in crontab(5), and "@every 90s", and finds when they are
 * due. Pure.
 *
 * Also "?" for any day, "fri-mon", a sixth field for seconds in front, and "CRON_TZ=ZONE" before all.
 *
 * When summer time begins, a time that is left out runs at the moment of the change; when it ends, a
 * time that is repeated runs once. A schedule for every hour follows the clock as it is. */
#ifndef BASE_TIME_CRON_H
#define BASE_TIME_CRON_H

#include "base/errmsg.h"
#include "base/time/time_zone.h"
#include "base/units.h"

enum cron_field {
    CRON_MINUTE,
    CRON_HOUR,
    CRON_DAY,
    CRON_MONTH,
    CRON_WEEKDAY,
    CRON_SECOND,
    CRON_FIELDS
};

struct cron {
    int64_t every_ns;             /* not 0: an interval; the rest is not used */
    uint64_t values[CRON_FIELDS]; /* a bit for each */
    bool either_day;              /* both day and weekday are restricted: one of them suffices */
};

/* The ZONE of a schedule that begins with CRON_TZ=ZONE or TZ=ZONE, for the caller to load; else empty. */
struct slice cron_zone(const char *text);

NODISCARD int cron_parse(const char *text, struct cron *out, struct errmsg *why); /* ERR_INVALID */

/* The first time later than `after`; 0: none, as for 30 February. */
wall_ns cron_next(const struct cron *c, const struct time_zone *z, wall_ns after);

#endif /* BASE_TIME_CRON_H */
