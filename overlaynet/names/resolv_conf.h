/* overlaynet/names/resolv_conf.h - Reads from resolv.conf(5) which name servers the host asks, and
 * how long it waits for them. Pure. */
#ifndef OVERLAYNET_NAMES_RESOLV_CONF_H
#define OVERLAYNET_NAMES_RESOLV_CONF_H

#include "base/slice.h"
#include "base/units.h"
#include "overlaynet/address/ip.h"

#define NAME_SERVERS_MAX 16

struct name_server {
    struct ip_addr addr;
    char zone[16]; /* the interface of a link-local address, by name or number; else "" */
};

struct resolv_conf {
    struct name_server servers[NAME_SERVERS_MAX];
    size_t server_count; /* at least 1 */
    mono_ns timeout;     /* of one attempt at one server; at least a second */
    unsigned attempts;   /* at least 1 */
    bool uses_tcp;
    bool rotates; /* each lookup begins with the next server */
};

/* Skips what it does not understand. Defaults and limits are those of glibc, but further servers
 * than the third count too. */
struct resolv_conf resolv_conf_read(struct slice text);

#endif /* OVERLAYNET_NAMES_RESOLV_CONF_H */
