/* chaos/sim/nat.h - Simulates a gateway that masquerades the packets of one computer.
 *
 * Each inner port has one mapping to an outer port. It lets in those that it has sent to lately. When
 * it has sent to nobody for that long it ends, and the next packet gets another outer port. */
#ifndef SIM_NAT_H
#define SIM_NAT_H

#include <stdint.h>

#include "chaos/sim/net.h"

enum { SIM_NAT_MAPPINGS = 4, SIM_NAT_TIMEOUT_S = 30 };

struct sim_mapping {
    uint16_t inner, outer;
    mono_ns until, open_until[SIM_NET_MAX]; /* by peer */
};

struct sim_nat { /* all zero: no mappings */
    struct sim_mapping mappings[SIM_NAT_MAPPINGS];
    unsigned made;
};

/* The port that a packet has on the other side of the gateway; 0: it is dropped. */
uint16_t sim_nat_out(struct sim_nat *n, uint16_t inner, unsigned peer, mono_ns now);
uint16_t sim_nat_in(const struct sim_nat *n, uint16_t outer, unsigned peer, mono_ns now);

#endif /* SIM_NAT_H */
