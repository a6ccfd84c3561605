/* Where peers may reach this node: at its interfaces, and where other peers see it. And where
 * this node may reach a peer that offers no address of use. */
#include <ifaddrs.h>
#include <net/if.h>
#include <string.h>
#include <unistd.h>

#include "base/time/backoff.h"
#include "overlaynet/control/overlay_impl.h"
#include "overlaynet/kernel/netlink.h"
#include "overlaynet/rules/interfaces.h"

/* The host's addresses are cached for at least LOCAL_ADDRS_NS, because reading them is slow on a
 * host with many containers. After a slow read they are cached for LOCAL_ADDRS_SHARE times as long
 * as the read took. LOCAL_ADDRS_MAX_NS limits that time, because the process may have been stopped
 * during the read. */
#define LOCAL_ADDRS_NS     (2 * NS_PER_S)
#define LOCAL_ADDRS_SHARE  20
#define LOCAL_ADDRS_MAX_NS (120 * NS_PER_S)
#define SUGGEST_NS         (10 * NS_PER_S)
#define ROUTE_MTU_MIN      576

uint32_t overlay_route_mtu(const struct ip_endpoint *to)
{
    bool is_ip6 = to->addr.len == IP6_LEN;
    int family = is_ip6 ? AF_INET6 : AF_INET, mtu = 0;
    int fd = socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    socklen_t addr_len = 0, len = sizeof(mtu);
    struct sockaddr_storage addr;

    if (fd < 0)
        return 0;
    if (underlay_sockaddr(family, to, &addr, &addr_len) < 0 ||
        connect(fd, (struct sockaddr *)&addr, addr_len) < 0 ||
        getsockopt(fd, is_ip6 ? IPPROTO_IPV6 : IPPROTO_IP, is_ip6 ? IPV6_MTU : IP_MTU, &mtu, &len) <
            0)
        mtu = 0;
    (void)close(fd); /* nothing was sent */
    return mtu >= ROUTE_MTU_MIN ? (uint32_t)mtu : 0;
}

/* Every host has the same addresses on these. */
static bool leads_to_containers(const char *name)
{
    static const char *const prefixes[] = {
        EGRESS_BRIDGE, INGRESS_IFNAME_PREFIX, LOCAL_IFNAME_PREFIX, "docker", "br-", "veth", "virbr",
        "podman"
    };

    for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
        if (strncmp(name, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    return false;
}

/* None: peers have no use for it. */
static struct ip_addr address_of(const struct ifaddrs *i)
{
    struct sockaddr_storage addr = { 0 };
    struct ip_addr a;

    if (i->ifa_addr == NULL || (i->ifa_flags & (IFF_UP | IFF_LOOPBACK)) != IFF_UP ||
        leads_to_containers(i->ifa_name))
        return (struct ip_addr){ 0 };
    memcpy(&addr, i->ifa_addr,
           i->ifa_addr->sa_family == AF_INET6 ? sizeof(struct sockaddr_in6)
                                              : sizeof(struct sockaddr));
    a = underlay_endpoint(&addr).addr;
    if (a.len == IP4_LEN ? a.bytes[0] == 169 && a.bytes[1] == 254
                         : a.bytes[0] == 0xfe && (a.bytes[1] & 0xc0) == 0x80)
        return (struct ip_addr){ 0 }; /* link-local */
    return a;
}

static void read_local_addrs(struct overlay *o)
{
    mono_ns now = uv_hrtime();
    struct ifaddrs *all;

    if (now < o->local_addrs_until || getifaddrs(&all) < 0)
        return;
    /* It may have waited for seconds on the kernel's lock. Peers then search for new paths, and each
     * search would block this loop again. */
    o->local_addrs_until = mono_after(now, backoff_for_share(LOCAL_ADDRS_NS, LOCAL_ADDRS_MAX_NS,
                                                             LOCAL_ADDRS_SHARE, uv_hrtime() - now));
    o->local_addr_count = 0;
    for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next) {
        struct ip_addr a = address_of(i);

        if (!ip_is_none(&a) && o->local_addr_count < ARRAY_LEN(o->local_addrs) &&
            netlink_find_lease(NULL, &a) == 0) /* a floating address moves to other nodes */
            o->local_addrs[o->local_addr_count++] = a;
    }
    freeifaddrs(all);
}

static bool is_local(const struct overlay *o, const struct ip_addr *a)
{
    for (size_t i = 0; i < o->local_addr_count; i++)
        if (ip_equal(&o->local_addrs[i], a))
            return true;
    return false;
}

bool overlay_is_seen_at(const struct overlay *o, const struct ip_addr *addr)
{
    for (size_t i = 0; i < OVERLAY_SEEN_MAX; i++)
        if (ip_equal(&o->seen[i].at.addr, addr))
            return true;
    return false;
}

void overlay_note_seen(struct overlay *o, const struct path_address *seen)
{
    size_t i = 0;

    if (ip_is_none(&seen->at.addr))
        return;
    if (!is_local(o, &seen->at.addr) && !overlay_is_seen_at(o, &seen->at.addr))
        read_local_addrs(o); /* an interface may have it by now */
    if (is_local(o, &seen->at.addr))
        return;
    while (i < OVERLAY_SEEN_MAX - 1 && !path_address_equal(&o->seen[i], seen))
        i++;
    memmove(&o->seen[1], &o->seen[0], i * sizeof(o->seen[0]));
    o->seen[0] = *seen;
}

size_t overlay_own_addresses(struct overlay *o, struct path_address out[PATH_ADDRESSES_MAX])
{
    const uint16_t ports[] = { o->cfg.bind.port, o->link_port };
    bool offers_local = !o->hides_addresses && ip_is_none(&o->cfg.bind.addr);
    size_t count = 0;

    if (offers_local)
        read_local_addrs(o);
    for (size_t i = 0; i < OVERLAY_SEEN_MAX; i++)
        if (!ip_is_none(&o->seen[i].at.addr) && !is_local(o, &o->seen[i].at.addr))
            out[count++] = o->seen[i];
    for (size_t k = 0; offers_local && k < ARRAY_LEN(ports) && ports[k] != 0; k++)
        for (size_t i = 0; i < o->local_addr_count && count < PATH_ADDRESSES_MAX; i++)
            out[count++] =
                (struct path_address){ .at = { .addr = o->local_addrs[i], .port = ports[k] },
                                       .is_link_port = k == 1 };
    return count;
}

void overlay_peer_suggest(struct overlay *o, const struct id *node_id, const struct ip_addr *host)
{
    struct peer *p = overlay_find_peer(o, node_id);
    struct path_route route = { .kind = PATH_DIRECT };
    mono_ns now = uv_hrtime();

    if (o->hides_addresses) /* the user has chosen a network for containers' traffic */
        return;
    if (p == NULL || p->path == NULL || p->route.kind != PATH_LINK || now < p->suggest_at ||
        p->fabric.session.addr_count == 0 ||
        ip_equal(host, &p->fabric.session.addrs[0].addr)) /* every search tries that one */
        return;
    p->suggest_at = mono_after(now, SUGGEST_NS);
    route.address.at = (struct ip_endpoint){ *host, p->fabric.session.addrs[0].port };
    path_suggest(p->path, &route, now);
    if (p->link_port != 0 && o->link_port != 0) {
        route.address =
            (struct path_address){ .at = { *host, p->link_port }, .is_link_port = true };
        path_suggest(p->path, &route, now);
    }
    overlay_peer_retime(o, p);
}
