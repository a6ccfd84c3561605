/* node/worker/local/interface.c - Checks the MAC address and name of a standalone container's
 * interface. */
#include "node/worker/local/interface.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "base/text/scan.h"
#include "node/worker/local/subnets.h"

#define NAME_OPTION  "com.docker.network.endpoint.ifname"
#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

bool interface_parse_mac(const char *text, uint8_t out[OVERLAY_MAC_LEN])
{
    uint8_t any = 0;

    if (strlen(text) != 3 * OVERLAY_MAC_LEN - 1)
        return false;
    for (size_t i = 0; i < OVERLAY_MAC_LEN; i++, text += 3) {
        int high = hex_value((uint8_t)text[0]), low = hex_value((uint8_t)text[1]);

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

static int admit_mac(const struct network *n, struct local_endpoint *e, struct errmsg *why)
{
    uint8_t mac[OVERLAY_MAC_LEN];

    if (str_is_empty(e->mac))
        return 0;
    if (!interface_parse_mac(e->mac, mac))
        return errmsg_set(
            why, ERR_INVALID,
            "invalid MAC address %s: must be a unicast address such as 02:42:ac:11:00:02", e->mac);
    if (is_generated(n, e, mac))
        str_clear(&e->mac);
    else if (e->is_of_cluster)
        return errmsg_set(why, ERR_UNSUPPORTED,
                          "MAC address %s: network %s is an overlay network, where the cluster "
                          "assigns MAC addresses; use a local network",
                          e->mac, e->network);
    return 0;
}

bool interface_is_named(const struct local_endpoint *e)
{
    return str_map_get(&e->options, NAME_OPTION) != NULL;
}

void interface_name(const struct local_endpoint *e, char out[OVERLAY_IFNAME_MAX])
{
    if (interface_is_named(e))
        (void)snprintf(out, OVERLAY_IFNAME_MAX, "%s", str_map_get(&e->options, NAME_OPTION));
    else
        (void)snprintf(out, OVERLAY_IFNAME_MAX, "eth%u", e->interface);
}

/* Those that the sandbox uses itself, or that mean something else below /proc/sys/net, are left out. */
static bool is_free_name(const char *name)
{
    static const char *const taken[] = { "", "lo", "egress0", "all", "default" };

    for (size_t i = 0; i < ARRAY_LEN(taken); i++)
        if (strcmp(name, taken[i]) == 0)
            return false;
    return strlen(name) < OVERLAY_IFNAME_MAX && name[strspn(name, NAME_LETTERS)] == '\0';
}

static int admit_name(const struct local_record *r, const char *name, struct local_endpoint *e,
                      struct errmsg *why)
{
    uint64_t number;

    if (!is_free_name(name))
        return errmsg_set(
            why, ERR_INVALID,
            "interface name \"%.64s\": must be 1 to 15 letters, digits, _ or -, and not "
            "lo, egress0, all or default",
            name);
    for (size_t i = 0; i < r->endpoints.count; i++) {
        const struct local_endpoint *other = &r->endpoints.items[i];
        char used[OVERLAY_IFNAME_MAX];

        interface_name(other, used);
        if (strcmp(used, name) == 0 && strcmp(other->network, str_or_empty(e->network)) != 0)
            return errmsg_set(why, ERR_INVALID,
                              "error renaming interface to %s: file exists: that one is on network "
                              "%s; choose another name",
                              name, other->network);
    }
    if (strncmp(name, "eth", 3) == 0 && (name[3] != '0' || name[4] == '\0') &&
        parse_uint(name + 3, 0, LOCAL_ENDPOINTS_MAX - 1, &number))
        e->interface = (uint32_t)number;
    else
        e->interface = LOCAL_UNNUMBERED;
    return 0;
}

int interface_admit(const struct local_record *r, const struct network *n, struct local_endpoint *e,
                    struct errmsg *why)
{
    int rc = admit_mac(n, e, why);

    str_clear(&e->reported_ip4);
    for (size_t i = 0; rc == 0 && i < e->options.count; i++) {
        const struct str_map_item *option = &e->options.items[i];

        if (strcmp(option->key, NAME_OPTION) == 0)
            rc = admit_name(r, option->value, e, why);
        else if (!str_is_empty(option->value) && !subnets_is_foreign_option(option->key))
            rc = errmsg_set(why, ERR_UNSUPPORTED,
                            "option %.100s of an endpoint: of Docker's options, only " NAME_OPTION
                            " is supported; set "
                            "kernel parameters with --sysctl",
                            option->key);
    }
    return rc;
}
