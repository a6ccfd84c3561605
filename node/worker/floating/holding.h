/* node/worker/floating/holding.h - Decides when this node takes a floating address, announces it, defends it
 * and gives it up. Pure.
 *
 *     idle -> probing -> holding -> idle      only a new address is probed first
 *
 * Invariants:
 *   - Only the managers give a node the address. After a boot, a loss of carrier or yielding, it needs
 *     their word again.
 *   - Without a leader it keeps the address, says nothing, and yields to any announcement. So only a node
 *     that the managers still name announces.
 *   - With a leader it answers every claim of another machine, so it has the last word. */
#ifndef NODE_WORKER_FLOATING_HOLDING_H
#define NODE_WORKER_FLOATING_HOLDING_H

#include <stdbool.h>

#include "base/units.h"

#define HOLDING_LEASE_S 10 /* the kernel deletes an address that is not renewed */
#define HOLDING_STEP_MS 250

enum holding_state { HOLDING_IDLE, HOLDING_PROBING, HOLDING_HELD };

struct holding { /* starts as zeros */
    enum holding_state state;
    uint64_t epoch; /* the last that it has seen */
    mono_ns since, led_since, renew_at, announce_at, announced_at, probe_at;
    mono_ns rival_until; /* until then, another machine counts as having it */
};

struct holding_input {
    uint64_t epoch;
    bool is_assigned, is_new; /* by the managers' last word */
    bool has_leader, has_carrier;
    bool is_leased;                  /* the kernel has it, perhaps from the last daemon */
    bool was_claimed, was_announced; /* by another machine, since the last step */
};

struct holding_output {
    bool renews, releases, announces, probes;
};

struct holding_output holding_step(struct holding *h, const struct holding_input *in, mono_ns now);

#endif /* NODE_WORKER_FLOATING_HOLDING_H */
