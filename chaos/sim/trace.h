/* chaos/sim/trace.h - Records the events of a simulated run as one hash and, on request, as text.
 *
 * Two runs of a seed must give the same hash. A difference is a bug of the simulator, or pure code
 * that depends on something else than its input. */
#ifndef SIM_TRACE_H
#define SIM_TRACE_H

#include <stdint.h>
#include <stdio.h>

#include "base/attr.h"
#include "base/slice.h"
#include "base/units.h"

struct sim_trace {
    uint64_t hash;
    FILE *text; /* NULL = none */
};

void sim_trace_init(struct sim_trace *t, FILE *text);
void sim_trace_number(struct sim_trace *t, uint64_t number);

/* A line of text; not part of the hash, so printing does not change it. */
void sim_trace_line(struct sim_trace *t, mono_ns now, const char *format, ...) PRINTF_LIKE(3, 4);

/* A fast hash for comparisons inside the simulator; not for untrusted data. */
uint64_t sim_hash(uint64_t seed, struct slice bytes);

#endif /* SIM_TRACE_H */
