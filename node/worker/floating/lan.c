/* Finds the interface for a floating address, and speaks ARP or neighbour discovery on it. */
#include "node/worker/floating/lan.h"

#include <errno.h>
#include <ifaddrs.h>
#include <linux/filter.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <netinet/icmp6.h>
#include <netpacket/packet.h>
#include <string.h>
#include <unistd.h>

#include "base/sys/socket.h"
#include "node/worker/host/host_address.h"
#include "overlaynet/kernel/netlink.h"

#define FRAMES_MAX 256 /* the most frames that one call of lan_read() reads */

static const struct sockaddr_ll *ethernet_of(const struct ifaddrs *i)
{
    const struct sockaddr_ll *link = (const void *)i->ifa_addr;

    return link != NULL && link->sll_family == AF_PACKET && link->sll_hatype == ARPHRD_ETHER ? link
                                                                                             : NULL;
}

static struct ip_prefix subnet_of(const struct ifaddrs *i)
{
    const struct ip_addr mask = host_address_of(i->ifa_netmask);
    struct ip_prefix subnet = { .addr = host_address_of(i->ifa_addr) };

    for (size_t k = 0; k < mask.len; k++) {
        subnet.addr.bytes[k] &= mask.bytes[k];
        subnet.bits += (uint8_t)__builtin_popcount(mask.bytes[k]);
    }
    return subnet;
}

struct lan lan_find(const struct ifaddrs *all, const struct ip_addr *address)
{
    struct lan lan = { 0 };
    unsigned index = 0;
    bool is_by_route;

    for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next) {
        const struct ip_addr own = host_address_of(i->ifa_addr);
        const struct ip_prefix subnet = subnet_of(i);

        if (ip_equal(&own, address)) {
            lan.has_address = true;
        } else if (!lan.has_carrier && ip_prefix_has(&subnet, address) &&
                   !host_leads_to_containers(i->ifa_name)) {
            index = if_nametoindex(i->ifa_name);
            lan.has_carrier = (i->ifa_flags & IFF_RUNNING) != 0;
            lan.is_reserved =
                address->len == IP4_LEN &&
                (ip_prefix_offset(&subnet, address) + 1) % ip_prefix_size(&subnet) < 2;
        }
    }
    /* DHCPv6 gives a node a single address, and only the routes say what else is on its link: RFC 5942. */
    is_by_route = index == 0;
    if (is_by_route)
        index = netlink_find_link_of(address);
    for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next) {
        const struct sockaddr_ll *link = ethernet_of(i);

        if (link != NULL && (unsigned)link->sll_ifindex == index &&
            !host_leads_to_containers(i->ifa_name)) {
            lan.index = index;
            lan.has_carrier = is_by_route ? (i->ifa_flags & IFF_RUNNING) != 0 : lan.has_carrier;
            memcpy(lan.mac, link->sll_addr, sizeof(lan.mac));
        }
    }
    return lan;
}

int lan_open(const struct lan *lan, const struct ip_addr *address)
{
    struct sock_filter advertisements[] = {
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, FRAME_ETH_LEN + 6),
        BPF_JUMP(BPF_JMP | BPF_JEQ, IPPROTO_ICMPV6, 0, 3),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, FRAME_ETH_LEN + 40),
        BPF_JUMP(BPF_JMP | BPF_JEQ, ND_NEIGHBOR_ADVERT, 0, 1),
        BPF_STMT(BPF_RET, NEIGH_REPLY_LEN_MAX),
        BPF_STMT(BPF_RET, 0),
    };
    const struct sock_fprog filter = { ARRAY_LEN(advertisements), advertisements };
    const struct sockaddr_ll at = { .sll_family = AF_PACKET,
                                    .sll_protocol = htons(address->len == IP4_LEN ? FRAME_TYPE_ARP
                                                                                  : FRAME_TYPE_IP6),
                                    .sll_ifindex = (int)lan->index };
    int fd = socket_open(AF_PACKET, SOCK_RAW | SOCK_NONBLOCK), rc = fd;

    if (fd >= 0 && ((address->len == IP6_LEN &&
                     setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter)) < 0) ||
                    bind(fd, (const struct sockaddr *)&at, sizeof(at)) < 0)) {
        rc = -errno;
        close(fd);
    }
    return rc;
}

/* Returns whether the MAC address belongs to this machine. Linux answers a probe on each
 * interface that it has on the LAN, and those answers are not conflicts. */
static bool is_own_mac(const struct ifaddrs *all, const uint8_t *mac)
{
    for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next) {
        const struct sockaddr_ll *link = ethernet_of(i);

        if (link != NULL && memcmp(link->sll_addr, mac, FRAME_MAC_LEN) == 0)
            return true;
    }
    return false;
}

enum neigh_claim lan_read(int fd, const struct ifaddrs *all, const struct ip_addr *address,
                          uint8_t out_mac[FRAME_MAC_LEN])
{
    enum neigh_claim strongest = NEIGH_NO_CLAIM;
    uint8_t frame[NEIGH_REPLY_LEN_MAX];
    ssize_t len;

    for (int i = 0; i < FRAMES_MAX && (len = recv(fd, frame, sizeof(frame), 0)) > 0; i++) {
        enum neigh_claim claim = neigh_claim_of(slice_of(frame, (size_t)len), address);

        if (claim > strongest && !is_own_mac(all, frame_source(frame))) {
            strongest = claim;
            memcpy(out_mac, frame_source(frame), FRAME_MAC_LEN);
        }
    }
    return strongest;
}

static bool is_public(const struct ip_addr *address)
{
    static const char *const others[] = { "0.0.0.0/8",      "10.0.0.0/8",     "100.64.0.0/10",
                                          "127.0.0.0/8",    "169.254.0.0/16", "172.16.0.0/12",
                                          "192.168.0.0/16", "198.18.0.0/15",  "224.0.0.0/3" };
    struct ip_prefix range;

    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        if (ip_prefix_parse(slice_of_str(others[i]), &range) == 0 && ip_prefix_has(&range, address))
            return false;
    return true;
}

struct ip_addr lan_public_address(const struct ifaddrs *all,
                                  bool (*is_floating)(void *ctx, const struct ip_addr *a),
                                  void *ctx)
{
    for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next) {
        struct ip_addr address;

        if (i->ifa_addr == NULL || i->ifa_addr->sa_family != AF_INET ||
            host_leads_to_containers(i->ifa_name))
            continue;
        address = ip4_of_u32(
            ntohl(((const struct sockaddr_in *)(const void *)i->ifa_addr)->sin_addr.s_addr));
        if (is_public(&address) && !is_floating(ctx, &address))
            return address;
    }
    return (struct ip_addr){ 0 };
}
