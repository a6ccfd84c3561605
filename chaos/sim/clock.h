/* chaos/sim/clock.h - Keeps the virtual time of a simulation, which jumps to the next scheduled
 * event without waiting.
 *
 * Events at the same time run in the order in which they were scheduled. Everything in a simulated
 * world happens in these events. */
#ifndef SIM_CLOCK_H
#define SIM_CLOCK_H

#include <stddef.h>
#include <stdint.h>

#include "base/units.h"

typedef void sim_action(void *ctx, uint64_t arg);

struct sim_clock {
    mono_ns now;
    struct sim_event *events; /* scheduled */
    size_t count, cap;
    uint64_t ran; /* events */
};

void sim_clock_init(struct sim_clock *c);
void sim_clock_deinit(struct sim_clock *c); /* drops all scheduled events */

/* Runs action(ctx, arg) at `at`, or now if `at` is in the past. `ctx` must exist until then. */
void sim_clock_at(struct sim_clock *c, mono_ns at, sim_action *action, void *ctx, uint64_t arg);
void sim_clock_after(struct sim_clock *c, mono_ns delay, sim_action *action, void *ctx,
                     uint64_t arg);

/* Runs the next event, if it is due by `until`; otherwise moves time there and returns false. */
bool sim_clock_step(struct sim_clock *c, mono_ns until);

#endif /* SIM_CLOCK_H */
