/* chaos/sim/cluster/overload.c - Slows down the processors of all computers for a while, restarts
 * daemons at the beginning of that time, and checks that the overload does not feed itself.
 *
 * The rules:
 *   - The leader stays. If the managers restart, they elect one leader, who stays.
 *   - No task is replaced, because all containers keep running.
 *   - Afterwards a new service runs everywhere within a time that depends only on the cluster's size.
 *   - Once the cluster is calm again, it notices a lost leader and a lost worker quickly. */
#include <inttypes.h>

#include "chaos/sim/cluster/sim.h"

#define STEP_NS          (100 * NS_PER_MS)
#define REST_NS          (20 * NS_PER_S) /* until the cluster has forgotten its own creation */
#define RECOVERY_NS      (10 * NS_PER_S)
#define RECOVERY_EACH_NS (20 * NS_PER_MS) /* more for each computer */
#define CALM_NS          (40 * NS_PER_S)
#define NEW_LEADER_NS    (3 * NS_PER_S)
#define NODE_DOWN_NS     (10 * NS_PER_S)

enum { NOBODY_STOPS, WORKERS_STOP, ALL_STOP, ALL_ARE_KILLED };

void overload_narrow(struct cluster_options *o)
{
    uint64_t computers = o->computers;

    if (o->overload == 0)
        return;
    drill_narrow(o);
    o->computers = MAX(computers, o->managers + 1);
}

/* The usual network has too few addresses for hundreds of computers. */
static int create_network(struct admit *a, UNUSED const void *ctx)
{
    struct subnet_config subnet = { .subnet = (char[]){ "10.200.0.0/16" } };
    struct ipam_options ipam = { .configs = { .items = &subnet, .count = 1 } };
    struct network_spec spec = { .name = (char[]){ "wide" }, .ipam = &ipam };
    struct id id;

    return admit_network_create(a, &spec, &id);
}

static int create_service(struct admit *a, struct service_spec spec)
{
    struct network_target network = { .target = (char[]){ "wide" } };
    struct task_container container = { .image = (char[]){ "web:0" } };
    struct id id;

    spec.update = &(struct update_config){ .parallelism = 1, .order = ORDER_STOP_FIRST };
    spec.task.container = &container;
    spec.task.networks.items = &network;
    spec.task.networks.count = 1;
    return admit_service_create(a, &spec, &id);
}

/* Only tasks that could run elsewhere are replaced when their node counts as down. */
static int create_replicated(struct admit *a, const void *world)
{
    uint64_t replicas = ((const struct world *)world)->computer_count;

    return create_service(a, (struct service_spec){ .name = (char[]){ "before" },
                                                    .mode.replicated = &(struct replicated){
                                                        .replicas = &replicas } });
}

static int create_global(struct admit *a, UNUSED const void *ctx)
{
    return create_service(a, (struct service_spec){ .name = (char[]){ "after" },
                                                    .mode.global = &(struct global){ 0 } });
}

static void set_slowdown(struct world *w, uint64_t slowdown)
{
    sim_trace_line(&w->trace, w->clock.now, "overload: slowdown %" PRIu64, slowdown);
    w->slowdown = slowdown;
    for (unsigned i = 0; i < w->computer_count; i++)
        if (w->computers[i].daemon != NULL)
            loop_set_slowdown(&w->computers[i].daemon->loop, slowdown);
}

/* As on a host that swaps, or whose virtual machines are all held up. */
static void hold_up_all(struct world *w)
{
    for (unsigned i = 0; i < w->computer_count; i++)
        w->computers[i].daemon->loop.busy_until =
            w->clock.now + prng_range(&w->adversary, 1000, 1500) * NS_PER_MS;
}

static void end_daemons(struct world *w)
{
    for (struct computer *c = w->computers; c < w->computers + w->computer_count; c++)
        if (w->options.restarts == ALL_ARE_KILLED)
            daemon_kill(c, DISK_MEM_KEEP);
        else if (w->options.restarts == ALL_STOP ||
                 (w->options.restarts == WORKERS_STOP && !c->is_manager))
            daemon_stop(c);
}

/* Starts each daemon that has ended, as systemd does, and checks the first two rules. */
static void watch(struct world *w)
{
    const struct store *s = leading_store(w);
    struct store_iter it;

    for (unsigned i = 0; i < w->computer_count; i++)
        daemon_start(&w->computers[i]);
    if (w->result.elections > w->elections_max)
        world_fail(w, "the leader changes under overload");
    if (s == NULL)
        return;
    STORE_EACH (&it, s, OBJECT_TASK, struct task, t)
        if (t->desired_state > TASK_RUNNING)
            world_fail(w, "the healthy task %.6s is replaced under overload", t->id.text);
}

static const char *has_not_recovered(struct world *w)
{
    watch(w);
    return check_unsettled(w);
}

static void watch_for(struct world *w, mono_ns time)
{
    for (mono_ns end = w->clock.now + time; w->clock.now < end && !w->result.failed; watch(w))
        drill_wait(w, STEP_NS);
}

static void demand_recovery(struct world *w)
{
    mono_ns began = w->clock.now, limit = RECOVERY_NS + w->computer_count * RECOVERY_EACH_NS;

    world_await(w, has_not_recovered, limit, "when the overload has ended");
    drill_request(w, create_global, NULL);
    world_await(w, has_not_recovered, limit, "when a service is created after the overload");
    w->result.healed_in = w->clock.now - began;
}

static const char *lacks_leader(struct world *w)
{
    return leading_daemon(w) == NULL ? "there is no leader" : NULL;
}

static const char *misses_a_loss(struct world *w)
{
    const struct store *s = leading_store(w);

    for (const struct computer *c = w->computers; c < w->computers + w->computer_count; c++)
        if (!c->powered && (s == NULL || store_node(s, &c->cert.node)->status.state != NODE_DOWN))
            return "a node without power is not down";
    return NULL;
}

static void demand_quick_notice(struct world *w)
{
    if (w->result.failed)
        return;
    drill_switch_off(leading_daemon(w)->computer);
    drill_switch_off(&w->computers[w->computer_count - 1]);
    world_await(w, lacks_leader, NEW_LEADER_NS, "when the calm cluster has lost its leader");
    world_await(w, misses_a_loss, NODE_DOWN_NS, "when the calm cluster has lost two nodes");
}

void overload_drill(struct world *w)
{
    drill_request(w, create_network, NULL);
    drill_request(w, create_replicated, w);
    drill_wait(w, REST_NS);
    world_await(w, check_unsettled, REST_NS, "before the overload");
    w->elections_max = w->result.elections + (w->options.restarts >= ALL_STOP);
    set_slowdown(w, w->options.overload);
    if (w->options.restarts == NOBODY_STOPS && !w->result.failed)
        hold_up_all(w);
    end_daemons(w);
    watch_for(w, w->options.duration_ms * NS_PER_MS);
    set_slowdown(w, 1);
    demand_recovery(w);
    watch_for(w, CALM_NS);
    demand_quick_notice(w);
}
