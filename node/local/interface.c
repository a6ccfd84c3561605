#include "node/local/interface.h"

#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "node/local/subnets.h"

#define NAME_OPTION "com.docker.network.endpoint.ifname"

static int hex_digit(char c)
{
    static const char digits[] = "0123456789abcdef0123456789ABCDEF";
    const char *at = strchr(digits, c);

    return at == NULL ? -1 : (int)(at - digits) % 16;
}

bool interface_parse_mac(const char *text, uint8_t out[OVERLAY_MAC_LEN])
{
    uint8_t any = 0;

    if (strlen(text) != 3 * OVERLAY_MAC_LEN - 1)
        return false;
    for (size_t i = 0; i < OVERLAY_MAC_LEN; i++, text += 3) {
        int high = hex_digit(text[0]), low = hex_digit(text[1]);

        if (high < 0 || low < 0 || (i > 0 && text[-1] != ':' && text[-1] != '-'))
            return false;
        out[i] = (uint8_t)(16 * high + low);
        any |= out[i];
    }
    return any != 0 && (out[0] & 1) == 0; /* the lowest bit makes it a group's */
}

/* As a fixed address it would collide with the next container that gets that IP address. */
static bool is_generated(const struct network *n, const struct local_endpoint *e,
                         const uint8_t *mac)
{
    struct ip_addr addr = subnets_addr(e->reported_ip4);
    uint8_t ours[OVERLAY_MAC_LEN];

    if (ip_is_none(&addr))
        return false;
    if (e->is_of_cluster || n == NULL) /* there are no others */
        return true;
    overlay_mac(&n->id, &addr, 0, ours);
    return memcmp(mac, ours, sizeof(ours)) == 0;
}

static int admit_mac(const struct network *n, struct local_endpoint *e, struct fault *why)
{
    uint8_t mac[OVERLAY_MAC_LEN];

    if (str_is_empty(e->mac))
        return 0;
    if (!interface_parse_mac(e->mac, mac))
        return fault_set(
            why, ERR_INVALID,
            "invalid MAC address %s: must be a unicast address such as 02:42:ac:11:00:02", e->mac);
    if (is_generated(n, e, mac))
        str_clear(&e->mac);
    else if (e->is_of_cluster)
        return fault_set(
            why, ERR_UNSUPPORTED,
            "MAC address %s: network %s is of the cluster, which chooses them; use a local network",
            e->mac, e->network);
    return 0;
}

bool interface_is_named(const struct local_endpoint *e)
{
    return str_map_get(&e->options, NAME_OPTION) != NULL;
}

/* Only interfaces with such names count as endpoints in a sandbox. */
static int admit_name(const struct local_record *r, const char *name, struct local_endpoint *e,
                      struct fault *why)
{
    uint64_t number;

    if (strncmp(name, "eth", 3) != 0 || (name[3] == '0' && name[4] != '\0') ||
        !parse_uint(name + 3, 0, LOCAL_ENDPOINTS_MAX - 1, &number))
        return fault_set(why, ERR_UNSUPPORTED, "interface name \"%.64s\": must be eth0 to eth%d",
                         name, LOCAL_ENDPOINTS_MAX - 1);
    for (size_t i = 0; i < r->endpoints.count; i++)
        if (r->endpoints.items[i].interface == number &&
            strcmp(r->endpoints.items[i].network, str_or_empty(e->network)) != 0)
            return fault_set(why, ERR_INVALID,
                             "error renaming interface to %s: file exists: that one is on network "
                             "%s; choose another name",
                             name, r->endpoints.items[i].network);
    e->interface = (uint32_t)number;
    return 0;
}

int interface_admit(const struct local_record *r, const struct network *n, struct local_endpoint *e,
                    struct fault *why)
{
    int rc = admit_mac(n, e, why);

    str_clear(&e->reported_ip4);
    for (size_t i = 0; rc == 0 && i < e->options.count; i++) {
        const struct str_map_item *option = &e->options.items[i];

        if (strcmp(option->key, NAME_OPTION) == 0)
            rc = admit_name(r, option->value, e, why);
        else if (!str_is_empty(option->value))
            rc = fault_set(why, ERR_UNSUPPORTED,
                           "option %.100s of an endpoint: only " NAME_OPTION " is supported; set "
                           "kernel parameters with --sysctl",
                           option->key);
    }
    return rc;
}
