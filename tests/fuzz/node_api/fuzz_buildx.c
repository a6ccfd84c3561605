/* Any input for BuildKit is judged alike, however it is cut into pieces. */
#include "base/check.h"
#include "node/daemon/api/containers/buildx.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct buildx_watch whole = { 0 }, pieces = { 0 };
    bool found = false;

    for (size_t i = 0; i < len; i++)
        found |= buildx_watch_input(&pieces, slice_of(data + i, 1));
    CHECK(found == buildx_watch_input(&whole, slice_of(data, len)));
    return 0;
}
