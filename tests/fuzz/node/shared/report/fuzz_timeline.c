/* Whatever a file or a page holds, the timeline that merges it keeps its invariants, and can be saved and reported. */
#include "base/buf.h"
#include "base/check.h"
#include "node/shared/report/timeline_report.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void check(const struct timeline *t)
{
    const struct timeline_frame *f = t->frames.items;
    struct usage_report report;
    struct buf bytes;

    for (size_t i = 0; i < t->frames.count; i++) {
        CHECK(f[i].start % f[i].len == 0);
        CHECK(i == 0 || f[i - 1].start + f[i - 1].len <= f[i].start);
    }
    buf_init(&bytes, 256 * MIB);
    CHECK(fields_encode(&timeline_type, t, &bytes, NULL) == 0);
    CHECK(timeline_report(t, &(struct timeline_query){ 0, INT64_MAX, NULL, 2 }, &report) == 0);
    CHECK(fields_to_json_text(&usage_report_type, &report, FIELDS_JSON_PLAIN, &bytes) == 0);
    fields_deinit(&usage_report_type, &report);
    buf_deinit(&bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const int64_t now = 1800000000;
    struct timeline page, t = { 0 };

    if (fields_decode(&timeline_type, slice_of(data, len), &page, NULL) < 0)
        return 0;
    for (int64_t later = 0; later < TIMELINE_KEPT_S; later = 5 * later + 3600) {
        CHECK(timeline_merge(&t, &page, later == 0 ? timeline_shift(&page, now) : 0, now + later) ==
              0);
        CHECK(timeline_age(&t, now + later, TIMELINE_KEPT_S) == 0);
        check(&t);
    }
    fields_deinit(&timeline_type, &page);
    fields_deinit(&timeline_type, &t);
    return 0;
}
