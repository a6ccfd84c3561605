/* node/worker/storage/pace.h - Turns readings of a copy's bytes into the pace that its node reports. Pure.
 *
 * Each change of a pace costs a log entry. So a short copy has no pace, and that of a long one changes
 * once in a period. A period without an advance ends it. */
#ifndef NODE_WORKER_STORAGE_PACE_H
#define NODE_WORKER_STORAGE_PACE_H

#include "node/shared/object/volume_copy.h"

#define PACE_PERIOD_NS (2500 * NS_PER_MS)

/* Initialise with zeros. */
struct pace_meter {
    mono_ns since; /* the start of the period; 0: nothing is being copied */
    uint64_t done; /* at that time */
};

/* Takes one reading, and updates `pace`. Two zeros mean that nothing is being copied. `done` begins
 * anew with each round of a copy. */
void pace_measure(struct pace_meter *m, uint64_t done, uint64_t total, mono_ns now,
                  struct copy_pace *pace);

#endif /* NODE_WORKER_STORAGE_PACE_H */
