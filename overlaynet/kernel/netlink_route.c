/* Addresses, routes, and the rules that choose a routing table. */
#include "overlaynet/kernel/netlink_impl.h"

#include <linux/fib_rules.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "base/err.h"
#include "base/hash.h"

#define MARKED_RULE_PRIORITY  5380  /* after the table of local addresses, before the main one */
#define LAST_RULE_PRIORITY    40000 /* after all that exist from the start */
#define LOOPBACK_ROUTE_METRIC 1024

/* The route that the kernel adds with a new IPv4 address; unlike with IPv6, it does not add it again
 * when the address is replaced. */
static int add_subnet_route(struct netlink *nl, uint32_t index, const struct ip_addr *addr,
                            uint8_t bits)
{
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_APPEND);
    struct rtmsg *r = mnl_nlmsg_put_extra_header(h, sizeof(*r));
    uint32_t own;
    int rc;

    memcpy(&own, addr->bytes, sizeof(own));
    r->rtm_family = AF_INET;
    r->rtm_dst_len = bits;
    r->rtm_table = RT_TABLE_MAIN;
    r->rtm_protocol = RTPROT_KERNEL;
    r->rtm_scope = RT_SCOPE_LINK;
    r->rtm_type = RTN_UNICAST;
    mnl_attr_put_u32(h, RTA_DST, own & htonl(UINT32_MAX << (32 - bits)));
    mnl_attr_put_u32(h, RTA_PREFSRC, own);
    mnl_attr_put_u32(h, RTA_OIF, index);
    rc = netlink_request(nl, h);
    return rc == ERR_EXISTS || rc == -ENETDOWN ? 0 : rc; /* down: it comes with the link */
}

static void put_addr(struct nlmsghdr *h, uint32_t index, const struct ip_addr *addr, uint8_t bits)
{
    struct ifaddrmsg *a = mnl_nlmsg_put_extra_header(h, sizeof(*a));

    a->ifa_family = netlink_family(addr);
    a->ifa_prefixlen = bits;
    a->ifa_index = index;
    mnl_attr_put(h, IFA_LOCAL, addr->len, addr->bytes);
    mnl_attr_put(h, IFA_ADDRESS, addr->len, addr->bytes);
}

int netlink_set_addr(struct netlink *nl, uint32_t index, const struct ip_addr *addr, uint8_t bits)
{
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE);
    int rc;

    put_addr(h, index, addr, bits);
    if (addr->len == IP6_LEN)
        mnl_attr_put_u32(h, IFA_FLAGS, IFA_F_NODAD | IFA_F_PERMANENT);
    rc = netlink_request(nl, h);
    if (rc < 0 && rc != ERR_EXISTS)
        return rc;
    return addr->len == IP4_LEN && bits > 0 && bits < 32 ? add_subnet_route(nl, index, addr, bits)
                                                         : 0;
}

int netlink_lease_addr(struct netlink *nl, uint32_t index, const struct ip_addr *addr,
                       uint32_t seconds)
{
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE);
    const struct ifa_cacheinfo life = { .ifa_valid = seconds };

    put_addr(h, index, addr, (uint8_t)(8 * addr->len));
    mnl_attr_put(h, IFA_CACHEINFO, sizeof(life), &life);
    if (addr->len == IP6_LEN)
        mnl_attr_put_u32(h, IFA_FLAGS, IFA_F_NODAD | IFA_F_NOPREFIXROUTE);
    return netlink_request(nl, h);
}

int netlink_delete_addr(struct netlink *nl, uint32_t index, const struct ip_addr *addr,
                        uint8_t bits)
{
    struct nlmsghdr *h = netlink_begin(nl, RTM_DELADDR, 0);

    put_addr(h, index, addr, bits);
    return netlink_request(nl, h);
}

int netlink_set_route(struct netlink *nl, const struct ip_prefix *to, const struct ip_addr *gateway,
                      uint32_t index)
{
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE);
    struct rtmsg *r = mnl_nlmsg_put_extra_header(h, sizeof(*r));

    r->rtm_family = to->addr.len != 0 ? netlink_family(&to->addr) : netlink_family(gateway);
    r->rtm_dst_len = to->bits;
    r->rtm_table = RT_TABLE_MAIN;
    r->rtm_protocol = RTPROT_STATIC;
    r->rtm_scope = ip_is_none(gateway) ? RT_SCOPE_LINK : RT_SCOPE_UNIVERSE;
    r->rtm_type = RTN_UNICAST;
    if (to->bits != 0)
        mnl_attr_put(h, RTA_DST, to->addr.len, to->addr.bytes);
    if (!ip_is_none(gateway))
        mnl_attr_put(h, RTA_GATEWAY, gateway->len, gateway->bytes);
    mnl_attr_put_u32(h, RTA_OIF, index);
    return netlink_request(nl, h);
}

static struct nlmsghdr *begin_rule(struct netlink *nl, uint8_t family, uint32_t table,
                                   uint32_t priority)
{
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL);
    struct fib_rule_hdr *r = mnl_nlmsg_put_extra_header(h, sizeof(*r));

    r->family = family == IP4_LEN ? AF_INET : AF_INET6;
    r->action = FR_ACT_TO_TBL;
    mnl_attr_put_u32(h, FRA_TABLE, table);
    mnl_attr_put_u32(h, FRA_PRIORITY, priority);
    return h;
}

static int add_rule(struct netlink *nl, struct nlmsghdr *h)
{
    int rc = netlink_request(nl, h);

    return rc == ERR_EXISTS ? 0 : rc;
}

static int add_marked_rule(struct netlink *nl, uint8_t family, uint32_t mark)
{
    struct nlmsghdr *h = begin_rule(nl, family, mark, MARKED_RULE_PRIORITY);

    mnl_attr_put_u32(h, FRA_FWMARK, mark);
    return add_rule(nl, h);
}

int netlink_set_last_udp_table(struct netlink *nl, uint32_t table, uint8_t family)
{
    struct nlmsghdr *h = begin_rule(nl, family, table, LAST_RULE_PRIORITY);

    mnl_attr_put_u8(h, FRA_IP_PROTO, IPPROTO_UDP);
    return add_rule(nl, h);
}

int netlink_set_marked_route(struct netlink *nl, uint32_t mark, const struct ip_addr *gateway)
{
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE);
    struct rtmsg *r = mnl_nlmsg_put_extra_header(h, sizeof(*r));
    int rc;

    r->rtm_family = netlink_family(gateway);
    r->rtm_table = RT_TABLE_UNSPEC; /* the attribute has it */
    r->rtm_protocol = RTPROT_STATIC;
    r->rtm_scope = RT_SCOPE_UNIVERSE;
    r->rtm_type = RTN_UNICAST;
    mnl_attr_put_u32(h, RTA_TABLE, mark);
    mnl_attr_put(h, RTA_GATEWAY, gateway->len, gateway->bytes);
    rc = netlink_request(nl, h);
    return rc < 0 ? rc : add_marked_rule(nl, gateway->len, mark);
}

struct entry_hash {
    bool is_rule;
    uint64_t value;
};

static int hash_attribute(const struct nlattr *a, void *ctx)
{
    static const struct hash_seed seed = { { 0 } };
    struct entry_hash *hash = ctx;
    int type = mnl_attr_get_type(a);

    if (hash->is_rule ? type == FRA_TABLE || type == FRA_FWMARK || type == FRA_PRIORITY
                      : type == RTA_TABLE || type == RTA_GATEWAY)
        hash->value = hash->value * 31 + hash_bytes(&seed, slice_of(a, a->nla_len));
    return MNL_CB_OK;
}

/* The headers of rules and routes agree in size, family, length of the destination and table. */
static int hash_marked(const struct nlmsghdr *h, void *sum)
{
    const struct rtmsg *r = mnl_nlmsg_get_payload(h);
    struct entry_hash hash = { h->nlmsg_type == RTM_NEWRULE, r->rtm_family };

    /* Tables with large numbers, such as marks, have this one in the header. */
    if (r->rtm_table == RT_TABLE_COMPAT && r->rtm_dst_len == 0 &&
        mnl_attr_parse(h, sizeof(*r), hash_attribute, &hash) >= 0)
        *(uint64_t *)sum += hash.value;
    return MNL_CB_OK;
}

uint64_t netlink_hash_marked_routes(struct netlink *nl)
{
    static const uint16_t dumps[] = { RTM_GETRULE, RTM_GETROUTE };
    uint64_t sum = 0;

    for (size_t i = 0; i < sizeof(dumps) / sizeof(dumps[0]); i++) {
        struct nlmsghdr *h = netlink_begin(nl, dumps[i], NLM_F_DUMP);

        (void)mnl_nlmsg_put_extra_header(h, sizeof(struct rtmsg)); /* all families */
        if (netlink_exchange(nl, h, hash_marked, &sum) < 0)
            return 0;
    }
    return sum;
}

static int note_source_rule(const struct nlmsghdr *h, void *found)
{
    const struct fib_rule_hdr *r = mnl_nlmsg_get_payload(h);

    *(bool *)found |= r->src_len > 0;
    return MNL_CB_OK;
}

bool netlink_has_source_rules(struct netlink *nl)
{
    struct nlmsghdr *h = netlink_begin(nl, RTM_GETRULE, NLM_F_DUMP);
    struct fib_rule_hdr *r = mnl_nlmsg_put_extra_header(h, sizeof(*r));
    bool found = false;

    r->family = AF_INET;
    return netlink_exchange(nl, h, note_source_rule, &found) == 0 && found;
}

int netlink_set_loopback_route(struct netlink *nl, uint32_t index)
{
    struct nlmsghdr *h = netlink_begin(nl, RTM_NEWROUTE, NLM_F_CREATE | NLM_F_REPLACE);
    struct rtmsg *r = mnl_nlmsg_put_extra_header(h, sizeof(*r));

    r->rtm_family = AF_INET6;
    r->rtm_dst_len = 128;
    r->rtm_table = RT_TABLE_LOCAL;
    r->rtm_protocol = RTPROT_STATIC;
    r->rtm_scope = RT_SCOPE_UNIVERSE;
    r->rtm_type = RTN_LOCAL;
    mnl_attr_put(h, RTA_DST, sizeof(in6addr_loopback), &in6addr_loopback);
    mnl_attr_put_u32(h, RTA_OIF, index);
    /* Behind that of lo, and its own: a route of the same metric would be replaced. */
    mnl_attr_put_u32(h, RTA_PRIORITY, LOOPBACK_ROUTE_METRIC + index);
    return netlink_request(nl, h);
}
