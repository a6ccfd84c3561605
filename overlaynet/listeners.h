/* overlaynet/listeners.h - Finds the programs and containers that listen on a port of this host,
 * which publishing that port would hide.
 *
 * Rules publish a port, not a socket, so the kernel reports no conflict. */
#ifndef OVERLAYNET_LISTENERS_H
#define OVERLAYNET_LISTENERS_H

#include "overlaynet/overlay.h"

#define OVERLAY_PROGRAM_MAX       32
#define OVERLAY_PROGRAM_CONTAINER "a standalone container" /* too long for a process's name */

/* A bit for each number. */
struct overlay_port_set {
    uint8_t bits[(UINT16_MAX + 1) / 8];
    bool has_udp; /* else only TCP sockets are read */
};

static inline void overlay_port_set_add(struct overlay_port_set *s, uint16_t port)
{
    s->bits[port / 8] |= (uint8_t)(1u << port % 8);
}

static inline bool overlay_port_set_has(const struct overlay_port_set *s, uint16_t port)
{
    return (s->bits[port / 8] & 1u << port % 8) != 0;
}

/* A listening TCP socket, a UDP socket without a peer, or a port of a standalone container. */
struct overlay_listener {
    uint8_t protocol; /* IPPROTO_TCP or IPPROTO_UDP */
    uint16_t port;
    struct ip_addr addr;               /* none = all; 0.0.0.0 = all of IPv4 */
    uint64_t inode;                    /* 0: it is no socket */
    char program[OVERLAY_PROGRAM_MAX]; /* printable ASCII; "" = unknown */
};

struct overlay_host_address {
    struct ip_addr addr;
    char ifname[OVERLAY_IFNAME_MAX];
};

struct overlay_listeners {
    struct {
        struct overlay_listener *items;
        size_t count;
    } all;
    struct {
        struct overlay_host_address *items;
        size_t count;
    } addresses; /* of this host; only if there are listeners */
};

enum overlay_naming {
    OVERLAY_WITHOUT_NAMES,
    OVERLAY_WITH_NAMES, /* if there are listeners, it looks at the open files of all processes */
};

/* Those on `ports`. The caller frees both lists, also after an error.
 *   -ENOMEM, errors of the kernel */
NODISCARD int overlay_listeners_read(const struct overlay *o, const struct overlay_port_set *ports,
                                     enum overlay_naming naming, struct overlay_listeners *out);

#endif /* OVERLAYNET_LISTENERS_H */
