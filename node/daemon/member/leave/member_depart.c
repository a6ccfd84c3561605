/* node/daemon/member/leave/member_depart.c - Drains this node before it leaves or shuts down: it asks the
 * managers to do so, and waits while its tasks may still get requests (docs/decisions/draining.md).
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

    if (agent_driver_may_depart(m->agent, uv_hrtime() - m->departure.since))
        departure_end(m, 0);
}

static bool needs_draining(const struct member *m)
{
    struct overlay_status status;

    if (m->state != MEMBER_ACTIVE || !m->serving || m->is_closing)
        return false;
    overlay_status(m->overlay, &status);
    return status.peers > 0 && !agent_driver_may_depart(m->agent, 0);
}

void member_depart(struct member *m, member_done done, void *owner)
{
    member_done leave = m->departure.done;
    void *leave_owner = m->departure.owner;

    if (leave != NULL) { /* the host shuts down meanwhile, and takes the draining over */
        m->departure.done = done;
        m->departure.owner = owner;
        leave(leave_owner, ERR_CLOSED,
              "the host is shutting down; run `shoal leave` again after the host has restarted");
        return;
    }
    if (!needs_draining(m)) {
        done(owner, 0, "");
        return;
    }
    log_info("member", "draining the tasks of this node");
    m->departure.done = done;
    m->departure.owner = owner;
    m->departure.since = uv_hrtime();
    m->description.is_departing = true;
    traffic_describe(m);
    (void)uv_timer_start(&m->departure.timer, on_check, CHECK_MS, CHECK_MS); /* an open handle */
}
