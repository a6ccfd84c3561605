/* overlaynet/names/resolver_answer.h - Answers a sandbox's DNS queries for services and tasks:
 * query bytes go in, reply bytes come out. Pure.
 *
 *     web             the virtual IP of service "web", or with dnsrr its ready backends; while none is
 *                     ready, a backend that asks gets its own address
 *     tasks.web       its ready backends, always; if one of them asks, also the starting ones
 *     3.web           the ready backend of slot 3, else the starting one
 *     web.3.<task id> likewise a task by its name, short id or host name
 *     www             an alias: of a service as its name, of backends the ready ones
 *     web.shop        "web" in network "shop"; the same for all of the above
 *     database        the alias of one of the sandbox's links: whatever has the linked name now
 *     10.0.1.5        in a reverse lookup: the task or service that has it, with its network
 *
 * A name with several owners on a network leads to all that have ready backends. Names are looked up
 * in the sandbox's networks, in their order; the first that has an address answers. If the sandbox's
 * own stack has the name on any of them, only its owners count, even while none is ready.
 *
 * A name that exists but has none of the type asked for is NOERROR without answers; a slot that is
 * not there is NXDOMAIN; other names are forwarded. */
#ifndef OVERLAYNET_NAMES_RESOLVER_ANSWER_H
#define OVERLAYNET_NAMES_RESOLVER_ANSWER_H

#include <stddef.h>
#include <stdint.h>

#include "base/prng.h"
#include "base/slice.h"
#include "overlaynet/names/dns_message.h"
#include "overlaynet/names/services_table.h"

#define RESOLVER_TTL_VIP_S   5
#define RESOLVER_TTL_TASK_S  1
#define RESOLVER_ANSWERS_MAX 512 /* of more backends a random choice */

struct resolver_view {
    const struct services_table *table;
    const struct id *networks; /* that the sandbox is attached to */
    size_t network_count;
    struct id endpoint_id; /* of the sandbox, on all of them; may be none */
    const struct overlay_link *links;
    size_t link_count;
};

enum resolver_verdict { RESOLVER_DROP, RESOLVER_REPLY, RESOLVER_FORWARD };

/* `out` takes `max` bytes, at least DNS_UDP_DEFAULT_MAX. Fills *q, and *out_len for a reply. */
enum resolver_verdict resolver_answer(const struct resolver_view *view, struct slice query,
                                      struct prng *random, struct dns_query *q, uint8_t *out,
                                      size_t max, size_t *out_len);

/* A reply without answers to a query that dns_query_read() took. Returns its length. */
size_t resolver_refuse(struct slice query, const struct dns_query *q, enum dns_rcode rcode,
                       uint8_t *out, size_t max);

/* How long a reply over UDP may be. */
size_t resolver_udp_max(const struct dns_query *q);

#endif /* OVERLAYNET_NAMES_RESOLVER_ANSWER_H */
