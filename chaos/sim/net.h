/* chaos/sim/net.h - Simulates a network between numbered endpoints, with loss, delay, repetition
 * and partitions.
 *
 * Each direction of each pair is a separate path. Packets are copied. Each one is lost or arrives
 * after its own random delay, so packets may also overtake each other. */
#ifndef SIM_NET_H
#define SIM_NET_H

#include <stddef.h>

#include "base/prng.h"
#include "base/slice.h"
#include "chaos/sim/clock.h"

enum { SIM_NET_MAX = 512 };

/* Bytes that arrived; borrowed for the call. */
typedef void sim_net_deliver(void *ctx, unsigned from, unsigned to, struct slice bytes);

struct sim_net {
    struct sim_clock *clock;
    struct prng prng;
    sim_net_deliver *deliver;
    void *ctx;

    double loss;
    double repeat;
    mono_ns delay_min, delay_mean;

    bool cut[SIM_NET_MAX][SIM_NET_MAX];
    mono_ns clogged_until[SIM_NET_MAX][SIM_NET_MAX]; /* arrives then at the earliest */
};

void sim_net_init(struct sim_net *n, struct sim_clock *clock, struct prng prng,
                  sim_net_deliver *deliver, void *ctx);
void sim_net_send(struct sim_net *n, unsigned from, unsigned to, struct slice bytes);

/* One direction, or both, between two endpoints. */
void sim_net_cut(struct sim_net *n, unsigned from, unsigned to);
void sim_net_cut_both(struct sim_net *n, unsigned a, unsigned b);
void sim_net_clog(struct sim_net *n, unsigned from, unsigned to, mono_ns until);

/* Disconnects endpoints below `count` that are in different groups. */
void sim_net_partition(struct sim_net *n, const unsigned *group, unsigned count);
void sim_net_heal(struct sim_net *n); /* removes all cuts and delays */

#endif /* SIM_NET_H */
