/* Gossip on a detour: what is read writes back as the same bytes. */
#include <string.h>

#include "base/check.h"
#include "node/transport/driver/gossip_detour.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    uint8_t again[DETOUR_LEN_MAX];
    struct detour_message m;

    if (detour_read(slice_of(data, len), &m) == 0)
        CHECK(detour_write(&m, again) == len && memcmp(again, data, len) == 0);
    return 0;
}
