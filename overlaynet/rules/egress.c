#include "overlaynet/rules/egress.h"

#include <string.h>

#include "base/check.h"

/* The maps of egress.nft. */
#define PORTS4 "ports4"
#define PORTS6 "ports6"
#define BOUND4 "bound4" /* ports of one address */
#define BOUND6 "bound6"

#define DROPPED_SET \
    " { type iface_index . iface_index; size 64; flags dynamic, timeout; timeout 10m; }\n"

static const char egress_nft[] = {
#embed "egress.nft" suffix(, 0)
};

static const char bound_maps[] =
    "  map bound4 { type ipv4_addr . inet_proto . inet_service : ipv4_addr . inet_service; }\n"
    "  map bound6 { type ipv6_addr . inet_proto . inet_service : ipv6_addr . inet_service; }";

/* A rule ends where its set is full, so another one drops. nft 0.9.8 crashes on these sets. */
static void put_drop(const struct egress_rules *r, const char *family, const char *set,
                     struct buf *out)
{
    if (!r->is_for_old_nft)
        buf_putf(out, "    meta nfproto %s update @%s { meta iif . meta oif counter }\n", family,
                 set);
    buf_putf(out, "    meta nfproto %s drop\n", family);
}

static void put_others(const struct egress_rules *r, struct buf *out)
{
    if (!r->drops_others4 && !r->drops_others6)
        return;
    if (!r->is_for_old_nft)
        buf_put_str(out, "  set " EGRESS_DROPPED4 DROPPED_SET "  set " EGRESS_DROPPED6 DROPPED_SET);
    buf_put_str(out, "  chain others {\n");
    buf_putf(out, "    iifname %s accept\n", EGRESS_BRIDGE);
    buf_putf(out, "    oifname %s accept\n", EGRESS_BRIDGE);
    buf_putf(out, "    iifname \"%s*\" accept\n", INGRESS_IFNAME_PREFIX);
    buf_putf(out, "    oifname \"%s*\" accept\n", INGRESS_IFNAME_PREFIX);
    for (size_t i = 0; i < r->other_count; i++) {
        const struct egress_interface *other = &r->others[i];

        if (other->is_bridge)
            buf_putf(out, "    iifname \"%s\" oifname \"%s\" accept\n", other->name, other->name);
        if (other->forwards4)
            buf_putf(out, "    meta nfproto ipv4 iifname \"%s\" accept\n", other->name);
        if (other->forwards6)
            buf_putf(out, "    meta nfproto ipv6 iifname \"%s\" accept\n", other->name);
    }
    if (r->drops_others4)
        put_drop(r, "ipv4", EGRESS_DROPPED4, out);
    if (r->drops_others6)
        put_drop(r, "ipv6", EGRESS_DROPPED6, out);
    buf_put_str(out, "  }");
}

static void put_replies4(const struct egress_rules *r, struct buf *out)
{
    for (size_t i = 0; i < r->early4_count; i++)
        buf_putf(out, "    iifname \"%s\" ct direction reply ct status dnat goto as_published\n",
                 r->early4[i]);
}

static void put_value(const struct egress_rules *r, struct slice name, struct buf *out)
{
    char four[IP_PREFIX_TEXT_MAX], six[IP_PREFIX_TEXT_MAX];
    bool old = r->is_for_old_nft;
    const char *const values[][2] = {
        { "table", EGRESS_TABLE },
        { "bridge", EGRESS_BRIDGE },
        { "ingress", INGRESS_IFNAME_PREFIX },
        { "local", LOCAL_IFNAME_PREFIX },
        { "subnet4", ip_prefix_format(&r->subnet4, four) },
        { "subnet6", ip_prefix_format(&r->subnet6, six) },
        { "bound_maps", old ? "" : bound_maps },
        { "dnat4", old ? "meta l4proto { tcp, udp, sctp } dnat ip addr . port to" : "dnat ip to" },
        { "dnat6",
          old ? "meta l4proto { tcp, udp, sctp } dnat ip6 addr . port to" : "dnat ip6 to" },
    };

    for (size_t i = 0; i < ARRAY_LEN(values); i++)
        if (slice_equal(name, slice_of_str(values[i][0]))) {
            buf_put_str(out, values[i][1]);
            return;
        }
    if (slice_equal(name, slice_of_str("replies4"))) {
        put_replies4(r, out);
        return;
    }
    CHECK(slice_equal(name, slice_of_str("others")));
    put_others(r, out);
}

int egress_write_table(const struct egress_rules *r, struct buf *out)
{
    const char *at = egress_nft;

    for (;;) {
        size_t len = strcspn(at, "#<");

        buf_put(out, at, len);
        at += len;
        if (*at == '\0')
            break;
        len = strcspn(at, *at == '#' ? "\n" : ">");
        CHECK(at[len] != '\0');
        if (*at == '<')
            put_value(r, slice_of(at + 1, len - 1), out);
        at += len + 1;
    }
    return buf_error(out);
}

/* --- Published ports ------------------------------------------------------------------------- */

static void add_bound_map(struct nft_batch *b, const char *name, uint32_t type, uint32_t len)
{
    nft_set_add(b,
                &(struct nft_set){ .name = name,
                                   .key_type = type << 12 | NFT_TYPE_PROTOCOL << 6 | NFT_TYPE_PORT,
                                   .key_len = len + 8,
                                   .data_type = type << 6 | NFT_TYPE_PORT,
                                   .data_len = len + 4 });
}

void egress_declare_maps(struct nft_batch *b)
{
    nft_table_declare(b);
    add_bound_map(b, BOUND4, NFT_TYPE_IP4, IP4_LEN);
    add_bound_map(b, BOUND6, NFT_TYPE_IP6, IP6_LEN);
}

void egress_flush_ports(struct nft_batch *b)
{
    nft_set_flush(b, PORTS4);
    nft_set_flush(b, PORTS6);
    nft_set_flush(b, BOUND4);
    nft_set_flush(b, BOUND6);
}

/* Parts of a key or value are padded to 4 bytes each. */
void egress_add_port(struct nft_batch *b, const struct overlay_publish *port,
                     const struct ip_addr *addr)
{
    static const char *const maps[2][2] = { { PORTS4, PORTS6 }, { BOUND4, BOUND6 } };
    size_t at = ip_is_unspecified(&port->host_addr) ? 0 : addr->len;
    uint8_t key[IP6_LEN + 8] = { 0 }, to[IP6_LEN + 4] = { 0 };

    if (!ip_is_none(&port->host_addr) && port->host_addr.len != addr->len)
        return;
    memcpy(key, port->host_addr.bytes, at);
    key[at] = port->protocol;
    key[at + 4] = (uint8_t)(port->host_port >> 8);
    key[at + 5] = (uint8_t)port->host_port;
    memcpy(to, addr->bytes, addr->len);
    to[addr->len] = (uint8_t)(port->target_port >> 8);
    to[addr->len + 1] = (uint8_t)port->target_port;
    nft_element_add(b, maps[at > 0][addr->len == IP6_LEN], key, at + 8, to, addr->len + 4u);
}

bool overlay_publish_overlap(const struct overlay_publish *a, const struct overlay_publish *b)
{
    const struct ip_addr *x = &a->host_addr, *y = &b->host_addr;

    if (a->host_port != b->host_port || a->protocol != b->protocol)
        return false;
    if (x->len != y->len)
        return ip_is_none(x) || ip_is_none(y);
    return ip_is_unspecified(x) || ip_is_unspecified(y) || ip_equal(x, y);
}
