/* node/daemon/member/member_problems.c - Collects what this node knows about its own problems. They are
 * part of its description, so every manager can show them, and the scheduler can use them. */
#include <string.h>

#include "base/err.h"
#include "node/daemon/member/member_impl.h"
#include "node/shared/object/work.h"
#include "node/worker/host/host_networks.h"

#define LAG_CHECK_NS  (10 * NS_PER_S)
#define HOST_CHECK_NS (30 * NS_PER_S)

/* A read succeeds only once this manager has applied all that was committed before. */
static void on_read(void *owner, int err, UNUSED const struct errmsg *why)
{
    struct member *m = owner;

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

    if (work_list_quarantined(&now.services) < 0 || paths_list_missing(m, &now.no_path) < 0 ||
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

/* True: they have changed. */
static bool follow_host_networks(struct member *m)
{
    struct str_list now = { 0 }, *was = &m->description.host_networks;
    bool is_same;

    if (uv_hrtime() < m->problems.next_host_check)
        return false;
    m->problems.next_host_check = uv_hrtime() + HOST_CHECK_NS;
    if (host_networks_read(&now) < 0) {
        str_list_clear(&now);
        return false;
    }
    is_same = now.count == was->count;
    for (size_t i = 0; is_same && i < now.count; i++)
        is_same = strcmp(now.items[i], was->items[i]) == 0;
    str_list_clear(was);
    *was = now;
    return !is_same;
}

void problems_tick(struct member *m)
{
    bool has_moved = follow_host_networks(m);

    check_lag(m);
    if (problems_describe(m) || has_moved)
        traffic_describe(m);
}
