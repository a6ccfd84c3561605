/* One map for each family: an nf_tables map has values of one type. As nft(8) would list it:
 *
 *     table inet shoal_services {
 *       map slots_ip { type ipv4_addr . integer : ipv4_addr; elements = { VIP . SLOT : BACKEND, ..
 * } } set idle_ip { type ipv4_addr; elements = { VIP, .. } }          (both for ip6 too) chain
 * connecting { type nat hook output priority -100; ip daddr 127.0.0.11 udp dport 53 dnat ip to
 * 127.0.0.11:PORT   (tcp too) dnat ip to ip daddr . numgen random mod SLOTS map @slots_ip   (ip6
 * too)
 *       }
 *       chain refusing { type filter hook output priority filter;
 *         ip saddr 127.0.0.11 icmp type destination-unreachable drop
 *         ip daddr @idle_ip meta l4proto tcp reject with tcp reset
 *         ip daddr @idle_ip reject with icmp port-unreachable           (ip6 too)
 *       }
 *     }
 */
#include "overlaynet/rules/vip.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <stdlib.h>

#include "base/check.h"

#define CHAIN_CONNECTING "connecting"
#define CHAIN_REFUSING   "refusing"
#define NAT_PRIORITY     (-100)
#define ICMP_UNREACHABLE 3 /* a type */
#define ICMP_PORT        3 /* code of "port unreachable" */
#define ICMP6_PORT       4
#define PROTOCOL_ICMP    1
#define SADDR_AT         12 /* in the header of IPv4 */
#define PROTOCOL_TCP     6
#define PROTOCOL_UDP     17

/* --- Plan ------------------------------------------------------------------------------------ */

static bool takes(const struct services_table *t, const struct backend *b, uint8_t family)
{
    return services_table_prefers(t, b) && !ip_is_none(family == IP4_LEN ? &b->ip4 : &b->ip6);
}

static size_t count_takers(const struct services_table *t, const struct service_group *g)
{
    size_t n = 0;

    LIST_EACH (it, &g->backends)
        n += takes(t, CONTAINER_OF(it, struct backend, link), g->vip.len);
    return n;
}

static bool has_vip(const struct service_group *g)
{
    return g->is_stated && g->mode == OVERLAY_VIP && !ip_is_none(&g->vip);
}

struct census {
    size_t served, idle, most; /* virtual IPs with and without backends; the most of one */
};

static struct census count_vips(const struct services_table *table, const struct id *networks,
                                size_t count)
{
    struct census c = { 0 };

    for (size_t i = 0; i < count; i++) {
        const struct service_net *net = services_table_net(table, &networks[i]);
        struct map_iter it = { 0 };

        while (net != NULL && map_next(&net->groups, &it)) {
            size_t n = has_vip(it.value) ? count_takers(table, it.value) : 0;

            c.served += n > 0;
            c.idle += n == 0 && has_vip(it.value);
            c.most = n > c.most ? n : c.most;
        }
    }
    return c;
}

static unsigned choose_slots(const struct census *c)
{
    unsigned slots = VIP_SLOTS_MIN;

    while (slots < VIP_SLOTS_MAX && slots < c->most && c->served * slots * 2 <= VIP_ELEMENTS_MAX)
        slots *= 2;
    return slots;
}

/* Also of structs that begin with one. */
static int compare_addresses(const void *a, const void *b)
{
    return ip_cmp(a, b);
}

static void *find_address(void *items, size_t count, size_t size, const struct ip_addr *addr)
{
    return count == 0 ? NULL : bsearch(addr, items, count, size, compare_addresses);
}

/* NULL: it has no backend in that plan. */
static struct ip_addr *slots_of(const struct vip_plan *p, const struct ip_addr *vip)
{
    const struct ip_addr *at = find_address(p->served, p->served_count, sizeof(*vip), vip);

    return at == NULL ? NULL : &p->to[(size_t)(at - p->served) * p->slots];
}

struct share {
    struct ip_addr backend;
    unsigned room; /* slots that it has yet to get */
};

static bool stays_on(const struct services_table *t, const struct service_group *g,
                     const struct id *node_id)
{
    if (!g->prefers_local)
        return false;
    LIST_EACH (it, &g->backends) {
        const struct backend *b = CONTAINER_OF(it, struct backend, link);

        if (id_equal(&b->node_id, node_id) && takes(t, b, g->vip.len))
            return true;
    }
    return false;
}

/* Sorted. Those that get one slot more follow each other from a place that the salt chooses; so one
 * backend more or less changes the shares of few. Returns their number. */
static size_t make_shares(const struct services_table *t, const struct service_group *g,
                          const struct id *node_id, uint32_t salt, unsigned slots,
                          struct share *out)
{
    const bool only_here = stays_on(t, g, node_id);
    size_t n = 0, first;

    LIST_EACH (it, &g->backends) {
        const struct backend *b = CONTAINER_OF(it, struct backend, link);

        if (takes(t, b, g->vip.len) && (!only_here || id_equal(&b->node_id, node_id)))
            out[n++].backend = g->vip.len == IP4_LEN ? b->ip4 : b->ip6;
    }
    qsort(out, n, sizeof(*out), compare_addresses);
    first = (size_t)((uint64_t)salt * n >> 32);
    for (size_t i = 0; i < n; i++)
        out[(first + i) % n].room = (unsigned)(slots / n + (i < slots % n));
    return n;
}

/* `was` may be NULL. */
static void fill_slots(struct share *shares, size_t count, const struct ip_addr *was,
                       unsigned slots, struct ip_addr *to)
{
    bool is_kept[VIP_SLOTS_MAX] = { false };

    for (unsigned s = 0; was != NULL && s < slots; s++) {
        struct share *share = find_address(shares, count, sizeof(*shares), &was[s]);

        if (share != NULL && share->room > 0) {
            share->room--;
            to[s] = was[s];
            is_kept[s] = true;
        }
    }
    for (unsigned s = 0; s < slots; s++) {
        if (is_kept[s])
            continue;
        while (shares->room == 0)
            shares++;
        shares->room--;
        to[s] = shares->backend;
    }
}

struct served {
    struct ip_addr vip;
    const struct service_group *group;
};

/* Fills `served` and the plan's idle ones. */
static void sort_vips(const struct services_table *table, const struct id *networks, size_t count,
                      struct served *served, struct vip_plan *p)
{
    for (size_t i = 0; i < count; i++) {
        const struct service_net *net = services_table_net(table, &networks[i]);
        struct map_iter it = { 0 };

        while (net != NULL && map_next(&net->groups, &it)) {
            const struct service_group *g = it.value;

            if (has_vip(g) && count_takers(table, g) > 0)
                served[p->served_count++] = (struct served){ g->vip, g };
            else if (has_vip(g))
                p->idle[p->idle_count++] = g->vip;
        }
    }
    qsort(served, p->served_count, sizeof(*served), compare_addresses);
    qsort(p->idle, p->idle_count, sizeof(*p->idle), compare_addresses);
}

int vip_plan_make(const struct services_table *table, const struct id *node_id,
                  const struct id *networks, size_t count, uint32_t salt,
                  const struct vip_plan *before, struct vip_plan *out)
{
    struct census c = count_vips(table, networks, count);
    struct served *served = calloc(c.served + 1, sizeof(*served));
    struct share *shares = calloc(c.most + 1, sizeof(*shares));
    struct vip_plan p = { .slots = choose_slots(&c) };
    int rc = -ENOMEM;

    p.served = calloc(c.served + 1, sizeof(*p.served));
    p.to = calloc(c.served * p.slots + 1, sizeof(*p.to));
    p.idle = calloc(c.idle + 1, sizeof(*p.idle));
    if (served == NULL || shares == NULL || p.served == NULL || p.to == NULL || p.idle == NULL) {
        vip_plan_deinit(&p);
        goto out;
    }
    sort_vips(table, networks, count, served, &p);
    for (size_t i = 0; i < p.served_count; i++) {
        size_t n = make_shares(table, served[i].group, node_id, salt, p.slots, shares);

        p.served[i] = served[i].vip;
        fill_slots(shares, n, before->slots == p.slots ? slots_of(before, &p.served[i]) : NULL,
                   p.slots, &p.to[i * p.slots]);
    }
    *out = p;
    rc = 0;
out:
    free(shares);
    free(served);
    return rc;
}

void vip_plan_deinit(struct vip_plan *p)
{
    free(p->served);
    free(p->to);
    free(p->idle);
    *p = (struct vip_plan){ 0 };
}

uint64_t vip_plan_hash(const struct vip_plan *p, const struct hash_seed *seed)
{
    const uint64_t parts[] = {
        p->slots,
        hash_bytes(seed, slice_of(p->served, p->served_count * sizeof(*p->served))),
        hash_bytes(seed, slice_of(p->to, p->served_count * p->slots * sizeof(*p->to))),
        hash_bytes(seed, slice_of(p->idle, p->idle_count * sizeof(*p->idle))),
    };

    return hash_bytes(seed, slice_of(parts, sizeof(parts)));
}

/* --- Contents -------------------------------------------------------------------------------- */

/* What differs between IPv4 and IPv6. */
struct family {
    uint8_t len;
    uint8_t protocol; /* NFPROTO_* */
    uint32_t daddr_at, type;
    uint32_t after; /* the register behind an address in NFT_REG_1 */
    const char *slots, *idle;
    uint8_t port_unreachable;
};

static const struct family families[] = {
    { .len = IP4_LEN,
      .protocol = NFPROTO_IPV4,
      .daddr_at = 16,
      .type = NFT_TYPE_IP4,
      .after = NFT_REG32_01,
      .slots = "slots_ip",
      .idle = "idle_ip",
      .port_unreachable = ICMP_PORT },
    { .len = IP6_LEN,
      .protocol = NFPROTO_IPV6,
      .daddr_at = 24,
      .type = NFT_TYPE_IP6,
      .after = NFT_REG_2,
      .slots = "slots_ip6",
      .idle = "idle_ip6",
      .port_unreachable = ICMP6_PORT },
};

enum element_change { ELEMENTS_DELETE, ELEMENTS_ADD };

static void write_slot(const struct family *f, const struct ip_addr *vip, uint32_t slot,
                       const struct ip_addr *to, enum element_change change, struct nft_batch *b)
{
    uint8_t key[IP6_LEN + sizeof(slot)];

    memcpy(key, vip->bytes, f->len);
    memcpy(key + f->len, &slot, sizeof(slot)); /* as numgen leaves it in its register */
    if (change == ELEMENTS_ADD)
        nft_element_add(b, f->slots, key, f->len + sizeof(slot), to->bytes, f->len);
    else
        nft_element_delete(b, f->slots, key, f->len + sizeof(slot));
}

/* Those of `p` that `other` lacks. */
static void write_elements(const struct vip_plan *p, const struct vip_plan *other,
                           const struct family *f, enum element_change change, struct nft_batch *b)
{
    for (size_t i = 0; i < p->served_count; i++) {
        const struct ip_addr *vip = &p->served[i], *to = &p->to[i * p->slots];
        const struct ip_addr *others = slots_of(other, vip);

        for (uint32_t s = 0; vip->len == f->len && s < p->slots; s++)
            if (others == NULL || !ip_equal(&to[s], &others[s]))
                write_slot(f, vip, s, &to[s], change, b);
    }
    for (size_t i = 0; i < p->idle_count; i++) {
        const struct ip_addr *vip = &p->idle[i];

        if (vip->len != f->len ||
            find_address(other->idle, other->idle_count, sizeof(*vip), vip) != NULL)
            continue;
        if (change == ELEMENTS_ADD)
            nft_element_add(b, f->idle, vip->bytes, f->len, NULL, 0);
        else
            nft_element_delete(b, f->idle, vip->bytes, f->len);
    }
}

static void add_elements(const struct vip_plan *p, const struct family *f, struct nft_batch *b)
{
    write_elements(p, &(struct vip_plan){ 0 }, f, ELEMENTS_ADD, b);
}

void vip_write_contents(const struct vip_plan *p, struct nft_batch *b)
{
    for (size_t i = 0; i < ARRAY_LEN(families); i++) {
        nft_set_flush(b, families[i].slots);
        nft_set_flush(b, families[i].idle);
        add_elements(p, &families[i], b);
    }
}

void vip_write_changes(const struct vip_plan *before, const struct vip_plan *p, struct nft_batch *b)
{
    CHECK(before->slots == p->slots);
    for (size_t i = 0; i < ARRAY_LEN(families); i++) {
        write_elements(before, p, &families[i], ELEMENTS_DELETE, b);
        write_elements(p, before, &families[i], ELEMENTS_ADD, b);
    }
}

/* --- The table ------------------------------------------------------------------------------- */

static void add_sets(const struct family *f, struct nft_batch *b)
{
    nft_set_add(b, &(struct nft_set){ .name = f->slots,
                                      .key_type = f->type << 6 | NFT_TYPE_INTEGER,
                                      .key_len = f->len + (uint32_t)sizeof(uint32_t),
                                      .data_type = f->type,
                                      .data_len = f->len });
    nft_set_add(b, &(struct nft_set){ .name = f->idle, .key_type = f->type, .key_len = f->len });
}

/* The destination's address, in NFT_REG_1. */
static void load_daddr(const struct family *f, struct nft_batch *b)
{
    nft_need_meta(b, NFT_META_NFPROTO, f->protocol);
    nft_payload(b, NFT_PAYLOAD_NETWORK_HEADER, f->daddr_at, f->len, NFT_REG_1);
}

static const uint8_t resolver[] = { 127, 0, 0, 11 };

static void lead_to_resolver(uint8_t protocol, uint16_t port, struct nft_batch *b)
{
    static const uint8_t asked[] = { 0, 53 };
    const uint8_t answering[] = { (uint8_t)(port >> 8), (uint8_t)port };

    nft_rule_begin(b, CHAIN_CONNECTING);
    load_daddr(&families[0], b);
    nft_need_equal(b, NFT_REG_1, resolver, sizeof(resolver));
    nft_need_meta(b, NFT_META_L4PROTO, protocol);
    nft_payload(b, NFT_PAYLOAD_TRANSPORT_HEADER, 2, sizeof(asked), NFT_REG_1);
    nft_need_equal(b, NFT_REG_1, asked, sizeof(asked));
    nft_immediate(b, resolver, sizeof(resolver), NFT_REG_1);
    nft_immediate(b, answering, sizeof(answering), NFT_REG_2);
    nft_dnat(b, NFPROTO_IPV4, NFT_REG_1, NFT_REG_2);
    nft_rule_end(b);
}

/* Between two daemons the resolver's port is closed. Told so, a client fails at once; left without
 * an answer, it asks again. */
static void hide_closed_resolver(struct nft_batch *b)
{
    static const uint8_t type = ICMP_UNREACHABLE;

    nft_rule_begin(b, CHAIN_REFUSING);
    nft_need_meta(b, NFT_META_L4PROTO, PROTOCOL_ICMP);
    nft_need_meta(b, NFT_META_NFPROTO, NFPROTO_IPV4);
    nft_payload(b, NFT_PAYLOAD_NETWORK_HEADER, SADDR_AT, sizeof(resolver), NFT_REG_1);
    nft_need_equal(b, NFT_REG_1, resolver, sizeof(resolver));
    nft_payload(b, NFT_PAYLOAD_TRANSPORT_HEADER, 0, sizeof(type), NFT_REG_1);
    nft_need_equal(b, NFT_REG_1, &type, sizeof(type));
    nft_verdict(b, NF_DROP, NULL);
    nft_rule_end(b);
}

static void lead_to_backend(const struct family *f, unsigned slots, bool counts_udp,
                            struct nft_batch *b)
{
    nft_rule_begin(b, CHAIN_CONNECTING);
    if (counts_udp)
        nft_need_meta(b, NFT_META_L4PROTO, PROTOCOL_UDP);
    load_daddr(f, b);
    nft_random(b, slots, f->after);
    nft_lookup(b, f->slots, NFT_REG_1, NFT_REG_1);
    if (counts_udp)
        nft_counter(b);
    nft_dnat(b, f->protocol, NFT_REG_1, 0);
    nft_rule_end(b);
}

static void refuse(const struct family *f, struct nft_batch *b)
{
    nft_rule_begin(b, CHAIN_REFUSING);
    load_daddr(f, b);
    nft_lookup(b, f->idle, NFT_REG_1, 0);
    nft_need_meta(b, NFT_META_L4PROTO, PROTOCOL_TCP);
    nft_reject(b, NFT_REJECT_TCP_RST, 0);
    nft_rule_end(b);
    nft_rule_begin(b, CHAIN_REFUSING);
    load_daddr(f, b);
    nft_lookup(b, f->idle, NFT_REG_1, 0);
    nft_reject(b, NFT_REJECT_ICMP_UNREACH, f->port_unreachable);
    nft_rule_end(b);
}

void vip_write_table(const struct vip_plan *p, const struct vip_ports *ports, bool counts_udp,
                     struct nft_batch *b)
{
    nft_table_add(b);
    for (size_t i = 0; i < ARRAY_LEN(families); i++) {
        add_sets(&families[i], b);
        add_elements(p, &families[i], b);
    }
    nft_chain_add(b, CHAIN_CONNECTING, "nat", NF_INET_LOCAL_OUT, NAT_PRIORITY);
    nft_chain_add(b, CHAIN_REFUSING, "filter", NF_INET_LOCAL_OUT, 0);
    lead_to_resolver(PROTOCOL_UDP, ports->udp, b);
    lead_to_resolver(PROTOCOL_TCP, ports->tcp, b);
    hide_closed_resolver(b);
    for (size_t i = 0; counts_udp && i < ARRAY_LEN(families); i++)
        lead_to_backend(&families[i], p->slots, true, b);
    for (size_t i = 0; i < ARRAY_LEN(families); i++)
        lead_to_backend(&families[i], p->slots, false, b);
    for (size_t i = 0; i < ARRAY_LEN(families); i++)
        refuse(&families[i], b);
}
