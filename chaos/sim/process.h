/* chaos/sim/process.h - Simulates a process, which runs, stops, may be paused, and has its own
 * clock.
 *
 * All events for a process go through sim_process_run(). A paused process gets them in order when
 * it resumes; a process that has crashed meanwhile does not get them. Its monotonic clock may run
 * fast or slow and jump forward, never back. */
#ifndef SIM_PROCESS_H
#define SIM_PROCESS_H

#include "chaos/sim/clock.h"

struct sim_process {
    struct sim_clock *clock;
    bool up;
    bool paused;
    uint32_t generation; /* number of its starts; events for an earlier one are dropped */
    double rate;         /* local seconds per second; 1 = right */
    mono_ns real_base, local_base;
    struct sim_held *held_first, *held_last; /* waits for the end of a pause */
    size_t held_count;
};

void sim_process_init(struct sim_process *p, struct sim_clock *clock);
void sim_process_deinit(struct sim_process *p);

void sim_process_start(struct sim_process *p);
void sim_process_stop(struct sim_process *p); /* crashes; its waiting events are lost */
void sim_process_pause(struct sim_process *p);
void sim_process_resume(struct sim_process *p);

/* Calls action(ctx, arg) now, or when the pause ends, if generation `generation` still runs. */
void sim_process_run(struct sim_process *p, uint32_t generation, sim_action *action, void *ctx,
                     uint64_t arg);

/* The time of its own clock, and the real time at which that clock will show `local`. */
mono_ns sim_process_now(const struct sim_process *p);
mono_ns sim_process_real(const struct sim_process *p, mono_ns local);
void sim_process_set_rate(struct sim_process *p, double rate);
void sim_process_jump(struct sim_process *p, mono_ns forward);

#endif /* SIM_PROCESS_H */
