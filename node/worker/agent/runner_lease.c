/* Keeps the lease of a task. */
#include "node/worker/agent/runner_lease.h"

#include "node/shared/object/lease.h"
#include "node/worker/agent/runner_status.h"

#define LONG_AGO 1

static void extend(mono_ns *until, mono_ns heard_at, mono_ns length, mono_ns now)
{
    if (now < *until && heard_at != 0)
        *until = MAX(*until, heard_at + length);
}

bool runner_lease_keep(struct runner *tr, bool is_row_fresh, struct agent_contact heard,
                       mono_ns now)
{
    struct held_lease *l = &tr->lease;

    if (tr->task != NULL && tr->task->lease.number > l->number) {
        const struct task_lease *given = &tr->task->lease;

        *l = (struct held_lease){ .task_id = tr->id, .number = given->number };
        if (given->guards_share)
            l->share_until = is_row_fresh ? now + SHARE_LEASE_NS : LONG_AGO;
        if (given->guards_mirror)
            l->mirror_until = is_row_fresh ? now + MIRROR_LEASE_NS : LONG_AGO;
    }
    extend(&l->share_until, MAX(heard.leader_at, heard.witness_at), SHARE_LEASE_NS, now);
    extend(&l->mirror_until, heard.leader_at, MIRROR_LEASE_NS, now);
    return (l->share_until != 0 || l->mirror_until != 0) &&
           !task_state_is_terminal(tr->status.state);
}

bool runner_lease_report(struct runner *tr, bool is_enforced, mono_ns now)
{
    const bool has_ended = lease_has_ended(&tr->lease, now);

    if (task_state_is_terminal(tr->status.state) ||
        (!is_enforced && tr->status.lease != tr->lease.number) ||
        (tr->status.lease == tr->lease.number && tr->status.has_lease_ended == has_ended))
        return false;
    tr->status.lease = tr->lease.number;
    tr->status.has_lease_ended = has_ended;
    status_changed(tr);
    return true;
}

bool runner_lacks_lease(const struct runner *tr, mono_ns now)
{
    return tr->task->lease.guards_share &&
           (tr->status.lease < tr->task->lease.number || lease_is_over(tr->lease.share_until, now));
}
