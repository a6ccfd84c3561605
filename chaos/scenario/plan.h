/* chaos/scenario/plan.h - Plans when each fault of a scenario starts. The same scenario and seed
 * give the same plan. */
#ifndef CHAOS_SCENARIO_PLAN_H
#define CHAOS_SCENARIO_PLAN_H

#include "chaos/scenario/scenario.h"

enum { PLAN_EVENTS_MAX = SCENARIO_RANDOM_MAX + 512 };

struct plan_event {
    mono_ns at; /* from the start of its phase */
    unsigned phase;
    size_t fault;  /* in the scenario */
    uint64_t seed; /* for which nodes are chosen */
};

struct fault_plan {
    struct plan_event *events; /* by phase, then by time; owned */
    size_t count;
};

/*   ERR_TOO_LARGE (more than PLAN_EVENTS_MAX), -ENOMEM; free with fault_plan_deinit() in any case */
NODISCARD int fault_plan_make(const struct scenario *s, uint64_t seed, struct fault_plan *out);
void fault_plan_deinit(struct fault_plan *p);

/* When the last fault of the phase has ended, from its start. */
mono_ns fault_plan_phase_length(const struct fault_plan *p, const struct scenario *s,
                                unsigned phase);

#endif /* CHAOS_SCENARIO_PLAN_H */
