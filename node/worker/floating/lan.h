/* node/worker/floating/lan.h - Finds the interface for a floating address, and speaks ARP or neighbour
 * discovery on it. No call waits for the network. */
#ifndef NODE_WORKER_FLOATING_LAN_H
#define NODE_WORKER_FLOATING_LAN_H

#include "overlaynet/wire/neigh.h"

struct ifaddrs;

struct lan {
    unsigned index; /* 0: no Ethernet interface is on the address's subnet or link */
    uint8_t mac[FRAME_MAC_LEN];
    bool has_carrier;
    bool has_address; /* some interface has it, leased or not */
    bool is_reserved; /* it is the first or last one of an IPv4 subnet */
};

struct lan lan_find(const struct ifaddrs *all, const struct ip_addr *address);

/* Returns the first public IPv4 address in `all`, or an unset address. Skips interfaces that lead
 * to containers. Also skips floating addresses, which move between nodes. */
struct ip_addr lan_public_address(const struct ifaddrs *all,
                                  bool (*is_floating)(void *ctx, const struct ip_addr *a),
                                  void *ctx);

/* Returns a packet socket that gets the claims of addresses of that family. */
NODISCARD int lan_open(const struct lan *lan, const struct ip_addr *address);

/* Reads what has come, and returns the strongest claim of another machine, with its MAC address. */
enum neigh_claim lan_read(int fd, const struct ifaddrs *all, const struct ip_addr *address,
                          uint8_t out_mac[FRAME_MAC_LEN]);

#endif /* NODE_WORKER_FLOATING_LAN_H */
