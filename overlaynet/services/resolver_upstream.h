/* overlaynet/services/resolver_upstream.h - Forwards containers' DNS queries to other name servers:
 * the host's, as /etc/resolv.conf names them, or those that a container's spec names.
 *
 * Runs on the loop; overlaynet/names/lookup.h decides. Replies are those of the server, also
 * truncated ones. A changed resolv.conf is used within two seconds. */
#ifndef OVERLAYNET_SERVICES_RESOLVER_UPSTREAM_H
#define OVERLAYNET_SERVICES_RESOLVER_UPSTREAM_H

#include "base/attr.h"
#include "base/slice.h"
#include "overlaynet/address/ip.h"

#define UPSTREAM_PENDING_MAX 1024

struct upstream;
struct uv_loop_s;

struct upstream_config {
    struct uv_loop_s *loop;
    const struct ip_addr *servers; /* copied; none: the host's */
    size_t server_count;
    int netns; /* the network namespace that the servers are asked from; taken, also when the call
                * fails. -1: the thread's */
};

NODISCARD int upstream_new(const struct upstream_config *cfg, struct upstream **out); /* -ENOMEM */

/* Ends all questions with ERR_CLOSED. */
void upstream_close(struct upstream *u, void (*closed)(void *ctx), void *ctx);

/* `err` 0 or ERR_UNAVAILABLE, ERR_FULL, ERR_CLOSED, -ENOMEM; the reply is borrowed. Always
 * called, once, perhaps before upstream_ask() returns. */
typedef void (*upstream_done)(void *ctx, int err, struct slice reply);

enum dns_transport { DNS_UDP, DNS_TCP };

/* Asks; copies the query, which is a well-formed one, and gives it an id of its own. */
void upstream_ask(struct upstream *u, enum dns_transport transport, struct slice query,
                  upstream_done done, void *ctx);

#endif /* OVERLAYNET_SERVICES_RESOLVER_UPSTREAM_H */
