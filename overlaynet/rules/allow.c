/* The table, for IPv4; each set and each rule with an address has a twin for IPv6:
 *
 *     chain arriving { type filter hook input priority filter
 *       ct direction reply ct mark 0 accept                the mark: put_resuming()
 *       iifname ISOLATED jump isolated                     returns for @only4, else goto refusing
 *       ether saddr . ip saddr . meta l4proto . th dport @ports4 accept
 *       ether saddr . ip saddr @all4 accept
 *       iif lo accept
 *       iifname INGRESS tcp dport PUBLISHED accept         in host mode: egress0
 *       goto refusing                                      or auditing
 *     }
 */
#include "overlaynet/rules/allow.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "overlaynet/rules/interfaces.h"

#define PROTOCOL_UDP 17
#define RECORD_MAX   1024 /* elements of a set that counts */
#define KEY_ADDR_AT  8    /* the parts of a key are padded to 4 bytes each */
#define KEY_MAX      (KEY_ADDR_AT + IP6_LEN + 8)

static const struct family {
    uint8_t len;
    const char *type, *source;
    const char *sets[ALLOW_SET_ONLY + 1];
} families[] = {
    { IP4_LEN, "ether_addr . ipv4_addr", "ether saddr . ip saddr", { "ports4", "all4", "only4" } },
    { IP6_LEN, "ether_addr . ipv6_addr", "ether saddr . ip6 saddr", { "ports6", "all6", "only6" } },
};

#define PORT_TYPE " . inet_proto . inet_service"
#define PORT_KEY  " . meta l4proto . th dport"

const struct allow_record allow_records[4] = {
    { "refused4", IP4_LEN, false },
    { "refused6", IP6_LEN, false },
    { "audited4", IP4_LEN, true },
    { "audited6", IP6_LEN, true },
};

static const struct family *family_of(uint8_t len)
{
    return &families[len == IP6_LEN];
}

/* --- Plan ------------------------------------------------------------------------------------ */

/* While `items` is NULL, it only counts. */
static void add_element(struct allow_plan *p, struct allow_element e, const struct ip_addr *addr)
{
    if (ip_is_none(addr))
        return;
    e.addr = *addr;
    if (p->items != NULL)
        p->items[p->count] = e;
    p->count++;
}

/* Also tasks that start or stop: they are clients too. */
static void add_tasks(struct allow_plan *p, const struct service_group *g, struct allow_element e)
{
    LIST_EACH (it, &g->backends) {
        const struct backend *b = CONTAINER_OF(it, struct backend, link);

        memcpy(e.mac, b->mac, sizeof(e.mac));
        add_element(p, e, &b->ip4);
        add_element(p, e, &b->ip6);
    }
}

static struct allow_element element_of(const struct overlay_rule *r)
{
    if (r->port == 0)
        return (struct allow_element){ .set = ALLOW_SET_ALL };
    return (struct allow_element){ .set = ALLOW_SET_PORTS,
                                   .protocol = r->protocol,
                                   .port = { (uint8_t)(r->port >> 8), (uint8_t)r->port } };
}

static void add_group(struct allow_plan *p, const struct overlay_allow *a,
                      const struct service_group *g)
{
    if (g->service_name[0] == '\0')
        return;
    for (size_t i = 0; i < a->rule_count; i++)
        if (strcmp(a->rules[i].source, g->service_name) == 0)
            add_tasks(p, g, element_of(&a->rules[i]));
    if (id_equal(&g->net->id, &a->isolated) &&
        (strcmp(a->only, g->service_name) == 0 || strcmp(a->check, g->service_name) == 0 ||
         strcmp(a->service, g->service_name) == 0))
        add_tasks(p, g, (struct allow_element){ .set = ALLOW_SET_ONLY });
}

static void add_sources(const struct services_table *table, const struct allow_sandbox *s,
                        struct allow_plan *p)
{
    for (size_t i = 0; i < s->interface_count; i++) {
        const struct service_net *net = services_table_net(table, &s->interfaces[i].network_id);
        struct map_iter it = { 0 };

        while (net != NULL && !s->interfaces[i].is_ingress && map_next(&net->groups, &it))
            add_group(p, s->allow, it.value);
    }
}

static int compare_elements(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct allow_element));
}

int allow_plan_make(const struct services_table *table, const struct allow_sandbox *s,
                    struct allow_plan *out)
{
    struct allow_plan census = { 0 };
    size_t kept = 0;

    add_sources(table, s, &census);
    *out = (struct allow_plan){ .items = calloc(census.count + 1, sizeof(*out->items)) };
    if (out->items == NULL)
        return -ENOMEM;
    add_sources(table, s, out);
    qsort(out->items, out->count, sizeof(*out->items), compare_elements);
    for (size_t i = 0; i < out->count; i++)
        if (kept == 0 || compare_elements(&out->items[kept - 1], &out->items[i]) != 0)
            out->items[kept++] = out->items[i];
    out->count = kept;
    return 0;
}

/* --- The table ------------------------------------------------------------------------------- */

static void put_sets(struct buf *out)
{
    for (size_t i = 0; i < ARRAY_LEN(families); i++)
        for (unsigned set = 0; set <= ALLOW_SET_ONLY; set++)
            buf_putf(out, "  set %s { type %s%s; }\n", families[i].sets[set], families[i].type,
                     set == ALLOW_SET_PORTS ? PORT_TYPE : "");
    for (size_t i = 0; i < ARRAY_LEN(allow_records); i++)
        buf_putf(out,
                 "  set %s { type %s" PORT_TYPE
                 "; size %d; flags dynamic, timeout; timeout 1d; }\n",
                 allow_records[i].set, family_of(allow_records[i].family)->type, RECORD_MAX);
}

static void put_counting(bool is_audit, struct buf *out)
{
    for (size_t i = 0; i < ARRAY_LEN(allow_records); i++)
        if (allow_records[i].is_audit == is_audit)
            buf_putf(out, "    %smeta l4proto { tcp, udp } update @%s { %s" PORT_KEY " counter }\n",
                     is_audit ? "ct state new " : "", allow_records[i].set,
                     family_of(allow_records[i].family)->source);
}

/* Related are errors about the sandbox's replies, untracked is neighbour discovery. A reset lets its
 * socket close after the connection was cut. An invalid packet may be a late reply, whose connection a
 * refusal would end. */
static void put_endings(struct buf *out)
{
    buf_put_str(out, "  chain refusing {\n"
                     "    ct state related,untracked accept\n"
                     "    tcp flags rst accept\n"
                     "    ct state invalid drop\n");
    put_counting(/*is_audit=*/false, out);
    buf_put_str(out, "    meta l4proto tcp reject with tcp reset\n"
                     "    reject\n"
                     "  }\n"
                     "  chain auditing {\n");
    put_counting(/*is_audit=*/true, out);
    buf_put_str(out, "  }\n  chain isolated {\n");
    for (size_t i = 0; i < ARRAY_LEN(families); i++)
        buf_putf(out, "    %s @%s return\n", families[i].source, families[i].sets[ALLOW_SET_ONLY]);
    buf_put_str(out, "    goto refusing\n  }\n");
}

/* The kernel forgets a connection that was refused. If the client misses or ignores the reset, the server's
 * next packet makes it one that the sandbox began, and the client's would pass as replies. So what begins
 * without a SYN is marked. A chain of the type nat sees only first packets. */
static void put_resuming(struct buf *out)
{
    buf_put_str(out, "  chain resuming {\n"
                     "    type nat hook output priority filter\n"
                     "    ct state new tcp flags & syn == 0 ct mark set 1\n"
                     "  }\n");
}

static void put_ports(const struct overlay_allow *a, const char *ifname, bool is_host_mode,
                      struct buf *out)
{
    size_t count = 0;

    for (size_t i = 0; i < a->port_count; i++) {
        const struct overlay_open_port *p = &a->ports[i];

        if (p->is_host_mode != is_host_mode)
            continue;
        if (count++ == 0)
            buf_putf(out, "    iifname \"%s\" meta l4proto . th dport {", ifname);
        buf_putf(out, " %s . %u,", p->protocol == PROTOCOL_UDP ? "udp" : "tcp", p->port);
    }
    if (count > 0)
        buf_put_str(out, " } accept\n");
}

static void put_allowed(const struct allow_sandbox *s, struct buf *out)
{
    for (size_t i = 0; i < ARRAY_LEN(families); i++) {
        const struct family *f = &families[i];

        buf_putf(out, "    %s" PORT_KEY " @%s accept\n", f->source, f->sets[ALLOW_SET_PORTS]);
        buf_putf(out, "    %s @%s accept\n", f->source, f->sets[ALLOW_SET_ALL]);
    }
    buf_put_str(out, "    iif lo accept\n");
    for (size_t i = 0; i < s->interface_count; i++)
        if (s->interfaces[i].is_ingress)
            put_ports(s->allow, s->interfaces[i].ifname, /*is_host_mode=*/false, out);
    put_ports(s->allow, UPLINK_IFNAME, /*is_host_mode=*/true, out);
    buf_putf(out, "    goto %s\n", s->allow->mode == OVERLAY_AUDIT ? "auditing" : "refusing");
}

int allow_write_table(const struct allow_sandbox *s, struct buf *out)
{
    buf_put_str(out, "table inet " ALLOW_TABLE "\ndelete table inet " ALLOW_TABLE
                     "\ntable inet " ALLOW_TABLE " {\n");
    put_sets(out);
    put_endings(out);
    put_resuming(out);
    buf_put_str(out, "  chain arriving {\n"
                     "    type filter hook input priority filter\n"
                     "    ct direction reply ct mark 0 accept\n");
    for (size_t i = 0; i < s->interface_count; i++)
        if (id_equal(&s->interfaces[i].network_id, &s->allow->isolated))
            buf_putf(out, "    iifname \"%s\" jump isolated\n", s->interfaces[i].ifname);
    if (s->allow->mode != OVERLAY_OPEN)
        put_allowed(s, out);
    buf_put_str(out, "  }\n}\n");
    return buf_error(out);
}

/* --- Elements -------------------------------------------------------------------------------- */

static const char *set_of(const struct allow_element *e)
{
    return family_of(e->addr.len)->sets[e->set];
}

int allow_write_elements(const struct allow_plan *p, struct buf *out)
{
    for (size_t i = 0; i < p->count; i++) {
        const struct allow_element *e = &p->items[i];
        const uint8_t *m = e->mac;
        char addr[IP_TEXT_MAX];

        if (i == 0 || set_of(e) != set_of(e - 1))
            buf_putf(out, "add element inet " ALLOW_TABLE " %s {\n", set_of(e));
        buf_putf(out, "  %02x:%02x:%02x:%02x:%02x:%02x . %s", m[0], m[1], m[2], m[3], m[4], m[5],
                 ip_format(&e->addr, addr));
        if (e->set == ALLOW_SET_PORTS)
            buf_putf(out, " . %u . %d", e->protocol, e->port[0] << 8 | e->port[1]);
        buf_put_str(out, i + 1 < p->count && set_of(e) == set_of(e + 1) ? ",\n" : "\n}\n");
    }
    return buf_error(out);
}

/* Returns its length. */
static size_t write_key(const struct allow_element *e, uint8_t out[KEY_MAX])
{
    size_t end = KEY_ADDR_AT + (size_t)e->addr.len;

    memset(out, 0, KEY_MAX);
    memcpy(out, e->mac, sizeof(e->mac));
    memcpy(out + KEY_ADDR_AT, e->addr.bytes, e->addr.len);
    out[end] = e->protocol;
    memcpy(out + end + 4, e->port, sizeof(e->port));
    return e->set == ALLOW_SET_PORTS ? end + 8 : end;
}

bool allow_read_key(const struct allow_record *r, struct slice key, struct allow_element *out)
{
    size_t end = KEY_ADDR_AT + (size_t)r->family;

    if (key.len != end + 8)
        return false;
    *out = (struct allow_element){ .addr.len = r->family, .protocol = key.ptr[end] };
    memcpy(out->mac, key.ptr, sizeof(out->mac));
    memcpy(out->addr.bytes, key.ptr + KEY_ADDR_AT, r->family);
    memcpy(out->port, key.ptr + end + 4, sizeof(out->port));
    return true;
}

static bool has_element(const struct allow_plan *p, const struct allow_element *e)
{
    return p->count > 0 && bsearch(e, p->items, p->count, sizeof(*e), compare_elements) != NULL;
}

void allow_write_changes(const struct allow_plan *before, const struct allow_plan *after,
                         struct nft_batch *b)
{
    uint8_t key[KEY_MAX];

    nft_batch_switch(b, ALLOW_TABLE);
    for (size_t i = 0; i < before->count; i++)
        if (!has_element(after, &before->items[i]))
            nft_element_delete(b, set_of(&before->items[i]), key,
                               write_key(&before->items[i], key));
    for (size_t i = 0; i < after->count; i++)
        if (!has_element(before, &after->items[i]))
            nft_element_add(b, set_of(&after->items[i]), key, write_key(&after->items[i], key),
                            NULL, 0);
}
