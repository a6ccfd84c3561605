/* node/daemon/member/leave/member_depart.c - Drains this node before it leaves or shuts down: it asks the
 * managers to do so, and waits while its tasks may still get requests (docs/decisions/draining.md).
 * A node that leaves then also waits for its tasks to exit, because leaving takes their networks away.
 * The agent decides for how long. */
#include "base/err.h"
#include "base/log.h"
#include "node/daemon/member/member_impl.h"

#define CHECK_MS 20

void departure_end(struct member *m, int err)
{
    member_done done = m->departure.done;

    if (done == NULL)
        return;
    m->departure.done = NULL;
    (void)uv_timer_stop(&m->departure.timer); /* cannot fail for an open handle */
    done(m->departure.owner, err, err < 0 ? "this node stopped before its drain had finished" : "");
}

static void on_check(uv_timer_t *timer)
{
    struct member *m = timer->data;
    struct departure *d = &m->departure;

    if (!d->is_stopping && !agent_driver_may_depart(m->agent, uv_hrtime() - d->since))
        return;
    if (d->awaits_tasks && !d->is_stopping) {
        d->is_stopping = true;
        d->since = uv_hrtime();
        agent_driver_stop_tasks(m->agent, "the node leaves the cluster");
    }
    if (!d->awaits_tasks || agent_driver_tasks_have_stopped(m->agent, uv_hrtime() - d->since))
        departure_end(m, 0);
}

static bool is_serving(const struct member *m)
{
    return m->state == MEMBER_ACTIVE && m->serving && !m->is_closing;
}

static bool needs_draining(const struct member *m)
{
    struct overlay_status status;

    if (!is_serving(m))
        return false;
    overlay_status(m->overlay, &status);
    return status.peers > 0 && !agent_driver_may_depart(m->agent, 0);
}

static void begin(struct member *m, member_done done, void *owner)
{
    log_info("member", "draining the tasks of this node");
    m->departure.done = done;
    m->departure.owner = owner;
    m->departure.since = uv_hrtime();
    m->departure.is_stopping = false;
    m->description.is_departing = true;
    traffic_describe(m);
    (void)uv_timer_start(&m->departure.timer, on_check, CHECK_MS, CHECK_MS); /* an open handle */
}

void departure_with_tasks(struct member *m, member_done done, void *owner)
{
    m->departure.awaits_tasks = true;
    if (is_serving(m) && !agent_driver_tasks_have_stopped(m->agent, 0))
        begin(m, done, owner);
    else
        done(owner, 0, "");
}

void member_depart(struct member *m, member_done done, void *owner)
{
    member_done leave = m->departure.done;
    void *leave_owner = m->departure.owner;

    m->departure.awaits_tasks = false; /* the host's other containers stop beside them */
    if (leave != NULL) { /* the host shuts down meanwhile, and takes the draining over */
        m->departure.done = done;
        m->departure.owner = owner;
        leave(leave_owner, ERR_CLOSED,
              "the host is shutting down; run `shoal leave` again after the host has restarted");
    } else if (needs_draining(m)) {
        begin(m, done, owner);
    } else {
        done(owner, 0, "");
    }
}
