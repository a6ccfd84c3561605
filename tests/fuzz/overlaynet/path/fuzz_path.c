/* Messages of a peer, each behind its length: they write back as the same bytes, and the machine keeps
 * a route and its deadlines whatever they say. */
#include <string.h>

#include "base/check.h"
#include "overlaynet/path/path.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct path_route from = { .kind = PATH_RELAY, .relay = 1 };
    uint8_t again[PATH_MESSAGE_LEN_MAX];
    struct path_output out;
    struct path_message m;
    struct peer_path p;
    mono_ns now = 1;

    path_start(&p, &from, PATH_THREADS_MAX, /*leads=*/true, now);
    for (size_t at = 0; at < size && data[at] < size - at; at += 1 + (size_t)data[at]) {
        now += 300 * NS_PER_MS;
        if (path_message_read(slice_of(data + at + 1, data[at]), &m) == 0) {
            CHECK(path_message_write(&m, again) == data[at]);
            CHECK(memcmp(again, data + at + 1, data[at]) == 0);
            path_on_message(&p, &m, &from, now, &out);
        }
        path_on_used(&p, now);
        path_on_timer(&p, now, &out);
        CHECK(path_route(&p)->kind != PATH_NONE && path_deadline(&p) > now);
    }
    return 0;
}
