/* overlaynet/rules/entrance.h - Leads a sandbox's published ports to the address of its host name, and finds
 * programs that listen where no published port arrives. Pure.
 *
 * Published ports arrive on an interface of their own: egress0, or that of an ingress network. Many servers listen
 * only on the address of their host name, which is on another interface. So a connection to a published port that
 * no socket would accept gets that address as its destination. All other connections stay as they are. */
#ifndef OVERLAYNET_RULES_ENTRANCE_H
#define OVERLAYNET_RULES_ENTRANCE_H

#include "overlaynet/listeners.h"
#include "overlaynet/rules/nft_batch.h"

#define ENTRANCE_TABLE "shoal_ports"

struct entrance {
    struct ip_addr own4, own6;        /* of the host name; none: that family stays as it is */
    char ingress[OVERLAY_IFNAME_MAX]; /* the interface on an ingress network; "" = none */
    size_t port_count;
    struct overlay_open_port ports[];
};

/* Writes the whole table, which must not exist. */
void entrance_write_table(const struct entrance *e, struct nft_batch *b);

enum entrance_verdict {
    ENTRANCE_UNDECIDED,  /* nothing listens yet */
    ENTRANCE_SERVED,     /* a published port has a listener, and none has only one on loopback */
    ENTRANCE_LOOPBACK,   /* a published port has listeners only on loopback addresses */
    ENTRANCE_OTHER_PORT, /* no published port has a listener, but another port has */
};

/* Compares the published TCP ports with the sandbox's listening sockets. For the last two verdicts,
 * *port is a published port, and *listener the socket that was probably meant for it. */
enum entrance_verdict entrance_check(const struct entrance *e,
                                     const struct overlay_listeners *found, uint16_t *port,
                                     const struct overlay_listener **listener);

#endif /* OVERLAYNET_RULES_ENTRANCE_H */
