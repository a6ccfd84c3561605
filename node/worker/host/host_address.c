/* node/worker/host/host_address.c - Finds the addresses of this machine and of its neighbours. */
#include "node/worker/host/host_address.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/text/endpoint.h"
#include "overlaynet/kernel/netlink.h"
#include "overlaynet/rules/interfaces.h"

static void format(const struct sockaddr *a, char out[HOST_ADDRESS_LEN])
{
    const void *bytes = a->sa_family == AF_INET
                            ? (const void *)&((const struct sockaddr_in *)(const void *)a)->sin_addr
                            : &((const struct sockaddr_in6 *)(const void *)a)->sin6_addr;

    out[0] = '\0';
    (void)inet_ntop(a->sa_family, bytes, out, HOST_ADDRESS_LEN); /* it fits */
}

struct ip_addr host_address_of(const struct sockaddr *a)
{
    struct ip_addr out = { 0 };

    if (a != NULL && a->sa_family == AF_INET)
        memcpy(out.bytes, &((const struct sockaddr_in *)(const void *)a)->sin_addr,
               out.len = IP4_LEN);
    if (a != NULL && a->sa_family == AF_INET6)
        memcpy(out.bytes, &((const struct sockaddr_in6 *)(const void *)a)->sin6_addr,
               out.len = IP6_LEN);
    return out;
}

static bool is_floating(const struct sockaddr *a)
{
    const struct ip_addr address = host_address_of(a);

    return netlink_find_lease(NULL, &address) != 0;
}

static bool is_link_local(const struct sockaddr *a)
{
    if (a->sa_family == AF_INET)
        return ntohl(((const struct sockaddr_in *)(const void *)a)->sin_addr.s_addr) >> 16 ==
               0xa9fe;
    return IN6_IS_ADDR_LINKLOCAL(&((const struct sockaddr_in6 *)(const void *)a)->sin6_addr) != 0;
}

/* --- Resolving */

static int copy_host(const char *text, char out[256])
{
    struct endpoint_text e;

    return endpoint_split(text, &e) && endpoint_host(&e, out, 256) ? 0 : ERR_NOT_FOUND;
}

void host_address_with_port(const char *address, const char *text, unsigned port,
                            char out[HOST_ADDRESS_LEN])
{
    struct endpoint_text e;
    const char *own = endpoint_split(text, &e) ? e.port : NULL;
    char number[8];

    (void)snprintf(number, sizeof(number), "%u", port & UINT16_MAX);
    (void)snprintf(out, HOST_ADDRESS_LEN,
                   strchr(address, ':') != NULL ? "[%.45s]:%.5s" : "%.45s:%.5s", address,
                   own == NULL ? number : own);
}

static int of_interface(const char *name, int family, char out[HOST_ADDRESS_LEN])
{
    struct ifaddrs *all;
    int rc = ERR_NOT_FOUND;

    if (getifaddrs(&all) < 0)
        return err_errno();
    for (const struct ifaddrs *i = all; i != NULL && rc < 0; i = i->ifa_next) {
        if (i->ifa_addr == NULL || i->ifa_addr->sa_family != family ||
            strcmp(i->ifa_name, name) != 0 || is_link_local(i->ifa_addr) ||
            is_floating(i->ifa_addr))
            continue;
        format(i->ifa_addr, out);
        rc = 0;
    }
    freeifaddrs(all);
    return rc;
}

static int of_name(const char *name, char out[HOST_ADDRESS_LEN])
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *found;

    if (getaddrinfo(name, NULL, &hints, &found) != 0)
        return ERR_NOT_FOUND;
    format(found->ai_addr, out);
    freeaddrinfo(found);
    return 0;
}

int host_address_resolve(const char *text, char out[HOST_ADDRESS_LEN])
{
    uint8_t bytes[sizeof(struct in6_addr)];
    char host[256];
    int rc = copy_host(text, host);

    if (rc < 0)
        return rc;
    if (inet_pton(AF_INET, host, bytes) == 1 || inet_pton(AF_INET6, host, bytes) == 1) {
        (void)snprintf(out, HOST_ADDRESS_LEN, "%.45s", host);
        return 0;
    }
    if (if_nametoindex(host) == 0)
        return of_name(host, out);
    rc = of_interface(host, AF_INET, out);
    return rc == ERR_NOT_FOUND ? of_interface(host, AF_INET6, out) : rc;
}

/* --- What this machine has */

/* These interfaces stay while the daemon restarts. */
bool host_leads_to_containers(const char *name)
{
    return strcmp(name, EGRESS_BRIDGE) == 0 ||
           strncmp(name, INGRESS_IFNAME_PREFIX, strlen(INGRESS_IFNAME_PREFIX)) == 0 ||
           strncmp(name, LOCAL_IFNAME_PREFIX, strlen(LOCAL_IFNAME_PREFIX)) == 0;
}

static int only_of(int family, char *out, size_t len)
{
    struct ifaddrs *all;
    size_t used = 0;
    int found = 0;

    if (getifaddrs(&all) < 0)
        return ERR_NOT_FOUND;
    out[0] = '\0';
    for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next) {
        char text[HOST_ADDRESS_LEN];

        if (i->ifa_addr == NULL || i->ifa_addr->sa_family != family ||
            (i->ifa_flags & IFF_LOOPBACK) != 0 || is_link_local(i->ifa_addr) ||
            host_leads_to_containers(i->ifa_name) || is_floating(i->ifa_addr))
            continue;
        format(i->ifa_addr, text);
        if (used + strlen(text) + 3 > len)
            continue;
        used += (size_t)snprintf(out + used, len - used, "%s%s", found > 0 ? ", " : "", text);
        found++;
    }
    freeifaddrs(all);
    return found == 1 ? 0 : found == 0 ? ERR_NOT_FOUND : ERR_CONFLICT;
}

int host_address_only(char *out, size_t len)
{
    int rc = only_of(AF_INET, out, len);

    return rc == ERR_NOT_FOUND ? only_of(AF_INET6, out, len) : rc;
}

bool host_address_has_ip6(void)
{
    char found[HOST_ADDRESS_LEN];
    int rc = only_of(AF_INET6, found, sizeof(found));

    return rc == 0 || rc == ERR_CONFLICT;
}

/* Not what the interface says: it may have been given none. */
int host_address_broadcast(const char *address, char out[HOST_ADDRESS_LEN])
{
    struct ifaddrs *all;
    int rc = ERR_NOT_FOUND;

    if (getifaddrs(&all) < 0)
        return err_errno();
    for (const struct ifaddrs *i = all; i != NULL && rc < 0; i = i->ifa_next) {
        char text[HOST_ADDRESS_LEN];
        struct sockaddr_in at;
        uint32_t hosts;

        if (i->ifa_addr == NULL || i->ifa_addr->sa_family != AF_INET ||
            (i->ifa_flags & IFF_BROADCAST) == 0 || i->ifa_netmask == NULL)
            continue;
        format(i->ifa_addr, text);
        hosts = ~ntohl(((const struct sockaddr_in *)(const void *)i->ifa_netmask)->sin_addr.s_addr);
        if (strcmp(text, address) != 0 || hosts < 3) /* a link between two has no broadcast */
            continue;
        at = *(const struct sockaddr_in *)(const void *)i->ifa_addr;
        at.sin_addr.s_addr |= htonl(hosts);
        format((const struct sockaddr *)&at, out);
        rc = 0;
    }
    freeifaddrs(all);
    return rc;
}

bool host_address_is_own(const char *address)
{
    struct sockaddr_in in4 = { .sin_family = AF_INET };
    struct sockaddr_in6 in6 = { .sin6_family = AF_INET6 };
    bool is_ip4 = inet_pton(AF_INET, address, &in4.sin_addr) == 1, is_own;
    int fd = is_ip4 || inet_pton(AF_INET6, address, &in6.sin6_addr) == 1
                 ? socket(is_ip4 ? AF_INET : AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0)
                 : -1;

    if (fd < 0)
        return true;
    is_own = (is_ip4 ? bind(fd, (struct sockaddr *)&in4, sizeof(in4))
                     : bind(fd, (struct sockaddr *)&in6, sizeof(in6))) == 0 ||
             errno != EADDRNOTAVAIL;
    (void)close(fd); /* nothing was written */
    return is_own;
}
