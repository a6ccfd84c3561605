/* tests/unit/gossip/support_world.h - Simulated groups for the tests of this folder. */
#ifndef TESTS_UNIT_GOSSIP_SUPPORT_WORLD_H
#define TESTS_UNIT_GOSSIP_SUPPORT_WORLD_H

#include "chaos/sim/gossip/world.h"
#include "tests/support/unit.h"

/* A group of n on a good network, all up and converged. */
struct world *support_group(unsigned n, uint64_t seed);
struct world *support_group_of(const struct world_config *cfg);

/* Runs until `observer` reports this status of `subject`. Returns the time it took, or
 * MONO_NEVER. */
mono_ns support_until_status(struct world *w, unsigned observer, unsigned subject,
                             enum gossip_status status, mono_ns max);
enum gossip_status support_status(struct world *w, unsigned observer, unsigned subject);

#endif /* TESTS_UNIT_GOSSIP_SUPPORT_WORLD_H */
