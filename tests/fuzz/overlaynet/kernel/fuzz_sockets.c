/* Whatever a line of the kernel's tables of sockets holds, a listener has a valid address. */
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "overlaynet/kernel/sockets.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *line = calloc(1, len + 1);
    struct overlay_listener l;

    CHECK(line != NULL);
    if (len > 0)
        memcpy(line, data, len);
    if (sockets_parse_line(line, IPPROTO_TCP, &l) || sockets_parse_line(line, IPPROTO_UDP, &l))
        CHECK(ip_is_none(&l.addr) || l.addr.len == IP4_LEN || l.addr.len == IP6_LEN);
    free(line);
    return 0;
}
