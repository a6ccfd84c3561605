/* Whatever a node reports, the findings can be shown. */
#include "base/check.h"
#include "node/manager/explain/node_report.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct node_probe probes[] = { { .result = PROBE_ANSWERED }, { .result = PROBE_ANSWERED } };
    const struct survey survey = { { probes, ARRAY_LEN(probes) } };
    struct cluster_health health = { 0 };
    struct buf text;

    if (fields_decode(&node_report_type, slice_of(data, len), &probes[0].report, NULL) < 0)
        return 0;
    buf_init(&text, 64 * MIB);
    CHECK(survey_check(&survey, &health) == 0);
    CHECK(fields_to_json_text(&cluster_health_type, &health, FIELDS_JSON_PLAIN, &text) == 0);
    CHECK(fields_to_json_text(&survey_type, &survey, FIELDS_JSON_PLAIN, &text) == 0);
    buf_deinit(&text);
    fields_deinit(&cluster_health_type, &health);
    fields_deinit(&node_report_type, &probes[0].report);
    return 0;
}
