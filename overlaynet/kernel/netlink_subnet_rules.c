/* The routing rules that keep the subnets of containers out of VPNs, as `ip rule` shows them:
 *     83: from all to 172.31.192.0/18 lookup main suppress_prefixlength 17 proto kernel */
#include "overlaynet/kernel/netlink_impl.h"

#include <linux/fib_rules.h>
#include <string.h>

#include "base/err.h"

#define PRIORITY  83   /* before those of strongSwan (220) and Tailscale (5270) */
#define RULES_MAX 2048 /* that one call of netlink_prune_subnet_rules() examines */

static int send_rule(struct netlink *nl, struct nlmsghdr *h, const struct ip_prefix *subnet)
{
    struct fib_rule_hdr *r = mnl_nlmsg_put_extra_header(h, sizeof(*r));

    r->family = netlink_family(&subnet->addr);
    r->dst_len = subnet->bits;
    r->table = RT_TABLE_MAIN;
    r->action = FR_ACT_TO_TBL;
    mnl_attr_put(h, FRA_DST, subnet->addr.len, subnet->addr.bytes);
    mnl_attr_put_u32(h, FRA_PRIORITY, PRIORITY);
    mnl_attr_put_u32(h, FRA_SUPPRESS_PREFIXLEN, subnet->bits - 1u);
    mnl_attr_put_u8(h, FRA_PROTOCOL, RTPROT_KERNEL); /* systemd-networkd deletes all others */
    return netlink_request(nl, h);
}

int netlink_set_subnet_rule(struct netlink *nl, const struct ip_addr *addr, uint8_t bits)
{
    struct ip_prefix subnet = { .addr = *addr, .bits = bits };
    int rc;

    if (ip_is_none(addr))
        return 0;
    for (unsigned bit = bits; bit < addr->len * 8u; bit++)
        subnet.addr.bytes[bit / 8] &= (uint8_t) ~(0x80u >> bit % 8);
    rc = send_rule(nl, netlink_begin(nl, RTM_NEWRULE, NLM_F_CREATE | NLM_F_EXCL), &subnet);
    return rc == ERR_EXISTS ? 0 : rc;
}

struct subnets {
    struct ip_prefix items[RULES_MAX];
    size_t count;
};

struct rule {
    struct ip_prefix to;
    uint32_t priority, suppressed;
};

static int read_attribute(const struct nlattr *a, void *ctx)
{
    struct rule *rule = ctx;
    size_t len = mnl_attr_get_payload_len(a);

    if (mnl_attr_get_type(a) == FRA_PRIORITY)
        rule->priority = mnl_attr_get_u32(a);
    if (mnl_attr_get_type(a) == FRA_SUPPRESS_PREFIXLEN)
        rule->suppressed = mnl_attr_get_u32(a);
    if (mnl_attr_get_type(a) == FRA_DST && len <= IP6_LEN) {
        rule->to.addr.len = (uint8_t)len;
        memcpy(rule->to.addr.bytes, mnl_attr_get_payload(a), len);
    }
    return MNL_CB_OK;
}

static int add_if_ours(const struct nlmsghdr *h, void *ctx)
{
    const struct fib_rule_hdr *r = mnl_nlmsg_get_payload(h);
    struct rule rule = { .to.bits = r->dst_len };
    struct subnets *all = ctx;

    if (mnl_attr_parse(h, sizeof(*r), read_attribute, &rule) >= 0 && rule.priority == PRIORITY &&
        r->dst_len > 0 && rule.suppressed == r->dst_len - 1u && all->count < RULES_MAX)
        all->items[all->count++] = rule.to;
    return MNL_CB_OK;
}

static void spare(void *ctx, const struct ip_prefix *routed, UNUSED uint32_t index)
{
    struct subnets *unused = ctx;

    for (size_t i = 0; i < unused->count; i++)
        if (ip_prefix_equal(&unused->items[i], routed))
            unused->items[i] = unused->items[--unused->count];
}

int netlink_prune_subnet_rules(struct netlink *nl)
{
    struct nlmsghdr *h = netlink_begin(nl, RTM_GETRULE, NLM_F_DUMP);
    struct subnets unused = { .count = 0 };
    int rc;

    (void)mnl_nlmsg_put_extra_header(h, sizeof(struct fib_rule_hdr)); /* all families */
    rc = netlink_exchange(nl, h, add_if_ours, &unused);
    if (rc == 0)
        rc = netlink_list_routes(nl, OVERLAY_MAIN_TABLE, spare, &unused);
    for (size_t i = 0; rc == 0 && i < unused.count; i++)
        rc = netlink_gone_is_done(
            send_rule(nl, netlink_begin(nl, RTM_DELRULE, 0), &unused.items[i]));
    return rc;
}
