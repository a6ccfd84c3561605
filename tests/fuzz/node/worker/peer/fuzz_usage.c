/* Whatever a node tells of its tasks' usage can be passed on as JSON. */
#include "base/buf.h"
#include "base/check.h"
#include "node/shared/report/usage.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct node_usage usage = { 0 };
    struct buf text;

    if (fields_decode(&node_usage_type, slice_of(data, len), &usage, NULL) < 0)
        return 0;
    buf_init(&text, 64 * MIB);
    CHECK(fields_to_json_text(&node_usage_type, &usage, FIELDS_JSON_PLAIN, &text) == 0);
    buf_deinit(&text);
    fields_deinit(&node_usage_type, &usage);
    return 0;
}
