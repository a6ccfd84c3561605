/* The head of a datagram or tunnel: what is read writes back as the same bytes. */
#include <string.h>

#include "base/check.h"
#include "node/transport/link/relay_head.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    uint8_t again[RELAY_HEAD_LEN_MAX];
    struct relay_head head;
    struct slice rest;

    if (relay_head_read(slice_of(data, len), &head, &rest) == 0) {
        CHECK(relay_head_write(&head, again) == len - rest.len);
        CHECK(memcmp(again, data, len - rest.len) == 0);
    }
    return 0;
}
