/* node/worker/local/subnets.c - Allocates the subnets and addresses of this host's own networks. */
#include "node/worker/local/subnets.h"

#include <string.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/text/parse.h"
#include "overlaynet/address/egress_subnet.h"

#define DOCKER_OPTIONS "com.docker."
#define MTU_OPTION     "com.docker.network.driver.mtu"
#define ICC_OPTION     "com.docker.network.bridge.enable_icc"
#define MTU_MIN        1280
#define MTU_MAX        65521

struct ip_addr subnets_addr(const char *text)
{
    struct ip_addr addr = { 0 };

    if (!str_is_empty(text))
        IGNORE(ip_parse(slice_of_str(text), &addr)); /* it stays none */
    return addr;
}

int subnets_parse(const struct subnet_config_list *configs, struct ipam_network *out,
                  struct errmsg *why)
{
    *out = (struct ipam_network){ 0 };
    for (size_t i = 0; i < configs->count; i++) {
        const struct subnet_config *c = &configs->items[i];
        const char *text = str_or_empty(c->subnet);
        struct ip_addr gateway = subnets_addr(c->gateway);
        struct ip_prefix subnet, *slot;

        if (ip_prefix_parse(slice_of_str(text), &subnet) < 0)
            return errmsg_set(why, ERR_INVALID, "invalid subnet \"%s\": must be like 172.20.0.0/16",
                              text);
        if (!str_is_empty(c->gateway) && ip_is_none(&gateway))
            return errmsg_set(why, ERR_INVALID, "invalid gateway \"%s\": must be an IP address",
                              c->gateway);
        slot = subnet.addr.len == IP4_LEN ? &out->subnet4 : &out->subnet6;
        if (!ip_is_none(&slot->addr))
            return errmsg_set(
                why, ERR_INVALID,
                "subnet %s: a network must have at most one subnet of each address family", text);
        if (ipam_range_parse(c->ip_range, &subnet,
                             subnet.addr.len == IP4_LEN ? &out->range4 : &out->range6, why) < 0)
            return ERR_INVALID;
        if (ipam_check_auxiliary(&c->auxiliary, &subnet, why) < 0)
            return ERR_INVALID;
        *slot = subnet;
        *(subnet.addr.len == IP4_LEN ? &out->gateway4 : &out->gateway6) = gateway;
    }
    return 0;
}

/* --- A new network */

static int check_name(const char *name, struct errmsg *why)
{
    for (const char *c = name; *c != '\0'; c++) {
        bool is_plain =
            (*c >= 'a' && *c <= 'z') || (*c >= 'A' && *c <= 'Z') || (*c >= '0' && *c <= '9');

        if (!is_plain && strchr("_.-", *c) == NULL)
            return errmsg_set(
                why, ERR_INVALID,
                "network name \"%s\": must have only letters, digits, '_', '.' and '-'", name);
    }
    return 0;
}

/* The spellings of Go's strconv.ParseBool(), which Docker uses. */
static bool is_spelled(const char *text, bool value)
{
    static const char *const words[2][6] = { { "0", "f", "F", "false", "FALSE", "False" },
                                             { "1", "t", "T", "true", "TRUE", "True" } };

    for (size_t i = 0; i < ARRAY_LEN(words[value]); i++)
        if (strcmp(text, words[value][i]) == 0)
            return true;
    return false;
}

static bool is_always_so(const struct str_map_item *option)
{
    return strcmp(option->key, "com.docker.network.bridge.enable_ip_masquerade") == 0 &&
           is_spelled(option->value, true);
}

bool subnets_isolates(const struct network_spec *spec)
{
    return is_spelled(str_or_empty(str_map_get(&spec->options, ICC_OPTION)), false);
}

bool subnets_is_foreign_option(const char *key)
{
    return strncmp(key, DOCKER_OPTIONS, strlen(DOCKER_OPTIONS)) != 0 &&
           strcmp(key, "encrypted") != 0;
}

static int read_options(struct network *n, struct errmsg *why)
{
    for (size_t i = 0; i < n->spec.options.count; i++) {
        const struct str_map_item *option = &n->spec.options.items[i];
        int64_t mtu;

        if (is_always_so(option) || subnets_is_foreign_option(option->key))
            continue;
        if (strcmp(option->key, ICC_OPTION) == 0) {
            if (!is_spelled(option->value, true) && !is_spelled(option->value, false))
                return errmsg_set(why, ERR_INVALID, ICC_OPTION ": must be true or false");
            continue;
        }
        if (strcmp(option->key, MTU_OPTION) != 0)
            return errmsg_set(why, ERR_UNSUPPORTED,
                              "option %.100s is not supported for bridge networks; omit it",
                              option->key);
        if (!parse_int(option->value, MTU_MIN, MTU_MAX, &mtu))
            return errmsg_set(why, ERR_INVALID, MTU_OPTION ": must be from %d to %d", MTU_MIN,
                              MTU_MAX);
        n->mtu = (uint32_t)mtu;
    }
    return 0;
}

static int check_spec(struct network *n, struct ipam_network *want, struct errmsg *why)
{
    const struct network_spec *s = &n->spec;
    int rc = check_name(s->name, why);

    if (rc == 0 && (s->ingress || (!str_is_empty(s->scope) && strcmp(s->scope, "local") != 0)))
        rc = errmsg_set(
            why, ERR_INVALID,
            "a bridge network belongs to one host; use --driver overlay for the cluster");
    if (rc == 0)
        rc = read_options(n, why);
    if (rc == 0 && s->ipam != NULL)
        rc = subnets_parse(&s->ipam->configs, want, why);
    if (rc == 0 && !s->enable_ipv6 && !ip_is_none(&want->subnet6.addr))
        rc = errmsg_set(why, ERR_INVALID, "an IPv6 subnet needs --ipv6 (EnableIPv6)");
    return rc;
}

static int check_routes(const struct ip_prefix *subnet, const struct ip_prefix *routes,
                        size_t count, struct errmsg *why)
{
    const struct ip_prefix *route =
        ip_is_none(&subnet->addr) ? NULL : egress_subnet_conflict(subnet, routes, count);
    char a[IP_PREFIX_TEXT_MAX], b[IP_PREFIX_TEXT_MAX];

    if (route == NULL)
        return 0;
    return errmsg_set(why, ERR_CONFLICT,
                      "subnet %s would hide the route %s of this host; choose another",
                      ip_prefix_format(subnet, a), ip_prefix_format(route, b));
}

/* Routes of less than 8 bits are the default routes of VPNs. */
static bool is_routed(const struct ip_prefix *subnet, const struct ip_prefix *routes, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (routes[i].bits >= 8 && ip_prefix_overlap(&routes[i], subnet))
            return true;
    return false;
}

/* With the first IPv4 subnet of the pools that is free. Later ones are smaller, so that there are hundreds. */
static int create_automatic(struct ipam *ipam, const struct network_spec *s,
                            struct ipam_network want, const struct ip_prefix *routes,
                            size_t route_count, struct ipam_network *out, struct errmsg *why)
{
    static const struct {
        uint32_t first, count;
        uint8_t bits;
    } pools[] = { { 0xac110000, 10, 16 }, { 0xac1b0000, 256, 22 }, { 0xc0a80000, 256, 24 } };

    for (size_t i = 0; i < ARRAY_LEN(pools); i++) {
        for (uint32_t piece = 0; piece < pools[i].count; piece++) {
            int rc;

            want.subnet4.addr = ip4_of_u32(pools[i].first + (piece << (32 - pools[i].bits)));
            want.subnet4.bits = pools[i].bits;
            if (is_routed(&want.subnet4, routes, route_count))
                continue;
            rc = ipam_network_create(ipam, slice_of_str(s->name), &want, s->enable_ipv6, out, why);
            if (rc != ERR_CONFLICT)
                return rc;
        }
    }
    if (!ip_is_none(&want.subnet6.addr))
        return ERR_CONFLICT; /* `why` names the subnet */
    return errmsg_set(why, ERR_EXHAUSTED,
                      "all predefined address pools have been fully subnetted; remove unused "
                      "networks, or give --subnet");
}

static int add_config(struct network *n, const struct ip_prefix *subnet,
                      const struct ip_prefix *range, const struct ip_addr *gateway)
{
    char text[IP_PREFIX_TEXT_MAX];
    struct subnet_config *c;

    if (ip_is_none(&subnet->addr))
        return 0;
    c = LIST_ADD(&n->subnets);
    if (c == NULL || str_set(&c->subnet, ip_prefix_format(subnet, text)) < 0)
        return -ENOMEM;
    if (!ip_is_none(&range->addr) && str_set(&c->ip_range, ip_prefix_format(range, text)) < 0)
        return -ENOMEM;
    return str_set(&c->gateway, ip_format(gateway, text));
}

static int reserve_auxiliary(struct ipam *ipam, const struct network_spec *s)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && s->ipam != NULL && i < s->ipam->configs.count; i++)
        rc = ipam_reserve_auxiliary(ipam, slice_of_str(s->name),
                                    &s->ipam->configs.items[i].auxiliary);
    return rc;
}

int subnets_admit(struct ipam *ipam, struct network *n, const struct ip_prefix *routes,
                  size_t route_count, struct errmsg *why)
{
    struct slice key = slice_of_str(n->spec.name);
    struct ipam_network want = { 0 }, got = { 0 };
    int rc = check_spec(n, &want, why);

    if (rc == 0)
        rc = check_routes(&want.subnet4, routes, route_count, why);
    if (rc == 0)
        rc = check_routes(&want.subnet6, routes, route_count, why);
    if (rc == 0 && ip_is_none(&want.subnet4.addr))
        rc = create_automatic(ipam, &n->spec, want, routes, route_count, &got, why);
    else if (rc == 0)
        rc = ipam_network_create(ipam, key, &want, n->spec.enable_ipv6, &got, why);
    if (rc == ERR_CONFLICT)
        return errmsg_prefix(why, ERR_FORBIDDEN,
                             "Pool overlaps with other one on this address space");
    if (rc < 0)
        return rc;
    if (add_config(n, &got.subnet4, &got.range4, &got.gateway4) == 0 &&
        add_config(n, &got.subnet6, &got.range6, &got.gateway6) == 0 &&
        reserve_auxiliary(ipam, &n->spec) == 0)
        return 0;
    ipam_network_remove(ipam, key);
    return errmsg_system(why, -ENOMEM, "network %s", n->spec.name);
}

int subnets_restore(struct ipam *ipam, const struct network *n, struct errmsg *why)
{
    struct ipam_network stored, got;
    int rc = subnets_parse(&n->subnets, &stored, why);

    if (rc == 0)
        rc = ipam_network_create(ipam, slice_of_str(n->spec.name), &stored, false, &got, why);
    return rc < 0 ? rc : reserve_auxiliary(ipam, &n->spec);
}

/* --- Addresses */

static int check_fixed(const struct network *n, const char *text, const struct ip_prefix *subnet,
                       struct errmsg *why)
{
    struct ip_addr addr = subnets_addr(text);

    if (str_is_empty(text))
        return 0;
    if (strcmp(n->spec.name, LOCAL_DEFAULT_NETWORK) == 0)
        return errmsg_set(why, ERR_INVALID,
                          "user specified IP address is supported on user defined networks only");
    if (ip_is_none(&addr) || !ip_prefix_has(subnet, &addr))
        return errmsg_set(why, ERR_INVALID,
                          "invalid endpoint settings: no configured subnet of network %s contains "
                          "the IP address %s",
                          n->spec.name, text);
    return 0;
}

int subnets_check(const struct network *n, const struct local_endpoint *e, struct errmsg *why)
{
    struct ipam_network subnets;
    int rc = subnets_parse(&n->subnets, &subnets, why);

    if (rc == 0)
        rc = check_fixed(n, e->fixed.ip4, &subnets.subnet4, why);
    return rc < 0 ? rc : check_fixed(n, e->fixed.ip6, &subnets.subnet6, why);
}

static int lease_one(struct ipam *ipam, const struct id *owner, struct local_endpoint *e,
                     uint8_t family, struct errmsg *why)
{
    const char *fixed = family == IP4_LEN ? e->fixed.ip4 : e->fixed.ip6;
    char **leased = family == IP4_LEN ? &e->leased.ip4 : &e->leased.ip6;
    struct slice key = slice_of_str(e->network);
    struct ip_addr addr = subnets_addr(str_or(fixed, *leased));
    struct ipam_position position = ipam_position(ipam, key);
    int rc = ip_is_none(&addr) ? ERR_INVALID : ipam_reserve(ipam, key, id_slice(owner), &addr, why);
    char text[IP_TEXT_MAX];

    /* The address after a fixed one is likely to be fixed too. */
    if (!str_is_empty(fixed))
        ipam_set_position(ipam, key, position);
    if (rc == ERR_CONFLICT && !str_is_empty(fixed))
        return errmsg_set(why, ERR_FORBIDDEN,
                          "Address already in use: another container has %s on network %s, or it "
                          "is an auxiliary address there",
                          fixed, e->network);
    if (rc < 0 && str_is_empty(fixed))
        rc = ipam_allocate(ipam, key, id_slice(owner), family, &addr, why);
    return rc < 0 ? rc : str_set(leased, ip_format(&addr, text));
}

int subnets_lease(struct ipam *ipam, const struct id *owner, struct local_endpoint *e,
                  struct errmsg *why)
{
    const struct ipam_network *n = ipam_network_get(ipam, slice_of_str(e->network));
    int rc;

    if (n == NULL)
        return errmsg_set(why, ERR_NOT_FOUND, "network %s not found", e->network);
    rc = lease_one(ipam, owner, e, IP4_LEN, why);
    if (rc == 0)
        rc = ip_is_none(&n->subnet6.addr) ? str_set(&e->leased.ip6, NULL)
                                          : lease_one(ipam, owner, e, IP6_LEN, why);
    if (rc < 0)
        ipam_release(ipam, slice_of_str(e->network), id_slice(owner));
    return rc;
}
