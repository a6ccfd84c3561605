/* overlaynet/wire/pmtu.h - Discovers the path MTU: the size of the largest packet that reaches
 * another node. Pure.
 *
 * In the manner of RFC 8899: encrypted probes of a size are sent with fragmentation forbidden and
 * answered by the peer; what the network says by ICMP is ignored. A round begins with one probe of
 * the size that is expected. If that is lost, it probes a ladder of sizes that tunnels make, all at
 * once, and ends at the largest that was answered. A round without any answer changes nothing.
 * Sizes are those of IP packets. */
#ifndef OVERLAYNET_WIRE_PMTU_H
#define OVERLAYNET_WIRE_PMTU_H

#include <stddef.h>
#include <stdint.h>

#include "base/units.h"

#define PMTU_MIN        1280 /* RFC 8200: any path carries it */
#define PMTU_MAX        9216
#define PMTU_TRIES      4
#define PMTU_PROBES_MAX 17
#define PMTU_WAIT_NS    (500 * NS_PER_MS)
#define PMTU_RETRY_NS   (10 * NS_PER_S)  /* after a round without an answer */
#define PMTU_CHECK_NS   (60 * NS_PER_S)  /* the size in use is confirmed so often */
#define PMTU_RAISE_NS   (600 * NS_PER_S) /* a larger one is tried again after so long */

struct pmtu {
    uint32_t top;        /* of the route to the peer */
    uint32_t size;       /* known to arrive: what can be divided is divided to this size */
    uint32_t limit;      /* larger ones are known not to arrive; `size` after the first round */
    uint32_t goal, best; /* of this round: the largest probe, the largest answer */
    unsigned tries;
    mono_ns next_at;  /* MONO_NEVER = at rest */
    mono_ns raise_at; /* when to begin again from the top */
};

void pmtu_init(struct pmtu *p, uint32_t top); /* nothing is known, and nothing is probed */
void pmtu_start(struct pmtu *p, mono_ns now);

/* Call at pmtu_deadline(). Returns how many probes are to be sent, and their sizes. */
size_t pmtu_on_timer(struct pmtu *p, mono_ns now, uint32_t out[PMTU_PROBES_MAX]);

/* An answer to a probe of `size` came. */
void pmtu_on_ack(struct pmtu *p, uint32_t size, mono_ns now);

static inline mono_ns pmtu_deadline(const struct pmtu *p)
{
    return p->next_at;
}

#endif /* OVERLAYNET_WIRE_PMTU_H */
