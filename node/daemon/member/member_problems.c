/* node/daemon/member/member_problems.c - Collects what this node knows about its own problems. They are
 * part of its description, so every manager can show them, and the scheduler can use them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "base/time/timer_scale.h"
#include "node/daemon/member/member_impl.h"
#include "node/shared/object/work.h"
#include "node/worker/floating/floating.h"
#include "node/worker/host/host_networks.h"
#include "node/worker/host/missing_modules.h"
#include "node/worker/host/missing_programs.h"
#include "node/worker/storage/replication/mirror_support.h"
#include "node/worker/task_tokens/task_tokens.h"

#define LAG_CHECK_NS   timer_scaled(10 * NS_PER_S)
#define HOST_CHECK_NS  timer_scaled(30 * NS_PER_S)
#define HAND_OVER_NS   (300 * NS_PER_S) /* the next leader may have a bad disk too */
#define CLOCK_CHECK_NS (300 * NS_PER_S)
#define CLOCK_STEP_NS  (10 * (wall_ns)NS_PER_S)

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

/* The first evidence stays, so that a fault that lasts is reported once. */
void member_set_fault(struct member *m, enum condition_kind kind, const char *evidence)
{
    const char *name = enum_text(&condition_kind_names, (int)kind);
    char *known = m->problems.faults[kind];

    if (str_is_empty(known) == str_is_empty(evidence))
        return;
    (void)snprintf(known, sizeof(m->problems.faults[kind]), "%s", str_or_empty(evidence));
    if (str_is_empty(known))
        log_info("member", "the condition \"%s\" has cleared", name);
    else
        log_error("member", "%s: %s", name, known);
}

void member_set_mirror_support(struct member *m, const struct mirror_support *support)
{
    m->problems.reserves_nothing = support->reserves_nothing;
    m->problems.grows_unmounted = support->grows_unmounted;
    (void)snprintf(m->problems.mirror_failure, sizeof(m->problems.mirror_failure), "%.*s",
                   EVIDENCE_LEN_MAX, support->failure.text);
}

/* The kernel's lists are long, so they are read at the start, and again only while a module is missing. */
static int list_missing_modules(struct member *m, struct str_list *out)
{
    const struct str_list *known = &m->description.problems.missing_modules;
    int rc = 0;

    if (uv_hrtime() >= m->problems.next_module_check) {
        rc = missing_modules_find(out);
        m->problems.next_module_check = out->count == 0 ? MONO_NEVER : uv_hrtime() + HOST_CHECK_NS;
        return rc;
    }
    for (size_t i = 0; i < known->count && rc == 0; i++)
        rc = str_list_append(out, known->items[i]);
    return rc;
}

/* Also sets `lacks_rsync`, which the scheduler reads. */
static int list_missing_programs(struct member *m, struct node_problems *out)
{
    const struct str_list *known = &m->description.problems.missing_programs;
    const bool is_due = uv_hrtime() >= m->problems.next_program_check;
    int rc = is_due ? missing_programs_find(&out->missing_programs) : 0;

    if (is_due)
        m->problems.next_program_check = uv_hrtime() + HOST_CHECK_NS;
    for (size_t i = 0; !is_due && i < known->count && rc == 0; i++)
        rc = str_list_append(&out->missing_programs, known->items[i]);
    for (size_t i = 0; i < out->missing_programs.count; i++)
        out->lacks_rsync |= strcmp(out->missing_programs.items[i], "rsync") == 0;
    return rc;
}

static int list_faults(const struct member *m, struct condition_list *out)
{
    for (enum condition_kind kind = 0; kind < CONDITION_KINDS; kind++)
        if (m->problems.faults[kind][0] != '\0' &&
            condition_add(out, kind, m->problems.faults[kind]) == NULL)
            return -ENOMEM;
    return 0;
}

/* True: the description has changed. */
static bool describe_room(struct member *m)
{
    const uint64_t was = m->description.disk_room, is = m->problems.disk_room;

    if (was != 0 && MAX(was, is) - MIN(was, is) <= disk_room_margin(was))
        return false;
    m->description.disk_room = is;
    return is != was;
}

bool problems_describe(struct member *m)
{
    struct node_description *d = &m->description;
    struct node_problems now = {
        .disk_full = m->problems.is_disk_full,
        .reserves_nothing = m->problems.reserves_nothing,
        .grows_unmounted = m->problems.grows_unmounted,
        .log_lags = m->problems.lags,
        .duplicate_identity = uv_hrtime() < m->problems.duplicate_until,
    };
    bool has_changed;

    if (work_list_quarantined(&now.services) < 0 || paths_list_missing(m, &now.no_path) < 0 ||
        list_faults(m, &now.faults) < 0 || floating_describe(m->floating, &now.floating) < 0 ||
        (m->agent != NULL && agent_driver_refusals(m->agent, &now.services) < 0) ||
        task_tokens_problems(m->tokens, &now.services) < 0 ||
        str_set(&now.mirror_failure, m->problems.mirror_failure) < 0 ||
        list_missing_modules(m, &now.missing_modules) < 0 || list_missing_programs(m, &now) < 0) {
        fields_deinit(&node_problems_type, &now);
        return false; /* until the next tick */
    }
    has_changed = describe_room(m) || !fields_equal(&node_problems_type, &now, &d->problems) ||
                  d->cert_expires_at != m->identity.cert.not_after;
    fields_deinit(&node_problems_type, &d->problems);
    d->problems = now;
    d->cert_expires_at = m->identity.cert.not_after;
    return has_changed;
}

/* Listing the interfaces waits for the kernel's one lock on all networks. While many containers start
 * that takes seconds, in which a leader would lose its place, so a thread does it. */
struct host_reading {
    uv_work_t work;
    struct member *member; /* NULL: it has closed meanwhile */
    struct str_list networks;
    int err;
};

static void read_host_networks(uv_work_t *work)
{
    struct host_reading *r = CONTAINER_OF(work, struct host_reading, work);

    r->err = host_networks_read(&r->networks);
}

static void take_host_networks(struct member *m, struct str_list *now)
{
    struct str_list was = m->description.host_networks;
    bool is_same = now->count == was.count;

    for (size_t i = 0; is_same && i < now->count; i++)
        is_same = strcmp(now->items[i], was.items[i]) == 0;
    if (is_same)
        return;
    m->description.host_networks = *now;
    *now = was;
    traffic_describe(m);
}

static void on_host_networks(uv_work_t *work, UNUSED int status)
{
    struct host_reading *r = CONTAINER_OF(work, struct host_reading, work);

    if (r->member != NULL)
        r->member->problems.reading = NULL;
    if (r->member != NULL && r->err == 0)
        take_host_networks(r->member, &r->networks);
    str_list_clear(&r->networks);
    free(r);
}

static void follow_host_networks(struct member *m)
{
    struct host_reading *r;

    if (uv_hrtime() < m->problems.next_host_check || m->problems.reading != NULL || m->is_closing)
        return;
    m->problems.next_host_check = uv_hrtime() + HOST_CHECK_NS;
    r = calloc(1, sizeof(*r));
    if (r == NULL)
        return;
    r->member = m;
    m->problems.reading = r;
    (void)uv_queue_work(m->cfg.loop, &r->work, read_host_networks,
                        on_host_networks); /* has work to do: cannot fail */
}

void problems_close(struct member *m)
{
    if (m->problems.reading != NULL)
        m->problems.reading->member = NULL;
    m->problems.reading = NULL;
}

/* True: the leader needs the time, which each description has. A slewed correction changes the monotonic
 * clock as well, also the leader's, so only a new comparison shows it. */
static bool follow_clock(struct member *m)
{
    wall_ns before = m->problems.booted_at, now = clock_wall() - (wall_ns)uv_hrtime();
    bool has_stepped = before != 0 && llabs(now - before) > CLOCK_STEP_NS;

    if (!has_stepped && uv_hrtime() < m->problems.next_clock_check)
        return false;
    m->problems.booted_at = now;
    m->problems.next_clock_check = uv_hrtime() + CLOCK_CHECK_NS;
    if (has_stepped)
        renewal_done(&m->renewal); /* the clock may have caused its failures */
    cert_check_renewal(m);
    return before != 0;
}

static void hand_over_if_disk_fails(struct member *m)
{
    struct manager *manager = member_manager(m);

    if (m->problems.faults[CONDITION_DISK][0] == '\0' || manager == NULL ||
        !manager_is_leader(manager) || manager_voter_count(manager) == 1 ||
        uv_hrtime() < m->problems.next_hand_over)
        return;
    m->problems.next_hand_over = uv_hrtime() + HAND_OVER_NS;
    manager_hand_over(manager);
}

void problems_tick(struct member *m)
{
    bool owes_time = follow_clock(m);
    struct overlay_status overlay = { 0 };

    follow_host_networks(m);
    if (m->overlay != NULL)
        overlay_status(m->overlay, &overlay);
    member_set_fault(m, CONDITION_NETWORK, overlay.host_error);
    hand_over_if_disk_fails(m);
    check_lag(m);
    if (problems_describe(m) || owes_time)
        traffic_describe(m);
}
