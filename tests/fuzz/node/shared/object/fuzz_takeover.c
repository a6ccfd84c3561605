/* The input as the choice that a takeover has stored. */
#include "base/buf.h"
#include "base/check.h"
#include "node/shared/object/takeover.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct takeover t, again;
    struct buf bytes;

    if (fields_decode(&takeover_type, slice_of(data, len), &t, NULL) < 0)
        return 0;
    buf_init(&bytes, 64 * MIB);
    CHECK(fields_encode(&takeover_type, &t, &bytes, NULL) == 0);
    CHECK(fields_decode(&takeover_type, buf_slice(&bytes), &again, NULL) == 0);
    CHECK(fields_equal(&takeover_type, &t, &again));
    fields_deinit(&takeover_type, &again);
    fields_deinit(&takeover_type, &t);
    buf_deinit(&bytes);
    return 0;
}
