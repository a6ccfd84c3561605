/* Whatever a label says, only plain host names and ports come out of it. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/shared/https/hosts.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *label = strndup((const char *)data, len);
    const char *at = label;
    struct https_host host;
    struct errmsg why;

    while (https_hosts_next(&at, &host, &why) > 0) {
        CHECK(host.name[0] != '\0');
        CHECK(host.name[strspn(host.name, "abcdefghijklmnopqrstuvwxyz0123456789-.")] == '\0');
        CHECK(host.port - 1 < 65535);
    }
    free(label);
    return 0;
}
