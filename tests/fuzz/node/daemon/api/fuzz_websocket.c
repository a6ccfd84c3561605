/* Frames from a client: the result does not depend on the pieces in which they arrive. */
#include "base/check.h"
#include "node/daemon/api/http/websocket.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct websocket whole = { 0 }, parts = { 0 };
    struct buf out[4]; /* data and answers of each */
    int rc = 0;

    for (size_t i = 0; i < ARRAY_LEN(out); i++)
        buf_init(&out[i], len + 1);
    for (size_t i = 0; i < len; i++)
        rc = websocket_read(&parts, slice_of(data + i, 1), &out[0], &out[1]);
    CHECK(websocket_read(&whole, slice_of(data, len), &out[2], &out[3]) == rc);
    CHECK(slice_equal(buf_slice(&out[0]), buf_slice(&out[2])));
    CHECK(slice_equal(buf_slice(&out[1]), buf_slice(&out[3])));
    for (size_t i = 0; i < ARRAY_LEN(out); i++)
        buf_deinit(&out[i]);
    return 0;
}
