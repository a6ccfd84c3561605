/* What this node knows about its own condition. It is part of its description, so every manager can show
 * it, and the scheduler can use it. */
#include "base/err.h"
#include "node/member/member_impl.h"
#include "node/object/work.h"

#define LAG_CHECK_NS (10 * NS_PER_S)

/* A read succeeds only once this manager has applied all that was committed before. */
static void on_read(void *owner, int err, const struct fault *why)
{
    struct member *m = owner;

    (void)why;
    m->problems.lags = err == ERR_BEHIND || err == -ENOSPC;
    m->problems.next_lag_check = m->problems.lags ? 0 : uv_hrtime() + LAG_CHECK_NS;
}

static void check_lag(struct member *m)
{
    struct manager *manager = member_manager(m);

    if (manager == NULL || manager_is_leader(manager)) {
        m->problems.lags = false;
    } else if (uv_hrtime() >= m->problems.next_lag_check) {
        m->problems.next_lag_check = MONO_NEVER;
        manager_read(manager, on_read, m);
    }
}

bool problems_describe(struct member *m)
{
    struct node_description *d = &m->description;
    struct node_problems now = {
        .disk_full = m->problems.is_disk_full,
        .log_lags = m->problems.lags,
        .duplicate_identity = uv_hrtime() < m->problems.duplicate_until,
    };
    bool has_changed;

    if (work_list_set_aside(&now.services) < 0 || paths_list_missing(m, &now.no_path) < 0 ||
        (m->agent != NULL && agent_driver_refusals(m->agent, &now.services) < 0)) {
        fields_deinit(&node_problems_type, &now);
        return false; /* until the next tick */
    }
    has_changed = !fields_equal(&node_problems_type, &now, &d->problems) ||
                  d->cert_expires_at != m->identity.cert.not_after;
    fields_deinit(&node_problems_type, &d->problems);
    d->problems = now;
    d->cert_expires_at = m->identity.cert.not_after;
    return has_changed;
}

void problems_tick(struct member *m)
{
    check_lag(m);
    if (problems_describe(m))
        traffic_describe(m);
}
