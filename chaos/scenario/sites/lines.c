/* chaos/scenario/sites/lines.c - `internet`, `site` and `network` to a struct topology. */
#include "chaos/scenario/sites/lines.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"

enum { MTU_MIN = 576, MTU_MAX = 1500, IP6_MTU_MIN = 1280, HOST_BITS = 8 };

/* Each kind of line has the first so many options of parse_lan(). */
enum { INTERNET_OPTIONS = 3, NETWORK_OPTIONS = 5, SITE_OPTIONS = 9 };

struct texts { /* "" = not given */
    char subnet[IP_PREFIX_TEXT_MAX], block[SCENARIO_LINE_MAX], nodes[SCENARIO_LINE_MAX];
    char advertise[16], nat[16];
};

/* The index of the first `len` bytes of `text`; `count`: they are none of the words. */
static size_t find_word(const char *const *words, size_t count, const char *text, size_t len)
{
    size_t i = 0;

    while (i < count && (strlen(words[i]) != len || strncmp(words[i], text, len) != 0))
        i++;
    return i;
}

static int parse_subnet(struct lan *l, const char *text, struct errmsg *why)
{
    if (text[0] == '\0' && !ip_is_none(&l->subnet.addr))
        return 0;
    if (ip_prefix_parse(slice_of_str(text), &l->subnet) < 0 || l->subnet.bits < HOST_BITS ||
        l->subnet.bits > l->subnet.addr.len * 8 - HOST_BITS)
        return errmsg_set(why, ERR_INVALID,
                          "%s needs a subnet of 256 addresses or more, such as "
                          "subnet=192.168.1.0/24",
                          l->name);
    return 0;
}

/* "udp,2377/tcp" */
static int parse_blocks(struct lan *l, const char *text, struct errmsg *why)
{
    for (const char *at = text; *at != '\0'; at += *at == ',') {
        uint64_t port = 0;
        bool is_valid = !take_uint(&at, 1, UINT16_MAX, &port) || *at == '/';
        size_t len, protocol;

        at += port != 0 && is_valid;
        len = strcspn(at, ",");
        protocol = find_word(lan_protocol_words, BLOCK_COUNT, at, len);
        if (!is_valid || protocol == BLOCK_COUNT || (protocol == BLOCK_ICMP && port != 0))
            return errmsg_set(why, ERR_INVALID,
                              "block must list tcp, udp, icmp or ports such as 7947/udp, not '%s'",
                              text);
        if (l->block_count == LAN_BLOCKS_MAX)
            return errmsg_set(why, ERR_TOO_LARGE, "block has at most %d items", LAN_BLOCKS_MAX);
        l->blocks[l->block_count++] =
            (struct lan_block){ (enum lan_protocol)protocol, (uint16_t)port };
        at += len;
    }
    return 0;
}

/* "h4,h5" */
static int parse_nodes(struct lan *l, const char *at, struct errmsg *why)
{
    uint64_t number;

    while (*at++ == 'h' && take_uint(&at, 1, CLUSTER_NODES_MAX, &number)) {
        l->nodes |= UINT64_C(1) << (number - 1);
        if (*at == '\0')
            return 0;
        if (*at++ != ',')
            break;
    }
    return errmsg_set(why, ERR_INVALID, "%s needs a list of nodes, such as nodes=h4,h5", l->name);
}

static int parse_choices(struct lan *l, const struct texts *v, struct errmsg *why)
{
    size_t nat = find_word(lan_nat_words, NAT_COUNT, v->nat, strlen(v->nat));

    if (nat == NAT_COUNT)
        return errmsg_set(why, ERR_INVALID,
                          "nat must be none, one-to-one, masquerade or random, not '%s'", v->nat);
    l->nat = (enum lan_nat)nat;
    l->is_advertised = strcmp(v->advertise, "private") == 0;
    if (!l->is_advertised && v->advertise[0] != '\0' && strcmp(v->advertise, "public") != 0)
        return errmsg_set(why, ERR_INVALID, "advertise must be public or private, not '%s'",
                          v->advertise);
    if (!l->is_advertised && v->advertise[0] != '\0' && lan_is_hidden(l))
        return errmsg_set(why, ERR_INVALID,
                          "advertise=public: nodes behind nat=%s have no public address", v->nat);
    if (l->mapping != 0 && (!lan_is_hidden(l) || l->mapping % NS_PER_S != 0))
        return errmsg_set(why, ERR_INVALID,
                          "mapping needs whole seconds, and nat=masquerade or nat=random");
    return 0;
}

static int parse_lan(struct lan *l, struct words *w, size_t options, struct errmsg *why)
{
    struct texts v = { .nat = "none" };
    const struct value_def defs[SITE_OPTIONS] = {
        { "subnet", VALUE_TEXT, 0, sizeof(v.subnet), v.subnet },
        { "mtu", VALUE_NUMBER, MTU_MIN, MTU_MAX, &l->mtu },
        { "block", VALUE_TEXT, 0, sizeof(v.block), v.block },
        { "nodes", VALUE_TEXT, 0, sizeof(v.nodes), v.nodes },
        { "advertise", VALUE_TEXT, 0, sizeof(v.advertise), v.advertise },
        { "nat", VALUE_TEXT, 0, sizeof(v.nat), v.nat },
        { "mapping", VALUE_DURATION, (int64_t)NS_PER_S, (int64_t)(86400 * NS_PER_S), &l->mapping },
        { "path-mtu", VALUE_NUMBER, MTU_MIN, MTU_MAX, &l->path_mtu },
        { "delay", VALUE_DURATION, 0, (int64_t)(10 * NS_PER_S), &l->delay },
    };

    if (values_parse(w, defs, options, why) < 0 || parse_subnet(l, v.subnet, why) < 0 ||
        parse_blocks(l, v.block, why) < 0 || parse_choices(l, &v, why) < 0)
        return ERR_INVALID;
    if (l->subnet.addr.len == IP6_LEN && l->mtu != 0 && l->mtu < IP6_MTU_MIN)
        return errmsg_set(why, ERR_INVALID, "IPv6 needs an mtu of %d or more", IP6_MTU_MIN);
    return options == INTERNET_OPTIONS ? 0 : parse_nodes(l, v.nodes, why);
}

static int add_lan(struct lan *lans, size_t *count, struct words *w, size_t options,
                   struct errmsg *why)
{
    const char *kind = w->items[0], *name = w->count > 1 ? w->items[w->at++] : "=";
    struct lan *l = &lans[*count];

    if (*count == TOPOLOGY_LANS_MAX)
        return errmsg_set(why, ERR_TOO_LARGE, "at most %d %ss", TOPOLOGY_LANS_MAX, kind);
    if (strchr(name, '=') != NULL || strlen(name) >= sizeof(l->name))
        return errmsg_set(why, ERR_INVALID, "a %s needs a name of at most %d characters", kind,
                          LAN_NAME_MAX - 1);
    (void)snprintf(l->name, sizeof(l->name), "%s", name);
    if (parse_lan(l, w, options, why) < 0)
        return ERR_INVALID;
    for (const struct lan *other = lans; other < l; other++) {
        if (strcmp(other->name, name) == 0)
            return errmsg_set(why, ERR_INVALID, "there is a %s '%s' already", kind, name);
        if ((other->nodes & l->nodes) != 0)
            return errmsg_set(why, ERR_INVALID,
                              "h%d is in the %s %s already, and can be in only one",
                              __builtin_ctzll(other->nodes & l->nodes) + 1, kind, other->name);
    }
    ++*count;
    return 0;
}

int internet_line_parse(struct scenario *s, struct words *w, struct errmsg *why)
{
    s->topology.is_given = true;
    return parse_lan(&s->topology.internet, w, INTERNET_OPTIONS, why);
}

int site_line_parse(struct scenario *s, struct words *w, struct errmsg *why)
{
    s->topology.is_given = true;
    return add_lan(s->topology.sites, &s->topology.site_count, w, SITE_OPTIONS, why);
}

int network_line_parse(struct scenario *s, struct words *w, struct errmsg *why)
{
    s->topology.is_given = true;
    return add_lan(s->topology.networks, &s->topology.network_count, w, NETWORK_OPTIONS, why);
}

/* --- All lines together */

/* Sites behind NAT may use the same subnet, as homes do. */
static int check_overlap(const struct lan *l, const struct lan *others, size_t count,
                         struct errmsg *why)
{
    for (const struct lan *o = others; o < others + count; o++)
        if (o != l && ip_prefix_overlap(&l->subnet, &o->subnet) &&
            (l->nat == NAT_NONE || o->nat == NAT_NONE))
            return errmsg_set(
                why, ERR_INVALID,
                "the subnets of %s and %s overlap; only those of sites behind NAT may", l->name,
                o->name);
    return 0;
}

static int check_lan(const struct scenario *s, const struct lan *l, struct errmsg *why)
{
    const struct topology *t = &s->topology;
    unsigned nodes = s->managers + s->workers + s->spares;

    if (l->nodes >> nodes != 0)
        return errmsg_set(why, ERR_INVALID, "%s: the cluster has only the nodes h1 to h%u", l->name,
                          nodes);
    if (check_overlap(l, &t->internet, 1, why) < 0 ||
        check_overlap(l, t->sites, t->site_count, why) < 0)
        return ERR_INVALID;
    return check_overlap(l, t->networks, t->network_count, why);
}

static int check_fault(const struct topology *t, const struct scenario_fault *f, struct errmsg *why)
{
    const struct lan *site = topology_site_named(t, f->site);

    if (site == NULL)
        return errmsg_set(why, ERR_INVALID, "line %u: %s: there is no site '%s'", f->line, f->text,
                          f->site);
    if (f->kind == FAULT_NEW_ADDRESS && !lan_is_hidden(site))
        return errmsg_set(why, ERR_INVALID,
                          "line %u: %s: the site needs nat=masquerade or nat=random", f->line,
                          f->text);
    return 0;
}

int topology_check(const struct scenario *s, struct errmsg *why)
{
    const struct topology *t = &s->topology;

    for (size_t i = 0; i < t->site_count; i++) {
        if (t->sites[i].subnet.addr.len != t->internet.subnet.addr.len)
            return errmsg_set(why, ERR_INVALID,
                              "the subnets of %s and the internet must both be IPv4 or both IPv6",
                              t->sites[i].name);
        if (check_lan(s, &t->sites[i], why) < 0)
            return ERR_INVALID;
    }
    for (size_t i = 0; i < t->network_count; i++)
        if (check_lan(s, &t->networks[i], why) < 0)
            return ERR_INVALID;
    for (size_t i = 0; i < s->fault_count; i++)
        if ((fault_flags(s->faults[i].kind) & FAULT_SITE) != 0 &&
            check_fault(t, &s->faults[i], why) < 0)
            return ERR_INVALID;
    return 0;
}
