/* Any file is refused, or a zone in which schedules go forward. */
#include "base/check.h"
#include "base/time/cron.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const wall_ns now = INT64_C(1800000000) * 1000000000;
    struct time_zone z;
    struct errmsg why;
    struct cron c;
    wall_ns next;

    if (time_zone_parse(slice_of(data, len), &z) < 0)
        return 0;
    CHECK(cron_parse("30 2 1 * *", &c, &why) == 0);
    next = cron_next(&c, &z, now);
    CHECK(next == 0 || next > now);
    return 0;
}
