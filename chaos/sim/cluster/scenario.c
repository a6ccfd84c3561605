/* chaos/sim/cluster/scenario.c - Faults of a scenario file instead of random ones.
 *
 * Services, probes and loads of the file have no counterpart here: the simulated users make their
 * own services all the time. A phase begins when the faults before have ended, and some time after. */

#include "base/check.h"
#include "base/err.h"
#include "chaos/scenario/check.h"
#include "chaos/scenario/plan.h"
#include "chaos/sim/cluster/sim.h"

#define REST (20 * NS_PER_S) /* between two phases */

struct cut { /* of one event */
    uint64_t from, to;
    bool one_way;
    mono_ns until;
};

static struct {
    struct fault_plan plan;
    struct cut cuts[PLAN_EVENTS_MAX];
    size_t cut_count;
} script; /* one world at a time */

mono_ns scenario_length(const struct scenario *s, uint64_t seed)
{
    mono_ns length = 0;

    fault_plan_deinit(&script.plan);
    CHECK(fault_plan_make(s, seed, &script.plan) == 0); /* its size was checked when it was read */
    for (unsigned i = 0; i < s->phase_count; i++)
        length += fault_plan_phase_length(&script.plan, s, i) + REST;
    return length;
}

/* --- The network: what is cut follows from all cuts that have not ended */

static void apply_cuts(struct world *w)
{
    sim_net_heal(&w->net);
    for (size_t i = 0; i < script.cut_count; i++) {
        const struct cut *c = &script.cuts[i];

        for (unsigned a = 0; a < w->computer_count && c->until > w->clock.now; a++)
            for (unsigned b = 0; b < w->computer_count; b++) {
                if ((c->from >> a & 1) == 0 || (c->to >> b & 1) == 0)
                    continue;
                sim_net_cut(&w->net, a, b);
                if (!c->one_way)
                    sim_net_cut(&w->net, b, a);
            }
    }
}

static void on_cut_over(void *ctx, UNUSED uint64_t arg)
{
    struct world *w = ctx;

    if (!w->over)
        apply_cuts(w);
}

/* --- Computers */

static void end_container(struct computer *c)
{
    LIST_EACH (link, &c->containers) {
        struct sim_container *k = CONTAINER_OF(link, struct sim_container, link);

        if (k->state == CONTAINER_RUNNING) {
            container_exit(c, k, 137);
            return;
        }
    }
}

static void break_computer(struct computer *c, const struct scenario_fault *f)
{
    const mono_ns least = 1500 * NS_PER_MS; /* a polite end takes a while */
    struct sim_clock *clock = &c->world->clock;

    switch ((int)f->kind) {
    case FAULT_KILL:
        daemon_kill(c, DISK_MEM_KEEP);
        sim_clock_after(clock, f->length, adversary_on_restart, c, 0);
        break;
    case FAULT_STOP:
        daemon_stop(c);
        sim_clock_after(clock, MAX(f->length, least), adversary_on_restart, c, 0);
        break;
    case FAULT_POWER:
        power_off(c, DISK_MEM_LOSE);
        sim_clock_after(clock, f->length, adversary_on_restart, c, 0);
        break;
    case FAULT_PAUSE:
        if (c->daemon != NULL)
            c->daemon->loop.paused_until = clock->now + f->length;
        sim_clock_after(clock, f->length, adversary_on_resumed, c, 0);
        break;
    default:
        end_container(c);
    }
}

/* --- One event */

static uint64_t choose(struct world *w, const struct scenario_fault *f, struct prng *p,
                       uint64_t *from)
{
    const struct daemon *leader = leading_daemon(w);
    struct cluster_view view = { .count = w->computer_count };

    for (unsigned i = 0; i < w->computer_count; i++) {
        view.nodes[i].manager = w->computers[i].is_manager;
        view.nodes[i].leader = leader != NULL && leader->computer == &w->computers[i];
    }
    return selector_resolve_both(&f->nodes, &f->from, &view, p, from);
}

static void on_event(void *ctx, uint64_t number)
{
    struct world *w = ctx;
    const struct plan_event *e = &script.plan.events[number];
    const struct scenario_fault *f = &w->options.scenario->faults[e->fault];
    struct prng p;
    uint64_t nodes, from = 0;

    if (w->over || w->healing)
        return;
    prng_init(&p, e->seed);
    w->calm_since = MAX(w->calm_since, w->clock.now + f->length);
    sim_trace_line(&w->trace, w->clock.now, "%s", f->text);
    if (f->kind == FAULT_KILL_TASK)
        nodes = UINT64_C(1) << prng_below(&p, w->computer_count);
    else
        nodes = choose(w, f, &p, &from);
    if (f->kind == FAULT_CUT) {
        script.cuts[script.cut_count++] = (struct cut){ .from = nodes,
                                                        .to = from,
                                                        .one_way = f->options[OPTION_ONE_WAY] != 0,
                                                        .until = w->clock.now + f->length };
        apply_cuts(w);
        sim_clock_after(&w->clock, f->length, on_cut_over, w, 0);
        return;
    }
    for (unsigned i = 0; i < w->computer_count; i++)
        if (nodes >> i & 1)
            break_computer(&w->computers[i], f);
}

void scenario_begin(struct world *w)
{
    const struct scenario *s = w->options.scenario;
    mono_ns start = 0;
    unsigned phase = 0;

    (void)scenario_length(s, w->options.seed); /* makes the plan */
    script.cut_count = 0;
    for (size_t i = 0; i < script.plan.count; i++) {
        for (; phase < script.plan.events[i].phase; phase++)
            start += fault_plan_phase_length(&script.plan, s, phase) + REST;
        sim_clock_after(&w->clock, start + script.plan.events[i].at, on_event, w, i);
    }
}

int scenario_check_simulated(const struct scenario *s, struct errmsg *why)
{
    for (const struct scenario_fault *f = s->faults; f < s->faults + s->fault_count; f++) {
        const struct aim *aims[FAULT_AIMS_MAX];

        if ((fault_flags(f->kind) & FAULT_SIMULATED) == 0 || fault_has(f, OPTION_FLAP) ||
            fault_has(f, OPTION_TCP) || fault_has(f, OPTION_UDP) ||
            (f->aim.kind != AIM_ANY && fault_aims(f, aims) > 0))
            return errmsg_set(why, ERR_INVALID, "line %u: %s: only a lab can do this", f->line,
                              f->text);
    }
    if (scenario_needs_lab(s) != NULL)
        return errmsg_set(why, ERR_INVALID, "%s: only a lab can do this", scenario_needs_lab(s));
    if (s->managers + s->workers > FAULTY_COMPUTERS_MAX)
        return errmsg_set(why, ERR_INVALID, "more than %d nodes: only a lab can do this",
                          FAULTY_COMPUTERS_MAX);
    return scenario_check(s, why) < 0 ? ERR_INVALID
                                      : scenario_check_names(s, &(struct stack_names){}, why);
}
