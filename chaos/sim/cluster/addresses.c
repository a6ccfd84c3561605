/* chaos/sim/cluster/addresses.c - Creates a floating address, and checks that it has one holder.
 *
 * A holder is a computer that answers for the address on the LAN, whatever the managers record.
 * The rules:
 *   - In a cluster without faults, the address is never without a holder, or with several, for
 *     longer than SOON_NS.
 *   - When the holder alone is lost or becomes unfit, another computer is the only holder within
 *     SOON_NS, and has announced the address.
 *   - The address does not move back when the former holder recovers. */
#include "chaos/sim/cluster/sim.h"

#define SOON_NS (10 * NS_PER_S)

void addresses_narrow(struct cluster_options *o)
{
    if (o->addresses == 0)
        return;
    drill_narrow(o);
    o->carrier = MAX(o->carrier, UINT64_C(2));
}

/* Returns the only computer that answers `client`, or NULL with the reason in *out_why. */
static struct computer *only_holder(const struct computer *client, const char **out_why)
{
    struct world *w = client->world;
    struct computer *holder = NULL;

    *out_why = "the address has no holder";
    for (unsigned i = 0; i < w->computer_count; i++) {
        if (!lan_gets_answer(client, &w->computers[i]))
            continue;
        if (holder != NULL) {
            *out_why = "the address has several holders";
            return NULL;
        }
        holder = &w->computers[i];
    }
    if (holder != NULL)
        *out_why = NULL;
    return holder;
}

static const char *lacks_one_holder(struct world *w)
{
    const char *why;

    (void)only_holder(&w->computers[0], &why);
    return why;
}

/* --- All the time */

static bool all_daemons_run(const struct world *w)
{
    for (unsigned i = 0; i < w->computer_count; i++)
        if (w->computers[i].daemon == NULL || w->computers[i].daemon->stopping)
            return false;
    return true;
}

static void on_check(void *world, UNUSED uint64_t arg)
{
    struct world *w = world;
    const struct computer *holder;
    const char *why;

    if (w->over)
        return;
    holder = only_holder(&w->computers[0], &why);
    if (holder != NULL && holder != w->address.holder) {
        sim_trace_line(&w->trace, w->clock.now, "%u holds the address", holder->index);
        w->result.tallies[TALLY_ADDRESS_MOVES] += w->address.holder != NULL;
        w->address.holder = holder;
    }
    if (holder != NULL || !all_daemons_run(w))
        w->address.excused_at = w->clock.now;
    if (w->clock.now > MAX(w->address.excused_at, w->calm_since) + SOON_NS)
        world_fail(w, "%s in a cluster without faults", why);
    sim_clock_after(&w->clock, 100 * NS_PER_MS, on_check, w, 0);
}

static int create(struct admit *a, UNUSED const void *ctx)
{
    return admit_floating_create(a,
                                 &(struct floating_address){ .name = (char[]){ "front" },
                                                             .address = (char[]){ "10.0.0.200" } });
}

void addresses_begin(struct world *w)
{
    if (w->options.addresses == 0)
        return;
    drill_request(w, create, NULL);
    world_await(w, lacks_one_holder, SOON_NS, "after the address was created");
    on_check(w, 0);
}

/* --- Drills */

static void lose_carrier(struct computer *c)
{
    c->lan.no_carrier_until = drill_begin_fault(c, "loses its carrier");
}

static void fail_network(struct computer *c)
{
    c->network_fails_until = drill_begin_fault(c, "cannot set its firewall rules");
}

static void drain(struct computer *c)
{
    drill_set_availability(c, AVAILABILITY_DRAIN);
}

static const struct computer *bystander(const struct world *w)
{
    return &w->computers[(w->address.former->index + 1) % w->computer_count];
}

static const char *has_not_moved(struct world *w)
{
    const struct computer *client = bystander(w), *holder;
    const char *why;

    holder = only_holder(client, &why);
    if (holder == w->address.former)
        return "the address has not moved";
    if (holder != NULL && holder != client && client->lan.announcer != holder)
        return "the new holder has not announced the address";
    return why;
}

static void run_drill(struct world *w, void (*fault)(struct computer *c), const char *when)
{
    const struct computer *successor;
    struct computer *holder;
    const char *why;

    drill_activate_all(w);
    world_await(w, lacks_one_holder, SOON_NS, "before a drill");
    holder = only_holder(&w->computers[0], &why);
    if (w->result.failed || holder == NULL)
        return;
    w->address.former = holder;
    fault(holder);
    world_await(w, has_not_moved, SOON_NS, when);
    successor = only_holder(bystander(w), &why);
    drill_heal(w);
    drill_wait(w, SOON_NS);
    if (only_holder(&w->computers[0], &why) != successor)
        world_fail(w, "%s and has recovered, %s", when,
                   why != NULL ? why : "the address moves again");
}

/* Each seed runs two of the drills, so that few seeds cover all. */
void addresses_drill(struct world *w)
{
    static const struct {
        void (*fault)(struct computer *c);
        const char *when;
    } drills[] = {
        { drill_switch_off, "when the holder has lost power" },
        { drill_cut_off, "when the holder was cut off" },
        { lose_carrier, "when the holder has lost its carrier" },
        { fail_network, "when the holder has had a network fault" },
        { drain, "when the holder was drained" },
    };

    for (uint64_t i = 0; i < 2 && w->options.addresses != 0; i++) {
        size_t which = (size_t)((2 * w->options.seed + i) % ARRAY_LEN(drills));

        run_drill(w, drills[which].fault, drills[which].when);
    }
}
