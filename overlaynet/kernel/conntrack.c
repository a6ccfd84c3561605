/* Flows are collected first and deleted then, each by the tuple of its replies, which names
 * the backend. The original tuple would not do: meanwhile the client may have used the port of a closed
 * connection again, for one to a backend that stays. */
#include "overlaynet/kernel/conntrack.h"

#include <errno.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/collections/array.h"
#include "base/sys/tcp_diag.h"
#include "overlaynet/kernel/nfnetlink.h"

#define TUPLE_MAX 128 /* bytes of the attribute: two addresses and a protocol */

struct flow {
    uint8_t family;
    uint16_t len;
    char tuple[TUPLE_MAX]; /* the content of CTA_TUPLE_REPLY */
};

struct search {
    const struct vip_leads *leads; /* NULL: published ports, by `was` and `is` */
    const struct ingress_target *was, *is;
    size_t was_count, is_count;
    struct flow *flows;
    size_t count, cap;
};

/* What both directions of a flow have. */
struct tuple {
    struct ip_addr source, dest;
    uint16_t dest_port;
    uint8_t protocol;
};

static struct ip_addr read_address(const struct nlattr *ip4, const struct nlattr *ip6)
{
    struct ip_addr addr = { 0 };

    if (ip4 != NULL || ip6 != NULL) {
        addr.len = ip4 != NULL ? IP4_LEN : IP6_LEN;
        memcpy(addr.bytes, mnl_attr_get_payload(ip4 != NULL ? ip4 : ip6), addr.len);
    }
    return addr;
}

static struct tuple read_tuple(const struct nlattr *a)
{
    struct nfnetlink_attributes parts = nfnetlink_nested(a);
    struct nfnetlink_attributes ip = nfnetlink_nested(parts.items[CTA_TUPLE_IP]);
    struct nfnetlink_attributes proto = nfnetlink_nested(parts.items[CTA_TUPLE_PROTO]);
    struct tuple t = { .source = read_address(ip.items[CTA_IP_V4_SRC], ip.items[CTA_IP_V6_SRC]),
                       .dest = read_address(ip.items[CTA_IP_V4_DST], ip.items[CTA_IP_V6_DST]) };

    if (proto.items[CTA_PROTO_NUM] != NULL)
        t.protocol = mnl_attr_get_u8(proto.items[CTA_PROTO_NUM]);
    if (proto.items[CTA_PROTO_DST_PORT] != NULL)
        t.dest_port = ntohs(mnl_attr_get_u16(proto.items[CTA_PROTO_DST_PORT]));
    return t;
}

static int compare_port(const void *key, const void *item)
{
    const struct ingress_target *a = key, *b = item;

    return b->is_barred_tcp ? -1 : (int)a->port - (int)b->port; /* those are sorted last */
}

static bool has(const struct ingress_target *list, size_t count, const struct ingress_target *key,
                int (*compare)(const void *, const void *))
{
    return count > 0 && bsearch(key, list, count, sizeof(*list), compare) != NULL;
}

/* A flow that was led to a backend must have a current one. One that was not was there before the
 * service, and got no reply; with replies it is a connection of another program. */
static bool is_stale(const struct search *s, const struct tuple *original,
                     const struct tuple *reply, uint32_t status)
{
    struct ingress_target target = { .port = original->dest_port,
                                     .addr = reply->source,
                                     .is_barred_tcp = original->protocol == IPPROTO_TCP };

    if (s->leads != NULL)
        return (original->protocol == IPPROTO_TCP || original->protocol == IPPROTO_UDP) &&
               vip_leads_end(s->leads, &original->dest, &reply->source,
                             original->protocol == IPPROTO_TCP);
    if (original->protocol == IPPROTO_TCP)
        return (status & IPS_DST_NAT) != 0 && has(s->is, s->is_count, &target, ingress_target_cmp);
    if (original->protocol != IPPROTO_UDP || has(s->is, s->is_count, &target, ingress_target_cmp))
        return false;
    if ((status & IPS_DST_NAT) != 0)
        return has(s->was, s->was_count, &target, ingress_target_cmp);
    return (status & IPS_SEEN_REPLY) == 0 && has(s->is, s->is_count, &target, compare_port);
}

static int on_flow(const struct nlmsghdr *h, void *ctx)
{
    const struct nfgenmsg *g = mnl_nlmsg_get_payload(h);
    struct nfnetlink_attributes a = nfnetlink_attributes(h);
    const struct nlattr *reply = a.items[CTA_TUPLE_REPLY];
    struct tuple there = read_tuple(a.items[CTA_TUPLE_ORIG]), back = read_tuple(reply);
    struct search *s = ctx;
    uint32_t status =
        a.items[CTA_STATUS] == NULL ? 0 : ntohl(mnl_attr_get_u32(a.items[CTA_STATUS]));
    struct flow *f;

    if (reply == NULL || !is_stale(s, &there, &back, status) ||
        mnl_attr_get_payload_len(reply) > TUPLE_MAX)
        return MNL_CB_OK;
    if (ARRAY_RESERVE(s->flows, s->cap, s->count + 1) < 0)
        return nfnetlink_fail(-ENOMEM);
    f = &s->flows[s->count++];
    f->family = g->nfgen_family;
    f->len = mnl_attr_get_payload_len(reply);
    memcpy(f->tuple, mnl_attr_get_payload(reply), f->len);
    return MNL_CB_OK;
}

static int forget(const struct flow *f)
{
    struct nfnetlink_request r;
    int rc;

    nfnetlink_begin(&r, NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_DELETE, f->family, NLM_F_ACK);
    mnl_attr_put(r.header, CTA_TUPLE_REPLY | NLA_F_NESTED, f->len, f->tuple);
    rc = nfnetlink_exchange(&r, NULL, NULL);
    return rc == -ENOENT ? 0 : rc; /* it expired meanwhile */
}

static struct ip_addr address_of(uint8_t family, const uint32_t words[4])
{
    bool is_mapped =
        family == AF_INET6 && words[0] == 0 && words[1] == 0 && words[2] == htonl(0xffff);
    struct ip_addr addr = { .len = family == AF_INET || is_mapped ? IP4_LEN : IP6_LEN };

    memcpy(addr.bytes, is_mapped ? &words[3] : words, addr.len);
    return addr;
}

static int look_up_flow(void *search, const struct inet_diag_msg *m)
{
    const struct ip_addr from = address_of(m->idiag_family, m->id.idiag_src),
                         to = address_of(m->idiag_family, m->id.idiag_dst);
    bool is_ip4 = to.len == IP4_LEN;
    struct nfnetlink_request r;
    struct nlattr *tuple, *part;
    int rc;

    if (!vip_leads_have_gone(((struct search *)search)->leads, &to))
        return 0;
    nfnetlink_begin(&r, NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET, is_ip4 ? AF_INET : AF_INET6,
                    NLM_F_ACK);
    tuple = mnl_attr_nest_start(r.header, CTA_TUPLE_ORIG);
    part = mnl_attr_nest_start(r.header, CTA_TUPLE_IP);
    mnl_attr_put(r.header, is_ip4 ? CTA_IP_V4_SRC : CTA_IP_V6_SRC, from.len, from.bytes);
    mnl_attr_put(r.header, is_ip4 ? CTA_IP_V4_DST : CTA_IP_V6_DST, to.len, to.bytes);
    mnl_attr_nest_end(r.header, part);
    part = mnl_attr_nest_start(r.header, CTA_TUPLE_PROTO);
    mnl_attr_put_u8(r.header, CTA_PROTO_NUM, IPPROTO_TCP);
    mnl_attr_put_u16(r.header, CTA_PROTO_SRC_PORT, m->id.idiag_sport);
    mnl_attr_put_u16(r.header, CTA_PROTO_DST_PORT, m->id.idiag_dport);
    mnl_attr_nest_end(r.header, part);
    mnl_attr_nest_end(r.header, tuple);
    rc = nfnetlink_exchange(&r, on_flow, search);
    return rc == -ENOENT ? 0 : rc;
}

/* A new connection from the port of one that has closed gets a new flow anyway. */
static int search_by_sockets(struct search *s)
{
    int rc, fd = tcp_diag_open();

    if (fd < 0)
        return fd;
    rc = tcp_diag_each(fd, ~(1u << TCP_LISTEN | 1u << TCP_TIME_WAIT | 1u << TCP_CLOSE) & 0xfff,
                       look_up_flow, s);
    close(fd);
    return rc;
}

static int forget_stale(struct search s, bool is_only_tcp)
{
    struct nfnetlink_request r;
    int rc;

    nfnetlink_begin(&r, NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET, AF_UNSPEC, NLM_F_DUMP);
    rc = is_only_tcp && search_by_sockets(&s) == 0 ? 0 : nfnetlink_exchange(&r, on_flow, &s);
    for (size_t i = 0; rc == 0 && i < s.count; i++)
        rc = forget(&s.flows[i]);
    free(s.flows);
    return rc;
}

int conntrack_forget_published(const struct ingress_target *was, size_t was_count,
                               const struct ingress_target *is, size_t is_count)
{
    return forget_stale(
        (struct search){ .was = was, .is = is, .was_count = was_count, .is_count = is_count },
        false);
}

int conntrack_forget_leads(const struct vip_leads *leads, bool is_only_tcp)
{
    if (is_only_tcp && !vip_leads_have_gone(leads, NULL))
        return 0;
    return forget_stale((struct search){ .leads = leads }, is_only_tcp);
}

static int on_count(const struct nlmsghdr *h, void *ctx)
{
    const struct nlattr *count = nfnetlink_attributes(h).items[CTA_STATS_GLOBAL_ENTRIES];

    *(bool *)ctx = count == NULL || mnl_attr_get_u32(count) != 0;
    return MNL_CB_STOP;
}

bool conntrack_has_flows(struct mnl_socket *socket)
{
    struct nfnetlink_request r;
    bool has_flows = true;

    nfnetlink_begin(&r, NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_GET_STATS, AF_UNSPEC, 0);
    return nfnetlink_exchange_on(socket, &r, on_count, &has_flows) < 0 || has_flows;
}

int conntrack_flush(void)
{
    struct nfnetlink_request r;

    nfnetlink_begin(&r, NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_DELETE, AF_UNSPEC, NLM_F_ACK);
    return nfnetlink_exchange(&r, NULL, NULL);
}
