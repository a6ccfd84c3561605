/* rsync's progress: the count does not depend on where the output is cut into pieces. */
#include "base/check.h"
#include "node/client/stack/import/rsync_count.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct rsync_count bytewise = { 0 };
    uint64_t sum = 0;

    for (size_t i = 0; i < len; i++)
        sum += rsync_count_read(&bytewise, slice_of(data + i, 1));
    CHECK(sum == rsync_count_read(&(struct rsync_count){ 0 }, slice_of(data, len)));
    return 0;
}
