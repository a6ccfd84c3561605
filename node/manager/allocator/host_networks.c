/* node/manager/allocator/host_networks.c - Finds where networks of the cluster overlap those of the
 * nodes' hosts. */
#include "node/manager/allocator/host_networks.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/byte_order.h"

static bool is_address(const char *text)
{
    return strchr(text, '/') == NULL;
}

static bool parse(const char *text, struct ip_prefix *out)
{
    if (str_is_empty(text))
        return false;
    if (!is_address(text))
        return ip_prefix_parse(slice_of_str(text), out) == 0 && out->addr.len == IP4_LEN;
    out->bits = 32;
    return ip_parse(slice_of_str(text), &out->addr) == 0 && out->addr.len == IP4_LEN;
}

static enum host_overlap_kind kind_of(const char *hosts, const struct ip_prefix *subnet)
{
    struct ip_prefix own;

    if (!parse(hosts, &own) || !ip_prefix_overlap(&own, subnet))
        return HOST_OVERLAP_NONE;
    if (is_address(hosts))
        return HOST_OVERLAP_ADDRESS;
    return own.bits >= subnet->bits ? HOST_OVERLAP_ROUTE : HOST_OVERLAP_WIDE_ROUTE;
}

struct host_overlap host_overlap_find(const struct node *node, const struct network *network)
{
    const struct str_list *hosts = &node->description.host_networks;
    struct host_overlap worst = { HOST_OVERLAP_NONE, "", "" };

    for (size_t i = 0; hosts->count > 0 && i < network->subnets.count; i++) {
        const char *text = network->subnets.items[i].subnet;
        struct ip_prefix subnet;

        if (!parse(text, &subnet))
            continue;
        for (size_t j = 0; j < hosts->count; j++) {
            enum host_overlap_kind kind = kind_of(hosts->items[j], &subnet);

            if (kind > worst.kind)
                worst = (struct host_overlap){ kind, text, hosts->items[j] };
        }
    }
    return worst;
}

static bool parse_widened(const char *text, uint8_t address_bits, struct ip_prefix *out)
{
    if (!parse(text, out))
        return false;
    if (is_address(text))
        *out = (struct ip_prefix){ ip4_of_u32((uint32_t)be_get(out->addr.bytes, IP4_LEN) >>
                                              (32 - address_bits) << (32 - address_bits)),
                                   address_bits };
    return true;
}

int host_networks_list(const struct store *s, uint8_t address_bits, struct ip_prefix **out,
                       size_t *out_count)
{
    struct store_iter it;
    struct ip_prefix *all;
    size_t count = 0;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        count += n->description.host_networks.count;
    all = calloc(count + 1, sizeof(*all));
    if (all == NULL)
        return -ENOMEM;
    count = 0;
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        for (size_t i = 0; i < n->description.host_networks.count; i++)
            count +=
                parse_widened(n->description.host_networks.items[i], address_bits, &all[count]);
    *out = all;
    *out_count = count;
    return 0;
}
