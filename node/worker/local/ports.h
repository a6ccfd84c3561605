/* node/worker/local/ports.h - Parses the published ports of a standalone container, and chooses ports of
 * the host for them. Pure. */
#ifndef NODE_WORKER_LOCAL_PORTS_H
#define NODE_WORKER_LOCAL_PORTS_H

#include "node/worker/local/record.h"
#include "overlaynet/overlay.h"

#define PORTS_AUTOMATIC_MIN 32768 /* as Docker's; services get theirs below */
#define PORTS_AUTOMATIC_MAX 60999

/* Adds a published port. `target` is "80" or "80/udp"; `host_ports` is "", "8080" or "8080-8090";
 * `host_addr` may be "".  ERR_INVALID, -ENOMEM */
NODISCARD int ports_bind(struct local_record *r, const char *target, const char *host_addr,
                         const char *host_ports, struct errmsg *why);

/* After all ports_bind(): adds a port unless it is published. Text that is no TCP or UDP port is skipped,
 * because images may have anything there.  -ENOMEM */
NODISCARD int ports_expose(struct local_record *r, const char *target);

size_t ports_published_count(const struct local_record *r);

/* A chosen port, for the overlay. */
struct overlay_publish ports_publish_of(const struct local_port *p);

/* Whether one of the first `count` ports has been chosen and conflicts with `port`. */
bool ports_overlap(const struct local_record *r, size_t count, const struct overlay_publish *port);

struct ports_host {
    uint32_t next; /* where the search for an automatic port continues */
    /* 0: the port is free. -EADDRINUSE: it is not. Any other error ends the search. */
    int (*check)(void *ctx, const struct overlay_publish *port, struct errmsg *why);
    void *ctx;
};

/* Sets `chosen` of each published port: the previous one if it is free.  Errors of check() */
NODISCARD int ports_choose(struct local_record *r, struct ports_host *host, struct errmsg *why);

#endif /* NODE_WORKER_LOCAL_PORTS_H */
