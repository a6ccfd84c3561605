/* node/worker/floating/holding.h - Decides when this node takes a floating address, announces it,
 * defends it and releases it. Pure. holding.c defines the terms.
 *
 *     idle -> probing -> held -> idle      only a new address is probed first
 *
 * Invariants:
 *   - Only the managers give a node the address. After a boot, a loss of carrier or yielding to
 *     another machine, the node needs a current assignment before it takes the address again.
 *   - A node without a leader keeps the address, sends neither probes nor announcements, and yields
 *     to any announcement. So only the node that the managers still assign announces.
 *   - A holder with a leader answers every claim of another machine with an announcement, within ten
 *     seconds, so the neighbours' caches end up pointing to the assigned node. */
#ifndef NODE_WORKER_FLOATING_HOLDING_H
#define NODE_WORKER_FLOATING_HOLDING_H

#include "base/units.h"

#define HOLDING_LEASE_S 10 /* the kernel deletes an address that is not renewed */
#define HOLDING_STEP_MS 250

enum holding_state { HOLDING_IDLE, HOLDING_PROBING, HOLDING_HELD };

struct address_holding { /* starts as zeros */
    enum holding_state state;
    uint64_t epoch;           /* of the assignment in the previous step */
    mono_ns since;            /* the start of `state` */
    mono_ns in_contact_since; /* since then the node has had both a leader and a carrier */
    mono_ns renew_at, announce_at, probe_at; /* when each action is next due */
    mono_ns announced_at;                    /* the last announcement */
    mono_ns defend_at;                       /* the earliest answer to a further claim */
    bool owes_defence;                       /* the next announcement answers a claim */
    mono_ns conflict_until; /* until then, another machine counts as using the address */
};

struct holding_input {
    uint64_t epoch;
    bool is_assigned, is_new; /* from the last assignment received */
    bool has_leader;          /* the node is connected to the leader of the managers */
    bool has_carrier;         /* the interface has a link, as in /sys/class/net/NAME/carrier */
    bool is_leased;           /* the kernel has the address, perhaps from the last daemon */
    bool was_claimed, was_announced; /* by another machine, since the last step */
};

struct holding_output {
    bool renews, releases, announces, probes;
};

struct holding_output holding_step(struct address_holding *h, const struct holding_input *in,
                                   mono_ns now);

#endif /* NODE_WORKER_FLOATING_HOLDING_H */
