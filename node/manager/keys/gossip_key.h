/* node/manager/keys/gossip_key.h - Rotates the key that encrypts gossip. Private to control. Pure.
 *
 * A rotation begins every period, and as soon as a node is removed, which must not read gossip any more:
 *
 *     [old]  ->  [old, new]  ->  [new, old]  ->  [new]
 *      rest      all nodes        encrypts;       rest
 *                receive it       old decrypts
 *
 * A step is one log entry. The next step follows when all ready nodes report that they have done it,
 * or after a timeout: a node that does not respond loses gossip until it receives the keys over its
 * link, but delays no other node. The state is the order of the cluster's keys, so a new leader
 * continues where the old one stopped.
 *
 * Invariants:
 *   - A key encrypts only after all ready nodes have it, or were waited for.
 *   - A key that a removed node may know is replaced, even one that is still being distributed. */
#ifndef NODE_MANAGER_KEYS_GOSSIP_KEY_H
#define NODE_MANAGER_KEYS_GOSSIP_KEY_H

#include "node/manager/plan/plan.h"

#define GOSSIP_KEY_PERIOD_NS     (INT64_C(12) * 3600 * 1000000000) /* as Swarm's */
#define GOSSIP_KEY_PERIOD_MIN_NS (INT64_C(60) * 1000000000)
#define GOSSIP_KEY_WAIT_NS       (60 * NS_PER_S) /* for nodes that do not respond, in each step */

enum gossip_key_step {
    GOSSIP_KEYS_REST,
    GOSSIP_KEYS_DISTRIBUTING, /* the newest is not the first */
    GOSSIP_KEYS_SETTLING,     /* the newest is the first, others are left */
};

/* Kept by the leader; a new leader starts without it. Secret: gossip_keys_deinit() wipes it. */
struct gossip_keys {
    uint8_t seed[CONTROL_KEY_SEED_LEN]; /* of the next key; replaced with each */
    enum gossip_key_step step;          /* as seen last, of the key with this epoch, ... */
    uint64_t epoch;
    mono_ns since; /* ... for the first time then */
};

void gossip_keys_init(struct gossip_keys *k, const uint8_t seed[CONTROL_KEY_SEED_LEN]);
void gossip_keys_deinit(struct gossip_keys *k);
void gossip_keys_start(struct gossip_keys *k); /* leadership begins: timeouts start now */

enum gossip_key_step gossip_keys_step(const struct cluster *c);

/* Advances the rotation of the gossip key by at most one step, and schedules the next check. */
void gossip_keys_reconcile(struct gossip_keys *k, struct plan *p);

#endif /* NODE_MANAGER_KEYS_GOSSIP_KEY_H */
