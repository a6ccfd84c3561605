/* Headers of requests: one that is accepted is of a row of its channel. */
#include <stdint.h>

#include "base/check.h"
#include "node/worker/peer/requests.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    for (enum link_channel channel = LINK_RAFT; channel <= LINK_CHANNEL_MAX; channel++) {
        enum peer_request kind;
        void *request;

        if (peer_request_decode(channel, slice_of(data, len), &kind, &request) < 0)
            continue;
        CHECK(peer_rows[kind].channel == channel);
        peer_request_free(kind, request);
    }
    return 0;
}
