/* chaos/sim/cluster/adversary.c - What goes wrong, and when. */
#include <string.h>

#include "chaos/sim/cluster/sim.h"

static void next_act(struct world *w);

static struct computer *any_computer(struct world *w)
{
    if (w->victim != NULL)
        return w->victim;
    return &w->computers[prng_below(&w->adversary, w->computer_count)];
}

/* How long the next fault lasts; until then nothing is calm. */
static mono_ns some_time(struct world *w, uint64_t most_ms)
{
    const uint64_t stretch = w->options.shares != 0 ? 5 : 1; /* so that faults outlast a lease */
    mono_ns time = prng_range(&w->adversary, 50, most_ms * stretch) * NS_PER_MS;

    w->calm_since = MAX(w->calm_since, w->clock.now + time);
    return time;
}

/* --- The network */

static void on_heal(void *ctx, UNUSED uint64_t arg)
{
    struct world *w = ctx;

    if (w->over)
        return;
    sim_trace_line(&w->trace, w->clock.now, "the network is whole");
    sim_net_heal(&w->net);
}

static void partition(struct world *w)
{
    unsigned group[COMPUTERS_MAX] = { 0 };
    char text[COMPUTERS_MAX + 1] = "";

    for (unsigned i = 0; i < w->computer_count; i++) {
        group[i] = (unsigned)prng_below(&w->adversary, 2);
        text[i] = (char)('0' + group[i]);
    }
    sim_trace_line(&w->trace, w->clock.now, "the network parts: %s", text);
    sim_net_partition(&w->net, group, w->computer_count);
    sim_clock_after(&w->clock, some_time(w, 15000), on_heal, w, 0);
}

static void cut_one_way(struct world *w)
{
    unsigned deaf = any_computer(w)->index;
    bool mute = prng_chance(&w->adversary, 0.5);

    sim_trace_line(&w->trace, w->clock.now, "%u %s", deaf, mute ? "is not heard" : "hears nothing");
    for (unsigned i = 0; i < w->computer_count; i++)
        if (i != deaf && mute)
            sim_net_cut(&w->net, deaf, i);
        else if (i != deaf)
            sim_net_cut(&w->net, i, deaf);
    sim_clock_after(&w->clock, some_time(w, 12000), on_heal, w, 0);
}

static void lose_carrier(struct world *w)
{
    struct computer *c = any_computer(w);

    sim_trace_line(&w->trace, w->clock.now, "%u loses its carrier", c->index);
    c->lan.no_carrier_until = w->clock.now + some_time(w, 12000);
}

/* --- Processes and power */

void adversary_on_restart(void *ctx, UNUSED uint64_t arg)
{
    struct computer *c = ctx;

    if (c->world->over || c->world->clock.now < c->off_until)
        return;
    if (!c->powered)
        power_on(c);
    else
        daemon_start(c);
}

void adversary_restart(struct computer *c)
{
    struct world *w = c->world;
    mono_ns time = prng_range(&c->prng, 50, 8000) * NS_PER_MS;

    w->calm_since = MAX(w->calm_since, w->clock.now + time);
    sim_clock_after(&w->clock, time, adversary_on_restart, c, 0);
}

static void kill_one(struct world *w, struct computer *c)
{
    w->result.kills++;
    daemon_kill(c, DISK_MEM_KEEP);
    sim_clock_after(&w->clock, some_time(w, 8000), adversary_on_restart, c, 0);
}

static void kill_leader(struct world *w)
{
    struct daemon *d = leading_daemon(w);

    if (d != NULL)
        kill_one(w, d->computer);
}

static void cut_power(struct world *w)
{
    struct computer *c = any_computer(w);

    w->result.kills++;
    power_off(c, prng_chance(&w->adversary, 0.5) ? DISK_MEM_LOSE : DISK_MEM_TEAR);
    sim_clock_after(&w->clock, some_time(w, 12000), adversary_on_restart, c, 0);
}

/* The outage lasts long enough for a notification. */
static void switch_off_for_long(struct world *w)
{
    struct computer *c = any_computer(w);
    mono_ns time = prng_range(&w->adversary, 15000, 60000) * NS_PER_MS;

    sim_trace_line(&w->trace, w->clock.now, "%u is switched off for long", c->index);
    power_off(c, DISK_MEM_LOSE);
    c->off_until = w->clock.now + time;
    w->calm_since = MAX(w->calm_since, c->off_until);
    sim_clock_after(&w->clock, time, adversary_on_restart, c, 0);
}

static void restart_politely(struct world *w)
{
    struct computer *c = any_computer(w);

    daemon_stop(c);
    sim_clock_after(&w->clock, some_time(w, 5000) + 2500 * NS_PER_MS, adversary_on_restart, c, 0);
}

static void shut_down(struct world *w)
{
    w->accident = w->clock.now; /* the other nodes may all be drained */
    daemon_shut_down(any_computer(w));
}

static void leave(struct world *w)
{
    joins_leave(any_computer(w));
}

void adversary_on_resumed(void *ctx, UNUSED uint64_t arg)
{
    struct computer *c = ctx;

    if (c->world->over)
        return;
    if (c->daemon != NULL)
        loop_poke(&c->daemon->loop);
}

static void pause_one(struct world *w)
{
    struct computer *c = any_computer(w);
    mono_ns time = some_time(w, 6000);

    if (c->daemon == NULL)
        return;
    sim_trace_line(&w->trace, w->clock.now, "%u stands still", c->index);
    c->daemon->loop.paused_until = w->clock.now + time;
    sim_clock_after(&w->clock, time, adversary_on_resumed, c, 0);
}

static void fail_disk(struct world *w)
{
    struct computer *c = any_computer(w);

    sim_trace_line(&w->trace, w->clock.now, "%u: the disk fails", c->index);
    c->disk_fails_until = w->clock.now + some_time(w, 3000);
}

static void end_container(struct world *w)
{
    struct computer *c = any_computer(w);
    struct sim_container *victim = NULL;
    uint64_t running = 0;

    LIST_EACH (link, &c->containers) {
        struct sim_container *k = CONTAINER_OF(link, struct sim_container, link);

        if (k->state == CONTAINER_RUNNING && prng_below(&w->adversary, ++running) == 0)
            victim = k;
    }
    w->accident = w->clock.now;
    if (victim != NULL)
        container_exit(c, victim, prng_chance(&w->adversary, 0.3) ? 0 : 3);
}

/* --- Administration: nodes */

static void on_node_updated(void *owner, int err, const struct errmsg *why)
{
    struct world *w = owner;

    if (!w->over)
        sim_trace_line(&w->trace, w->clock.now, "admin: %s", err < 0 ? why->text : "done");
}

static void update_node(struct world *w, const struct node *n, const struct node_spec *spec,
                        struct daemon *at)
{
    struct transaction t = { 0 };
    struct errmsg why = { "" };
    struct admit a;
    struct sim_loop *before = loop_enter(&at->loop);

    manager_admit(manager_of(at), &a, &t, &why);
    if (admit_node_update(&a, &n->id, n->version.index, spec) == 0) {
        if (spec->role != ROLE_MANAGER)
            check_majority(at, &n->id);
        manager_propose(manager_of(at), &t, on_node_updated, w);
    } else {
        fields_deinit(&transaction_type, &t);
    }
    loop_leave(before);
    loop_poke(&at->loop);
}

static const struct node *any_node(struct world *w, struct daemon **at)
{
    const struct computer *c = any_computer(w);

    *at = leading_daemon(w);
    if (c->is_outside || *at == NULL || (*at)->stopping)
        return NULL;
    return store_node(manager_store(manager_of(*at)), &c->cert.node);
}

static void change_availability(struct world *w)
{
    struct daemon *at;
    const struct node *n = any_node(w, &at);
    struct node_spec spec;

    if (n == NULL)
        return;
    spec = n->spec; /* borrowed for the call */
    spec.availability =
        spec.availability == AVAILABILITY_ACTIVE ? AVAILABILITY_DRAIN : AVAILABILITY_ACTIVE;
    sim_trace_line(&w->trace, w->clock.now, "admin: %s %u",
                   enum_text(&availability_names, (int)spec.availability),
                   computer_by_id(w, &n->id)->index);
    update_node(w, n, &spec, at);
}

static void change_role(struct world *w)
{
    struct daemon *at;
    const struct node *n = any_node(w, &at);
    struct node_spec spec;

    if (n == NULL)
        return;
    spec = n->spec;
    spec.role = spec.role == ROLE_MANAGER ? ROLE_WORKER : ROLE_MANAGER;
    sim_trace_line(&w->trace, w->clock.now, "admin: make %u a %s", computer_by_id(w, &n->id)->index,
                   enum_text(&node_role_names, (int)spec.role));
    update_node(w, n, &spec, at);
}

/* --- One act after the other */

static void kill_any(struct world *w)
{
    kill_one(w, any_computer(w));
}

/* The option with its weight, beside what it does. */
static const struct {
    size_t weight;
    void (*run)(struct world *w);
} faults[] = {
    { offsetof(struct cluster_options, partition), partition },
    { offsetof(struct cluster_options, one_way), cut_one_way },
    { offsetof(struct cluster_options, kill), kill_any },
    { offsetof(struct cluster_options, kill_leader), kill_leader },
    { offsetof(struct cluster_options, power), cut_power },
    { offsetof(struct cluster_options, restart), restart_politely },
    { offsetof(struct cluster_options, pause), pause_one },
    { offsetof(struct cluster_options, container), end_container },
    { offsetof(struct cluster_options, drain), change_availability },
    { offsetof(struct cluster_options, roles), change_role },
    { offsetof(struct cluster_options, disk_error), fail_disk },
    { offsetof(struct cluster_options, shutdown), shut_down },
    { offsetof(struct cluster_options, leave), leave },
    { offsetof(struct cluster_options, carrier), lose_carrier },
    { offsetof(struct cluster_options, outage), switch_off_for_long },
};

static uint64_t weight_of(const struct world *w, size_t fault)
{
    uint64_t weight;

    memcpy(&weight, (const uint8_t *)&w->options + faults[fault].weight, sizeof(weight));
    return weight;
}

static void act(struct world *w)
{
    uint64_t total = 0, drawn;
    size_t which = 0;

    for (size_t i = 0; i < ARRAY_LEN(faults); i++)
        total += weight_of(w, i);
    if (total == 0)
        return;
    drawn = prng_below(&w->adversary, total);
    while (drawn >= weight_of(w, which))
        drawn -= weight_of(w, which++);
    faults[which].run(w);
}

static void on_act(void *ctx, uint64_t number)
{
    struct world *w = ctx;
    struct prng kept = w->adversary;

    if (w->over || w->healing)
        return;
    w->result.acts = number + 1;
    w->adversary = prng_fork_u64(&kept, number); /* an act that is skipped changes no other */
    if (number >= 64 || (w->options.skip >> number & 1) == 0)
        act(w);
    w->adversary = kept;
    next_act(w);
}

static void next_act(struct world *w)
{
    mono_ns gap = prng_range(&w->adversary, 1, 2 * w->options.fault_gap_ms) * NS_PER_MS;

    sim_clock_after(&w->clock, gap, on_act, w, w->result.acts);
}

static void on_strike(void *ctx, UNUSED uint64_t arg)
{
    struct computer *c = ctx;
    struct world *w = c->world;
    struct prng kept = w->adversary;

    if (w->over || w->healing || !w->has_adversary)
        return;
    w->adversary = prng_fork_u64(&kept, w->clock.now);
    w->victim = c;
    act(w);
    w->victim = NULL;
    w->adversary = kept;
}

void adversary_strike(struct computer *victim, mono_ns delay)
{
    sim_clock_after(&victim->world->clock, delay, on_strike, victim, 0);
}

void adversary_begin(struct world *w)
{
    w->has_adversary = true;
    w->result.acts = 0;
    if (w->options.scenario != NULL)
        scenario_begin(w);
    else
        next_act(w);
}

/* Some node must be able to run something. */
static void activate_one(struct world *w)
{
    struct daemon *at = leading_daemon(w);
    struct store_iter it;
    const struct node *drained = NULL;

    if (at == NULL || at->stopping)
        return;
    STORE_EACH (&it, manager_store(manager_of(at)), OBJECT_NODE, struct node, n) {
        if (n->spec.availability == AVAILABILITY_ACTIVE)
            return;
        drained = n;
    }
    if (drained != NULL) {
        struct node_spec spec = drained->spec;

        spec.availability = AVAILABILITY_ACTIVE;
        update_node(w, drained, &spec, at);
    }
}

static void on_tend(void *ctx, UNUSED uint64_t arg)
{
    struct world *w = ctx;

    if (w->over)
        return;
    activate_one(w);
    joins_tidy(w);
    for (unsigned i = 0; i < w->computer_count; i++)
        adversary_on_restart(&w->computers[i], 0); /* some take long to stop */
    sim_clock_after(&w->clock, NS_PER_S, on_tend, w, 0);
}

void adversary_heal(struct world *w)
{
    on_heal(w, 0);
    for (struct computer *c = w->computers; c < w->computers + w->computer_count; c++)
        c->off_until = c->network_fails_until = c->lan.no_carrier_until = 0;
}

void adversary_end(struct world *w)
{
    w->healing = true;
    w->net.loss = w->net.repeat = 0;
    adversary_heal(w);
    for (unsigned i = 0; i < w->computer_count; i++) {
        struct computer *c = &w->computers[i];

        if (c->daemon != NULL)
            c->daemon->loop.paused_until = 0;
        if (c->daemon != NULL)
            loop_poke(&c->daemon->loop);
    }
    on_tend(w, 0);
}
