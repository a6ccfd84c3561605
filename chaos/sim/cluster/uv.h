/* chaos/sim/cluster/uv.h - Replaces libuv for simulated daemons, with one loop per daemon and
 * virtual time.
 *
 * uv.c defines the few functions of <uv.h> that members use, so that the real
 * drivers run unchanged. A loop runs when something has happened on it: due timers, then prepare
 * handles, then closing ones, as libuv orders them, a moment after the event, so that what comes
 * close together is one batch. Work for the thread pool takes a random time.
 *
 * A loop with a `slowdown` has a budget of processor time. Each event and each byte costs some, and
 * the loop does nothing else until that time, multiplied by the slowdown, has passed. Events wait
 * meanwhile, as in sockets. A turn handles those that waited at its beginning and then the timers,
 * which are late by then. A loop that has slept also waits for the processor first.
 *
 * Functions without a loop argument (clocks) ask which loop's code is running: everything that
 * calls into a daemon does so between loop_enter() and loop_leave(). */
#ifndef SIM_CLUSTER_UV_H
#define SIM_CLUSTER_UV_H

#include <uv.h>

#include "base/collections/list.h"
#include "base/prng.h"
#include "chaos/sim/clock.h"

struct sim_loop {
    uv_loop_t uv; /* only its address is used */
    struct sim_clock *clock;
    struct prng prng;
    struct list handles;       /* struct sim_handle, oldest first */
    struct list timers, hooks; /* subsets of `handles`: timers; prepare and idle handles */
    size_t closing_count;
    struct list works; /* struct sim_work under way */
    bool turn_scheduled, is_turning;
    mono_ns wake_at;      /* earliest timer that the clock knows of */
    mono_ns paused_until; /* the process stands still */
    mono_ns ahead;        /* a dead loop's clock runs on by itself */
    wall_ns wall_offset;
    bool dead; /* killed: only loop_run_dead() runs it */
    mono_ns work_mean;

    uint64_t slowdown; /* so many processes share its processor; 0: computing takes no time */
    bool has_priority;
    mono_ns busy_until;
    struct list inputs; /* struct later: events that wait for the loop */
    struct list polled; /* those of them that the present turn handles */
    bool has_polled, is_handling;
};

void loop_init(struct sim_loop *l, struct sim_clock *clock, struct prng prng);

/* Which loop's code runs; returns the one before. */
struct sim_loop *loop_enter(struct sim_loop *l);
void loop_leave(struct sim_loop *before);

/* Something happened on it. */
void loop_poke(struct sim_loop *l);

/* Work that the loop has begun continues at the new speed. */
void loop_set_slowdown(struct sim_loop *l, uint64_t slowdown);

/* The code that runs has used so much processor time. */
void loop_spend(mono_ns time);

/* An event for the loop begins with this. True: the event must wait, and action(ctx, arg) is called
 * again when the loop gets to it, or has died. */
bool loop_defers(struct sim_loop *l, sim_action *action, void *ctx, uint64_t arg);

/* Calls action(ctx, arg) on the loop after `delay`, when it does not stand still; not at all when
 * the loop died meanwhile. */
void loop_after(struct sim_loop *l, mono_ns delay, sim_action *action, void *ctx, uint64_t arg);

/* As uv_queue_work(), done after `takes`. What a dead loop still waits for is done at once, so that
 * owners get their memory back: `work` must then have no effect on the world. */
void loop_work(struct sim_loop *l, mono_ns takes, uv_work_t *req, uv_work_cb work,
               uv_after_work_cb after);

/* `on_closing` is called from within uv_close(). */
void loop_add_socket(uv_loop_t *loop, uv_handle_t *h, uv_close_cb on_closing);

/* A killed process: what is open on its loop is closed by its owners, without any effect on the
 * world; this runs it, with a clock of its own, until `*closed`. False: it never got there. */
void loop_kill(struct sim_loop *l);
bool loop_run_dead(struct sim_loop *l, const bool *closed);
/* Of a dead loop: what its threads still do has no effect, and is over. */
void loop_finish_works(struct sim_loop *l);

#endif /* SIM_CLUSTER_UV_H */
