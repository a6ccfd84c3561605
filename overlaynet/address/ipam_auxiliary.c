/* Keeps the auxiliary addresses of a network from being leased: each is leased to itself. */
#include <errno.h>

#include "base/err.h"
#include "base/fields/fields.h"
#include "overlaynet/address/ipam.h"

int ipam_check_auxiliary(const struct str_map *addresses, const struct ip_prefix *subnet,
                         struct errmsg *why)
{
    char text[IP_PREFIX_TEXT_MAX];

    for (size_t i = 0; i < addresses->count; i++) {
        const struct str_map_item *item = &addresses->items[i];
        struct ip_addr addr;

        if (ip_is_none(&subnet->addr))
            return errmsg_set(why, ERR_INVALID,
                              "auxiliary address %.64s: it needs a subnet; give --subnet",
                              item->key);
        if (ip_parse(slice_of_str(item->value), &addr) < 0 || !ip_prefix_has(subnet, &addr))
            return errmsg_set(why, ERR_INVALID,
                              "auxiliary address %.64s=%.64s: must be an address in the subnet %s",
                              item->key, item->value, ip_prefix_format(subnet, text));
    }
    return 0;
}

int ipam_reserve_auxiliary(struct ipam *t, struct slice network, const struct str_map *addresses)
{
    const struct ipam_position position = ipam_position(t, network);
    int rc = 0;

    for (size_t i = 0; rc != -ENOMEM && i < addresses->count; i++) {
        char owner[IP_TEXT_MAX];
        struct ip_addr addr;

        if (ip_parse(slice_of_str(addresses->items[i].value), &addr) == 0)
            rc = ipam_reserve(t, network, slice_of_str(ip_format(&addr, owner)), &addr, NULL);
    }
    ipam_set_position(t, network, position);
    return rc == -ENOMEM ? rc : 0;
}
