/* Candidates are pieces of private ranges that hosts' networks and Docker use last: from the end of
 * 172.16.0.0/12 down, then of 192.168.0.0/16, then the range for benchmarks (RFC 2544). 10.0.0.0/8 has
 * the overlay networks, which sandboxes reach too. */
#include "overlaynet/address/egress_subnet.h"

#include "base/err.h"

#define BITS 18

static const struct {
    uint32_t first;
    unsigned bits;
} ranges[] = {
    { 0xac100000, 12 }, /* 172.16.0.0 */
    { 0xc0a80000, 16 }, /* 192.168.0.0 */
    { 0xc6120000, 15 }, /* 198.18.0.0 */
};

static const struct ip_prefix *find_overlap(const struct ip_prefix *subnet,
                                            const struct ip_prefix *routes, size_t count,
                                            unsigned bits_min)
{
    for (size_t i = 0; i < count; i++)
        if (routes[i].bits >= bits_min && ip_prefix_overlap(&routes[i], subnet))
            return &routes[i];
    return NULL;
}

const struct ip_prefix *egress_subnet_conflict(const struct ip_prefix *subnet,
                                               const struct ip_prefix *routes, size_t count)
{
    return find_overlap(subnet, routes, count, subnet->bits);
}

/* The first piece without an overlapping route of `bits_min` bits or more. */
static bool find_piece(const struct egress_subnet_input *in, unsigned bits_min,
                       struct ip_prefix *out)
{
    if (in->last.addr.len == IP4_LEN &&
        find_overlap(&in->last, in->routes, in->route_count, bits_min) == NULL) {
        *out = in->last;
        return true;
    }
    for (size_t i = 0; i < ARRAY_LEN(ranges); i++)
        for (uint32_t piece = 1u << (BITS - ranges[i].bits); piece-- > 0;) {
            *out = (struct ip_prefix){ .addr = ip4_of_u32(ranges[i].first | piece << (32 - BITS)),
                                       .bits = BITS };
            if (find_overlap(out, in->routes, in->route_count, bits_min) == NULL)
                return true;
        }
    return false;
}

int egress_subnet_choose(const struct egress_subnet_input *in, struct ip_prefix *out,
                         struct errmsg *why)
{
    const struct ip_prefix *route;
    char a[IP_PREFIX_TEXT_MAX], b[IP_PREFIX_TEXT_MAX];

    if (in->current.addr.len != 0 &&
        (in->has_sandboxes || ip_prefix_equal(&in->current, &in->configured))) {
        *out = in->current;
        return 0;
    }
    if (in->configured.addr.len != 0) {
        *out = in->configured;
        route = egress_subnet_conflict(out, in->routes, in->route_count);
        if (route == NULL)
            return 0;
        return errmsg_set(why, ERR_CONFLICT,
                          "egress subnet %s conflicts with the route %s of this host; configure "
                          "another subnet, or none to choose one automatically",
                          ip_prefix_format(out, a), ip_prefix_format(route, b));
    }
    *out = in->current;
    if (out->addr.len != 0 && egress_subnet_conflict(out, in->routes, in->route_count) == NULL)
        return 0;
    if (find_piece(in, 1, out) || find_piece(in, BITS, out))
        return 0;
    return errmsg_set(why, ERR_CONFLICT,
                      "all private subnets conflict with routes of this host; configure an egress "
                      "subnet that it does not use");
}
