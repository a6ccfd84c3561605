/* Whatever a machine prints is read, and judged, without harm. */
#include "base/check.h"
#include "node/client/setup/checks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct errmsg why = { "" };
    struct facts f;

    (void)facts_have_started(slice_of(data, len));
    if (!facts_parse(slice_of(data, len), &f))
        return 0;
    if (checks_of_newcomer(&f, (wall_ns)NS_PER_S, 2 * (wall_ns)NS_PER_S, "h1:2377", &why) < 0)
        CHECK(why.text[0] != '\0');
    CHECK(strlen(checks_address(&f)) < FACT_CAP);
    (void)checks_runs_version(&f, "0.4.0");
    return 0;
}
