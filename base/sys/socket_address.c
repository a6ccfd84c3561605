/* Reads numeric addresses. It needs libuv, which the portable client lacks, so it is apart from socket.c. */
#include <string.h>
#include <uv.h>

#include "base/err.h"
#include "base/sys/socket.h"
#include "base/text/endpoint.h"

int socket_address_parse(const char *text, uint16_t port, struct sockaddr_storage *out)
{
    struct endpoint_text e;
    char host[256];

    if (!endpoint_split(text, &e) || !endpoint_host(&e, host, sizeof(host)) ||
        (e.port != NULL && !endpoint_port(&e, &port)))
        return ERR_INVALID;
    memset(out, 0, sizeof(*out));
    if (uv_ip4_addr(host, port, (struct sockaddr_in *)out) == 0 ||
        uv_ip6_addr(host, port, (struct sockaddr_in6 *)out) == 0)
        return 0;
    return ERR_INVALID;
}
