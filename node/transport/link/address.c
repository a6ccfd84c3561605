/* node/transport/link/address.c - Parses and prints a node's address with its port. */
#include "node/transport/link/address.h"

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include <uv.h>

#include "base/err.h"
#include "base/sys/socket.h"
#include "base/text/endpoint.h"

#define HOST_CAP 256

int address_split(const char *text, char *host, uint16_t *port)
{
    struct endpoint_text e;

    if (!endpoint_split(text, &e) || !endpoint_host(&e, host, HOST_CAP))
        return ERR_INVALID;
    *port = LINK_PORT;
    return e.port == NULL || endpoint_port(&e, port) ? 0 : ERR_INVALID;
}

int address_parse(const char *text, struct sockaddr_storage *out)
{
    return socket_address_parse(text, LINK_PORT, out);
}

void address_unmap(struct sockaddr_storage *address)
{
    struct sockaddr_in6 six;
    struct sockaddr_in four = { .sin_family = AF_INET };

    memcpy(&six, address, sizeof(six));
    if (six.sin6_family != AF_INET6 || IN6_IS_ADDR_V4MAPPED(&six.sin6_addr) == 0)
        return;
    four.sin_port = six.sin6_port;
    memcpy(&four.sin_addr, &six.sin6_addr.s6_addr[12], sizeof(four.sin_addr));
    memset(address, 0, sizeof(*address));
    memcpy(address, &four, sizeof(four));
}

void address_format_host(const struct sockaddr *address, char out[LINK_ADDRESS_LEN])
{
    out[0] = '\0';
    if (address->sa_family == AF_INET)
        (void)uv_ip4_name((const struct sockaddr_in *)(const void *)address, out,
                          LINK_ADDRESS_LEN); /* it fits */
    else if (address->sa_family == AF_INET6)
        (void)uv_ip6_name((const struct sockaddr_in6 *)(const void *)address, out,
                          LINK_ADDRESS_LEN);
}

void address_format(const struct sockaddr *address, char out[LINK_ADDRESS_LEN])
{
    char host[LINK_ADDRESS_LEN];
    bool is_v6 = address->sa_family == AF_INET6;
    uint16_t port = is_v6 ? ((const struct sockaddr_in6 *)(const void *)address)->sin6_port
                          : ((const struct sockaddr_in *)(const void *)address)->sin_port;

    address_format_host(address, host);
    (void)snprintf(out, LINK_ADDRESS_LEN, is_v6 ? "[%.50s]:%u" : "%.50s:%u", host,
                   (unsigned)ntohs(port));
}
