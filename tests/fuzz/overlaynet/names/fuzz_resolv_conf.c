/* Whatever a host's resolv.conf holds, the settings are ones with which a lookup can work. */
#include <string.h>

#include "base/check.h"
#include "overlaynet/names/resolv_conf.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct resolv_conf conf = resolv_conf_read(slice_of(data, size));

    CHECK(conf.server_count >= 1 && conf.server_count <= NAME_SERVERS_MAX);
    CHECK(conf.timeout >= NS_PER_S && conf.attempts >= 1);
    for (size_t i = 0; i < conf.server_count; i++) {
        CHECK(!ip_is_none(&conf.servers[i].addr));
        CHECK(memchr(conf.servers[i].zone, 0, sizeof(conf.servers[i].zone)) != NULL);
    }
    return 0;
}
