/* node/worker/agent/agent_driver_leases.c - Gathers the evidence that extends the tasks' leases, and hands the
 * leases to the guard. */
#include "node/shared/object/lease.h"
#include "node/worker/agent/agent_driver_impl.h"

/* The leader does not wait for a node that it counts as down, so such a node is no witness. */
static struct agent_contact last_contact(const struct agent_driver *d)
{
    struct agent_contact heard = { .leader_at = d->cfg.leader_heard_at(d->cfg.ctx) };

    if (heard.leader_at != 0)
        return heard;
    for (const struct assigned *row = agent_next_row(d->agent, "peer/");
         row != NULL && row->peer != NULL; row = agent_next_row(d->agent, row->key)) {
        const mono_ns at =
            row->peer->reachable ? d->cfg.answered_at(d->cfg.ctx, &row->peer->id) : 0;

        heard.witness_at = MAX(heard.witness_at, at);
    }
    return heard;
}

static void on_tick(uv_timer_t *timer)
{
    leases_pass(timer->data);
}

void leases_pass(struct agent_driver *d)
{
    const mono_ns now = uv_hrtime();
    struct leases leases = {};
    int rc = agent_keep_leases(d->agent, d->has_leases ? last_contact(d) : (struct agent_contact){},
                               now, &leases);

    if (rc == 0 && (d->has_leases || leases.all.count > 0))
        rc = d->cfg.guard(d->cfg.ctx, &leases);
    d->has_leases = leases.all.count > 0 || rc < 0;
    fields_deinit(&leases_type, &leases);
    if (agent_leases_kept(d->agent, rc == 0, now))
        d->awake = true;
    if (d->has_leases)
        (void)uv_timer_start(&d->lease_timer, on_tick, LEASE_TICK_NS / NS_PER_MS,
                             0); /* it is open */
}
