/* Any text is a schedule whose next time is later, or is refused with a reason. */
#include <string.h>

#include "base/check.h"
#include "base/time/cron.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const wall_ns now = INT64_C(1800000000) * 1000000000;
    struct errmsg why = { "" };
    char text[256] = "";
    struct cron c;
    wall_ns next;

    if (len > 0)
        memcpy(text, data, MIN(len, sizeof(text) - 1));
    if (cron_parse(text, &c, &why) < 0) {
        CHECK(why.text[0] != '\0');
        return 0;
    }
    next = cron_next(&c, &(struct time_zone){ 0 }, now);
    CHECK(next == 0 || next > now);
    return 0;
}
