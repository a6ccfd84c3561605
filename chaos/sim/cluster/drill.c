/* chaos/sim/cluster/drill.c - Provides the steps of a drill: one chosen fault in a healthy cluster.
 *
 * Random faults overlap, so the rules can demand little progress while they last. A drill runs after
 * the cluster has healed. It has only one fault at a time, and the cluster must react within a bound.
 * So each seed also proves that its feature was at work. The functions here advance the clock, and
 * must not be called from an event. The clock stands still once a rule is broken. */
#include "base/err.h"
#include "chaos/sim/cluster/sim.h"

#define ANSWER_NS    (10 * NS_PER_S)
#define ATTEMPTS_MAX 5 /* REQUEST_RETRIES_MAX of the API */
#define SETTLE_NS    (60 * NS_PER_S)
#define LONGEST_NS   (3600 * NS_PER_S) /* no drill takes so long */

/* A drill needs a cluster that keeps its quorum when any one computer is lost. */
void drill_narrow(struct cluster_options *o)
{
    o->managers = MAX(o->managers, UINT64_C(3));
    o->computers = MIN(MAX(o->computers, o->managers), o->managers + 2);
    o->recovery = o->mix = o->volumes = o->roles = o->leave = o->joiners = o->cert_s = 0;
    o->services = MIN(o->services, UINT64_C(1));
    o->key_period_s = 3600;
}

void drill_wait(struct world *w, mono_ns time)
{
    world_run_until(w, w->clock.now + time);
}

/* --- Requests of the administrator */

static void on_answer(void *world, int err, const struct errmsg *why)
{
    struct world *w = world;

    w->answer.is_open = false;
    w->answer.err = err;
    if (err < 0)
        w->answer.why = *why;
}

static bool try_once(struct world *w, int (*admit)(struct admit *a, const void *ctx),
                     const void *ctx, struct errmsg *why)
{
    const mono_ns limit = w->clock.now + ANSWER_NS;
    struct daemon *at = leading_daemon(w);
    struct transaction t = { 0 };
    struct sim_loop *before;
    struct admit a;
    int rc;

    errmsg_set(why, 0, "there is no leader");
    w->answer.err = 0;
    if (at == NULL || w->result.failed)
        return false;
    w->answer.is_open = true;
    before = loop_enter(&at->loop);
    manager_admit(manager_of(at), &a, &t, why);
    rc = admit(&a, ctx);
    if (rc == 0)
        manager_propose(manager_of(at), &t, on_answer, w);
    else
        on_answer(w, rc, why);
    fields_deinit(&transaction_type, &t);
    loop_leave(before);
    loop_poke(&at->loop);
    while (w->answer.is_open && !w->result.failed && w->clock.now < limit)
        drill_wait(w, 50 * NS_PER_MS);
    *why = w->answer.is_open ? (struct errmsg){ "it has no answer" } : w->answer.why;
    return !w->answer.is_open && w->answer.err == 0;
}

/* As the API does, it admits a request again that has lost a race with another change. */
bool drill_try(struct world *w, int (*admit)(struct admit *a, const void *ctx), const void *ctx,
               struct errmsg *why)
{
    for (int attempts = 1; !try_once(w, admit, ctx, why); attempts++)
        if (w->answer.err != ERR_STALE || attempts == ATTEMPTS_MAX)
            return false;
    return true;
}

void drill_request(struct world *w, int (*admit)(struct admit *a, const void *ctx), const void *ctx)
{
    struct errmsg why;

    if (!drill_try(w, admit, ctx, &why))
        world_fail(w, "a request to a healthy cluster fails: %s", why.text);
}

struct availability_request {
    const struct id *node;
    enum availability availability;
};

static int admit_availability(struct admit *a, const void *ctx)
{
    const struct availability_request *r = ctx;
    const struct node *n = store_node(a->store, r->node);
    struct node_spec spec = n->spec; /* borrows */

    spec.availability = r->availability;
    return admit_node_update(a, &n->id, n->version.index, &spec);
}

void drill_set_availability(struct computer *c, enum availability availability)
{
    struct world *w = c->world;

    sim_trace_line(&w->trace, w->clock.now, "drill: %s %u",
                   enum_text(&availability_names, (int)availability), c->index);
    w->accident = w->clock.now;
    drill_request(w, admit_availability,
                  &(struct availability_request){ &c->cert.node, availability });
}

void drill_activate_all(struct world *w)
{
    for (unsigned i = 0; i < w->computer_count; i++) {
        const struct store *s = leading_store(w);
        const struct node *n = s == NULL ? NULL : store_node(s, &w->computers[i].cert.node);

        if (n != NULL && n->spec.availability != AVAILABILITY_ACTIVE)
            drill_set_availability(&w->computers[i], AVAILABILITY_ACTIVE);
    }
    world_await(w, check_unsettled, SETTLE_NS, "after all nodes were made active");
}

/* --- Faults. Each lasts until drill_heal(). */

mono_ns drill_begin_fault(struct computer *c, const char *what)
{
    struct world *w = c->world;

    sim_trace_line(&w->trace, w->clock.now, "drill: %u %s", c->index, what);
    w->calm_since = w->clock.now + LONGEST_NS;
    return w->calm_since;
}

void drill_switch_off(struct computer *c)
{
    c->off_until = drill_begin_fault(c, "is switched off");
    power_off(c, DISK_MEM_LOSE);
}

void drill_cut_off(struct computer *c)
{
    (void)drill_begin_fault(c, "is cut off");
    for (unsigned i = 0; i < c->world->computer_count; i++)
        if (i != c->index)
            sim_net_cut_both(&c->world->net, c->index, i);
}

void drill_heal(struct world *w)
{
    w->calm_since = w->clock.now;
    adversary_heal(w);
    world_await(w, check_unsettled, SETTLE_NS, "after a drill");
}
