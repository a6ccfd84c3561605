/* What is there: one link by name, all links, an address, all routes. */
#include "overlaynet/kernel/netlink_impl.h"

#include <errno.h>
#include <linux/if_link.h>
#include <net/if.h>
#include <string.h>
#include <sys/socket.h>

#include "base/err.h"

struct link_dump {
    void (*each)(void *ctx, const struct netlink_found *found);
    void *ctx;
};

static void copy_text(char *out, size_t cap, const struct nlattr *a)
{
    size_t len = MIN((size_t)mnl_attr_get_payload_len(a), cap - 1);

    memcpy(out, mnl_attr_get_payload(a), len);
    out[len] = '\0';
}

static int on_port_attr(const struct nlattr *a, void *ctx)
{
    struct netlink_found *f = ctx;

    if (mnl_attr_get_type(a) == NETLINK_BRPORT_LOCKED)
        f->is_unlocked = mnl_attr_get_u8(a) == 0;
    return MNL_CB_OK;
}

static int on_kind(const struct nlattr *a, void *ctx)
{
    struct netlink_found *f = ctx;

    if (mnl_attr_get_type(a) == IFLA_INFO_KIND)
        copy_text(f->kind, sizeof(f->kind), a);
    if (mnl_attr_get_type(a) == IFLA_INFO_SLAVE_DATA)
        return mnl_attr_parse_nested(a, on_port_attr, f);
    return MNL_CB_OK;
}

static int on_link_attr(const struct nlattr *a, void *ctx)
{
    struct netlink_found *f = ctx;

    switch (mnl_attr_get_type(a)) {
    case IFLA_IFNAME:
        copy_text(f->name, sizeof(f->name), a);
        break;
    case IFLA_MTU:
        f->mtu = mnl_attr_get_u32(a);
        break;
    case IFLA_MASTER:
        f->master = mnl_attr_get_u32(a);
        break;
    case IFLA_GROUP:
        f->group = mnl_attr_get_u32(a);
        break;
    case IFLA_ADDRESS:
        if (mnl_attr_get_payload_len(a) == OVERLAY_MAC_LEN)
            memcpy(f->mac, mnl_attr_get_payload(a), OVERLAY_MAC_LEN);
        break;
    case IFLA_LINKINFO:
        return mnl_attr_parse_nested(a, on_kind, f);
    default:
        break;
    }
    return MNL_CB_OK;
}

static int each_link(const struct nlmsghdr *h, void *ctx)
{
    const struct ifinfomsg *i = mnl_nlmsg_get_payload(h);
    const struct link_dump *d = ctx;
    struct netlink_found f = { .index = (uint32_t)i->ifi_index,
                               .up = (i->ifi_flags & IFF_UP) != 0 };

    if (mnl_attr_parse(h, sizeof(*i), on_link_attr, &f) >= 0)
        d->each(d->ctx, &f);
    return MNL_CB_OK;
}

static void keep_link(void *ctx, const struct netlink_found *found)
{
    *(struct netlink_found *)ctx = *found;
}

int netlink_find(struct netlink *nl, const char *name, struct netlink_found *out)
{
    struct netlink_found found = { 0 };
    struct link_dump d = { .each = keep_link, .ctx = &found };
    struct nlmsghdr *h = netlink_begin(nl, RTM_GETLINK, NLM_F_ACK);
    struct ifinfomsg *i = mnl_nlmsg_put_extra_header(h, sizeof(*i));
    int rc;

    i->ifi_family = AF_UNSPEC;
    mnl_attr_put_strz(h, IFLA_IFNAME, name);
    rc = netlink_exchange(nl, h, each_link, &d);
    if (rc == 0)
        *out = found;
    return rc == -ENODEV ? ERR_NOT_FOUND : rc;
}

int netlink_list_links(struct netlink *nl, void (*each)(void *ctx, const struct netlink_found *),
                       void *ctx)
{
    struct link_dump d = { .each = each, .ctx = ctx };
    struct nlmsghdr *h = netlink_begin(nl, RTM_GETLINK, NLM_F_DUMP);
    struct ifinfomsg *i = mnl_nlmsg_put_extra_header(h, sizeof(*i));

    i->ifi_family = AF_UNSPEC;
    return netlink_exchange(nl, h, each_link, &d);
}

struct addr_search {
    uint32_t index;
    struct ip_addr found;
};

static int on_addr_attr(const struct nlattr *a, void *ctx)
{
    struct addr_search *s = ctx;

    if (mnl_attr_get_type(a) == IFA_LOCAL && mnl_attr_get_payload_len(a) == IP4_LEN) {
        s->found.len = IP4_LEN;
        memcpy(s->found.bytes, mnl_attr_get_payload(a), IP4_LEN);
    }
    return MNL_CB_OK;
}

static int each_addr(const struct nlmsghdr *h, void *ctx)
{
    const struct ifaddrmsg *a = mnl_nlmsg_get_payload(h);
    struct addr_search *s = ctx;

    if (a->ifa_index == s->index && s->found.len == 0)
        IGNORE(mnl_attr_parse(h, sizeof(*a), on_addr_attr, s)); /* the callback does not fail */
    return MNL_CB_OK;
}

struct ip_addr netlink_addr4(struct netlink *nl, uint32_t index)
{
    struct addr_search s = { .index = index };
    struct nlmsghdr *h = netlink_begin(nl, RTM_GETADDR, NLM_F_DUMP);
    struct ifaddrmsg *a = mnl_nlmsg_put_extra_header(h, sizeof(*a));

    a->ifa_family = AF_INET;
    IGNORE(netlink_exchange(nl, h, each_addr, &s)); /* none then */
    return s.found;
}

static int on_lease_attr(const struct nlattr *a, void *ctx)
{
    const struct ip_addr *wanted = ctx;

    return mnl_attr_get_type(a) == IFA_ADDRESS && mnl_attr_get_payload_len(a) == wanted->len &&
                   memcmp(mnl_attr_get_payload(a), wanted->bytes, wanted->len) == 0
               ? MNL_CB_STOP
               : MNL_CB_OK;
}

static int each_lease(const struct nlmsghdr *h, void *ctx)
{
    const struct ifaddrmsg *a = mnl_nlmsg_get_payload(h);
    struct addr_search *s = ctx;

    if (a->ifa_prefixlen == 8 * s->found.len &&
        (a->ifa_flags & (IFA_F_DEPRECATED | IFA_F_PERMANENT)) == IFA_F_DEPRECATED &&
        mnl_attr_parse(h, sizeof(*a), on_lease_attr, &s->found) == MNL_CB_STOP)
        s->index = a->ifa_index;
    return MNL_CB_OK;
}

uint32_t netlink_find_lease(struct netlink *nl, const struct ip_addr *addr)
{
    struct addr_search s = { .found = *addr };
    struct netlink *own = NULL;
    struct ifaddrmsg *a;
    struct nlmsghdr *h;

    if (nl == NULL && netlink_open(&own) < 0)
        return 0;
    nl = nl == NULL ? own : nl;
    h = netlink_begin(nl, RTM_GETADDR, NLM_F_DUMP);
    a = mnl_nlmsg_put_extra_header(h, sizeof(*a));
    a->ifa_family = netlink_family(addr);
    IGNORE(netlink_exchange(nl, h, each_lease, &s)); /* none then */
    netlink_close(own);
    return s.index;
}

enum route_class { MAIN_ROUTE, OTHER_NETWORK, OTHER_ADDRESS };

struct route_dump {
    enum route_class wanted, last; /* `last`: of the classes that were seen */
    void (*each)(void *ctx, const struct ip_prefix *to, uint32_t index);
    void *ctx;
};

struct route_found {
    struct ip_prefix to;
    uint32_t index;
    bool has_gateway;
};

static int on_route_attr(const struct nlattr *a, void *ctx)
{
    struct route_found *f = ctx;
    size_t len = mnl_attr_get_payload_len(a);

    if (mnl_attr_get_type(a) == RTA_OIF)
        f->index = mnl_attr_get_u32(a);
    if (mnl_attr_get_type(a) == RTA_GATEWAY || mnl_attr_get_type(a) == RTA_VIA)
        f->has_gateway = true;
    if (mnl_attr_get_type(a) == RTA_DST && (len == IP4_LEN || len == IP6_LEN)) {
        f->to.addr.len = (uint8_t)len;
        memcpy(f->to.addr.bytes, mnl_attr_get_payload(a), len);
    }
    return MNL_CB_OK;
}

static int each_route(const struct nlmsghdr *h, void *ctx)
{
    const struct rtmsg *r = mnl_nlmsg_get_payload(h);
    struct route_dump *d = ctx;
    struct route_found f = { .to = { .bits = r->rtm_dst_len } };
    enum route_class class = MAIN_ROUTE;

    if (r->rtm_type != RTN_UNICAST || r->rtm_dst_len == 0 ||
        mnl_attr_parse(h, sizeof(*r), on_route_attr, &f) < 0 || f.to.addr.len == 0)
        return MNL_CB_OK;
    if (r->rtm_table != RT_TABLE_MAIN)
        class = f.to.bits < f.to.addr.len * 8 ? OTHER_NETWORK : OTHER_ADDRESS;
    d->last = MAX(d->last, class);
    if (class == d->wanted)
        d->each(d->ctx, &f.to, f.index);
    return MNL_CB_OK;
}

int netlink_list_routes(struct netlink *nl, enum overlay_tables tables,
                        void (*each)(void *ctx, const struct ip_prefix *to, uint32_t index),
                        void *ctx)
{
    struct route_dump d = { .each = each, .ctx = ctx };
    int rc;

    do {
        struct nlmsghdr *h = netlink_begin(nl, RTM_GETROUTE, NLM_F_DUMP);

        (void)mnl_nlmsg_put_extra_header(h, sizeof(struct rtmsg)); /* all families */
        rc = netlink_exchange(nl, h, each_route, &d);
    } while (rc == 0 && tables == OVERLAY_ALL_TABLES && d.wanted++ < d.last);
    return rc;
}

#define LOOPBACK_INDEX 1

struct link_search {
    const struct ip_addr *addr;
    uint32_t leased_on; /* only routes of this interface count; 0: any */
    uint32_t index;
    bool is_local;
};

static int each_link_route(const struct nlmsghdr *h, void *ctx)
{
    const struct rtmsg *r = mnl_nlmsg_get_payload(h);
    struct link_search *s = ctx;
    struct route_found f = { .to = { .addr.len = s->addr->len, .bits = r->rtm_dst_len } };
    bool is_of_lease =
        s->leased_on != 0 && r->rtm_protocol == RTPROT_KERNEL && r->rtm_dst_len == 8 * s->addr->len;

    s->is_local = r->rtm_type == RTN_LOCAL;
    if (r->rtm_type == RTN_UNICAST && r->rtm_family == netlink_family(s->addr) && !is_of_lease &&
        mnl_attr_parse(h, sizeof(*r), on_route_attr, &f) >= 0 && !f.has_gateway &&
        ip_prefix_has(&f.to, s->addr) && (s->leased_on == 0 || s->leased_on == f.index))
        s->index = f.index;
    return MNL_CB_OK;
}

/* The kernel's answer for a leased address is only that it is local, so then the routes are listed. */
uint32_t netlink_find_link_of(const struct ip_addr *addr)
{
    struct link_search s = { .addr = addr };
    struct netlink *nl;
    struct nlmsghdr *h;
    struct rtmsg *r;

    if (netlink_open(&nl) < 0)
        return 0;
    h = netlink_begin(nl, RTM_GETROUTE, NLM_F_ACK);
    r = mnl_nlmsg_put_extra_header(h, sizeof(*r));
    r->rtm_family = netlink_family(addr);
    r->rtm_dst_len = (uint8_t)(8 * addr->len);
    mnl_attr_put(h, RTA_DST, addr->len, addr->bytes);
    IGNORE(netlink_exchange(nl, h, each_link_route, &s)); /* there is no route */
    if (s.is_local && (s.leased_on = netlink_find_lease(nl, addr)) > LOOPBACK_INDEX) {
        h = netlink_begin(nl, RTM_GETROUTE, NLM_F_DUMP);
        r = mnl_nlmsg_put_extra_header(h, sizeof(*r));
        r->rtm_family = netlink_family(addr);
        IGNORE(netlink_exchange(nl, h, each_link_route, &s)); /* none then */
    }
    netlink_close(nl);
    return s.index;
}
