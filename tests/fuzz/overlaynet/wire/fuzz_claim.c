/* Frames from the LAN: one that claims an address has that address in it. */
#include <string.h>

#include "base/check.h"
#include "overlaynet/wire/neigh.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const struct ip_addr addresses[] = { { IP4_LEN, { 192, 0, 2, 50 } },
                                                { IP6_LEN, { 0xfd, [15] = 1 } } };

    for (size_t i = 0; i < ARRAY_LEN(addresses); i++)
        if (neigh_claim_of(slice_of(data, len), &addresses[i]) != NEIGH_NO_CLAIM)
            CHECK(memmem(data, len, addresses[i].bytes, addresses[i].len) != NULL);
    return 0;
}
