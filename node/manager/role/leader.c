/* node/manager/role/leader.c - Runs the leader's reconcile pass, from uv_prepare: first the decisions of
 * node/manager, then the dispatcher, then changes of Raft's members. Plans go through the log like
 * requests. On any other manager the pass only keeps the dispatcher ready to lead. */
#include "base/err.h"
#include "base/log.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/plan/successor.h"
#include "node/manager/role/manager_impl.h"
#include "node/manager/role/membership.h"
#include "node/shared/object/backlog.h"

#define SYNC_RETRY_NS   (1 * NS_PER_S)
#define QUEUES_POLL_NS  (5 * NS_PER_MS)
#define MEMORY_RETRY_NS (1 * NS_PER_S)
/* A leader whose node is drained waits this long before it hands the leadership to another manager.
 * It waits because it may have just been elected after the loss of a node, and a second election
 * right away would slow the recovery. */
#define RELIEF_WAIT_NS (30 * NS_PER_S)

/* --- Gaining and losing leadership */

static void lead(struct manager *m)
{
    if (m->leading)
        return;
    log_info("manager", "became leader");
    m->leading = true;
    m->planning = false;
    m->changing = false;
    m->relief_at = 0;
    /* The time in which this node leads must not count as a gap in the former leader's messages. */
    m->lateness = (struct raft_lateness){ 0 };
    dispatcher_set_leader(m->dispatcher, &m->cfg.node_id);
    control_start(m->control, m->store, manager_now());
    if (!m->has_known_leader && store_count(m->store, OBJECT_TASK) > 0)
        control_doubt_unlinked(m->control, m->store);
    m->has_known_leader = true;
    m->cfg.on_leader(m->cfg.ctx, &m->leader); /* again: from now on it accepts events */
    manager_wake(m);
}

static void redirect(struct manager *m, const struct id *from)
{
    /* Elected but not ready yet: an agent must not be redirected to the manager that it asked. */
    bool is_self = id_equal(&m->leader, &m->cfg.node_id);
    struct redirect r = { .leader = is_self ? (struct id){ "" } : m->leader };
    const struct node *leader = store_node(m->store, &r.leader);
    struct dispatch frame = { .kind = DISPATCH_REDIRECT, .redirect = &r };

    if (leader != NULL) /* the agent may not know where it is */
        r.link_addrs = leader->description.link_addrs;
    m->cfg.send_dispatch(m->cfg.ctx, from, &frame);
}

/* Otherwise agents would stay: their link to this manager is still up. */
static void redirect_all(struct manager *m)
{
    const struct id *node = NULL;

    while ((node = dispatcher_next(m->dispatcher, node)) != NULL)
        redirect(m, node);
}

static void follow(struct manager *m)
{
    if (!m->leading)
        return;
    log_info("manager", "lost leadership");
    m->leading = false;
    control_stop(m->control);
    redirect_all(m);
    dispatcher_clear(m->dispatcher);
    manager_wake(m);
}

/* Leadership begins once everything that was committed before is applied here. */
static void on_lead_ready(void *owner, int err, UNUSED raft_index index, UNUSED int apply_result)
{
    struct manager *m = owner;
    struct raft_status status;

    if (m->closing)
        return;
    raft_driver_status(m->raft, &status);
    if (status.role != RAFT_LEADER)
        return;
    if (err < 0)
        raft_driver_read(m->raft, on_lead_ready, m);
    else
        lead(m);
}

void leader_on_role(void *ctx, const struct raft_status *status)
{
    struct manager *m = ctx;
    const struct id *node =
        status->leader == 0 || m->raft == NULL ? NULL : route_to(m, status->leader);

    log_debug("manager", "raft: role %d term %llu leader %llx", (int)status->role,
              (unsigned long long)status->term, (unsigned long long)status->leader);
    m->leader = node == NULL ? (struct id){ "" } : *node;
    if (status->leader == m->cfg.raft_id)
        m->leader = m->cfg.node_id;
    else if (status->leader != 0)
        m->has_known_leader = true;
    if (!id_is_none(&m->leader))
        dispatcher_set_leader(m->dispatcher, &m->leader);
    if (status->role != RAFT_LEADER)
        follow(m);
    else if (!m->leading)
        raft_driver_read(m->raft, on_lead_ready, m);
    m->cfg.on_leader(m->cfg.ctx, id_is_none(&m->leader) ? NULL : &m->leader);
}

void manager_hand_over(struct manager *m)
{
    if (m->leading && !m->closing)
        raft_driver_transfer(m->raft, 0);
}

void manager_retire(struct manager *m)
{
    if (!m->closing)
        raft_driver_retire(m->raft);
}

/* --- One reconcile pass */

static void acknowledge(struct manager *m, const struct id *node, uint64_t sequence)
{
    struct ack ack = { .sequence = sequence };
    struct dispatch frame = { .kind = DISPATCH_ACK, .ack = &ack };

    m->cfg.send_dispatch(m->cfg.ctx, node, &frame);
}

static void on_planned(void *owner, int err, const struct errmsg *why)
{
    struct manager *m = owner;

    m->planning = false;
    if (m->closing)
        return;
    if (err < 0 && err != ERR_STALE)
        log_warn("control", "plan not applied: %s", why->text);
    if (m->leading)
        control_planned(m->control, err);
    manager_wake(m);
}

static void run_control(struct manager *m, mono_ns *deadline)
{
    struct control_output out;
    struct id node;
    uint64_t sequence;

    if (m->planning)
        return;
    if (control_pass(m->control, m->store, manager_now(), &out) < 0) {
        *deadline = MIN(*deadline, mono_after(uv_hrtime(), MEMORY_RETRY_NS));
        return;
    }
    while (control_next_ack(m->control, &node, &sequence))
        acknowledge(m, &node, sequence);
    *deadline = MIN(*deadline, out.deadline_ns);
    if (out.plan.changes.count == 0) {
        fields_deinit(&transaction_type, &out.plan);
        return;
    }
    m->planning = true;
    request_propose_plan(m, &out.plan, on_planned, m);
}

/* Nodes that have caught up may let tasks stop, or others count as started. */
static void run_routing(struct manager *m, mono_ns *deadline)
{
    if (control_routed(m->control, dispatcher_routed(m->dispatcher, m->store)))
        *deadline = 0;
}

static void run_following(struct manager *m, mono_ns *deadline)
{
    if (dispatcher_follow(m->dispatcher, m->store) == 1)
        *deadline = 0;
}

static mono_ns next_dispatch(const struct manager *m)
{
    return dispatcher_pace_next(&m->pace, dispatcher_is_pressing(m->dispatcher));
}

static void run_dispatcher(struct manager *m, mono_ns *deadline)
{
    struct dispatcher_output out;
    bool is_paused = uv_hrtime() < next_dispatch(m);
    size_t asked = 0;
    int rc = is_paused ? dispatcher_welcome(m->dispatcher, m->store, &out)
                       : dispatcher_pass(m->dispatcher, m->store, &out);

    if (rc < 0) {
        *deadline = MIN(*deadline, mono_after(uv_hrtime(), MEMORY_RETRY_NS));
        return;
    }
    for (size_t i = 0; i < out.count; i++) {
        asked += out.items[i].confirm;
        m->cfg.send_encoded(m->cfg.ctx, &out.items[i].node, &out.items[i].frame);
    }
    if (out.refusal.text[0] != '\0')
        log_error_limited("refusal", "dispatch", "cannot send nodes the row %s", out.refusal.text);
    if (!is_paused)
        dispatcher_pace_sent(&m->pace, asked, out.has_joins, uv_hrtime());
    dispatcher_output_deinit(&out);
    if (rc == 1)
        *deadline = 0;
    else if (dispatcher_is_due(m->dispatcher))
        *deadline = MIN(*deadline, next_dispatch(m));
    else if (dispatcher_awaits_queues(m->dispatcher))
        *deadline = MIN(*deadline, mono_after(uv_hrtime(), QUEUES_POLL_NS));
}

static void on_changed_members(void *owner, int err, UNUSED raft_index index,
                               UNUSED int apply_result)
{
    struct manager *m = owner;

    m->changing = false;
    if (m->closing)
        return;
    if (err < 0) {
        m->change_retry_at = uv_hrtime() + SYNC_RETRY_NS;
        log_warn_limited("members", "manager", "cannot change Raft membership yet: %s",
                         err_text(err));
    }
    manager_wake(m);
}

static void run_members(struct manager *m, mono_ns *deadline)
{
    struct raft_conf_op op;

    if (m->changing)
        return;
    if (uv_hrtime() < m->change_retry_at) {
        *deadline = MIN(*deadline, m->change_retry_at);
        return;
    }
    switch (membership_next(m->store, raft_driver_conf(m->raft), m->cfg.raft_id, &op)) {
    case MEMBERSHIP_CHANGE:
        m->changing = true;
        raft_driver_change(m->raft, &op, 1, on_changed_members, m);
        break;
    case MEMBERSHIP_TRANSFER:
        raft_driver_transfer(m->raft, 0);
        m->change_retry_at = uv_hrtime() + SYNC_RETRY_NS;
        *deadline = MIN(*deadline, m->change_retry_at);
        break;
    case MEMBERSHIP_DONE:
        break;
    }
}

static void run_relief(struct manager *m, mono_ns *deadline)
{
    const struct node *next = successor_of(m->store, &m->cfg.node_id);

    if (next == NULL) {
        m->relief_at = 0;
        return;
    }
    if (uv_hrtime() >= m->relief_at) {
        if (m->relief_at != 0 && raft_driver_is_active(m->raft, next->manager->raft_id))
            raft_driver_transfer(m->raft, next->manager->raft_id);
        m->relief_at = uv_hrtime() + RELIEF_WAIT_NS;
    }
    *deadline = MIN(*deadline, m->relief_at);
}

static void leader_on_timer(uv_timer_t *timer)
{
    manager_wake(timer->data);
}

void leader_on_pump(uv_prepare_t *pump)
{
    struct manager *m = pump->data;
    mono_ns deadline = MONO_NEVER;
    uint64_t now;

    if (!m->awake || m->closing)
        return;
    m->awake = false;
    if (m->leading) {
        run_control(m, &deadline);
        run_dispatcher(m, &deadline);
        run_routing(m, &deadline);
        run_members(m, &deadline);
        run_relief(m, &deadline);
    } else {
        run_following(m, &deadline);
    }
    now = uv_hrtime();
    if (deadline != MONO_NEVER)
        (void)uv_timer_start(&m->timer, leader_on_timer,
                             deadline <= now ? 0 : (deadline - now) / NS_PER_MS + 1, 0);
}

void manager_backlog(struct manager *m, struct backlog *out)
{
    if (!m->leading)
        return;
    out->leader_is_busy =
        m->awake || m->planning || m->changing || !dispatcher_is_settled(m->dispatcher, m->store);
    out->versions_sent = dispatcher_versions_sent(m->dispatcher);
}

/* --- Events from the daemon */

void manager_heard(struct manager *m, const struct id *node, enum control_hearing what)
{
    if (!m->leading || m->closing)
        return;
    control_heard(m->control, node, what, manager_now());
    dispatcher_reachable(m->dispatcher, node, what);
    manager_wake(m);
}

void manager_starved(struct manager *m)
{
    control_starved(m->control, manager_now());
}

static int take_report(struct manager *m, const struct id *from, const struct report *report)
{
    int rc;

    /* Its HELLO was lost. After an acknowledgement the agent would wait for its assignment for
     * ever. */
    if (!dispatcher_is_connected(m->dispatcher, from) && !report->stopping) {
        redirect(m, from);
        return 0;
    }
    control_measured(m->control, m->store, from, &report->loads, manager_now());
    if (report->routed != 0 && dispatcher_confirmed(m->dispatcher, from, report->routed))
        dispatcher_pace_confirmed(&m->pace, uv_hrtime());
    if (report->tasks.count + report->copies.count == 0 && report->description == NULL &&
        !report->stopping) {
        manager_wake(m); /* nothing for the log */
        return 0;
    }
    rc = control_reported(m->control, from, report, manager_now());
    if (rc == 0 && report->stopping)
        manager_heard(m, from, CONTROL_LEFT);
    if (rc < 0)
        log_warn_limited(from->text, "manager", "rejected a report of node %s: %s", from->text,
                         err_text(rc));
    manager_wake(m);
    return 0;
}

static void take_hello(struct manager *m, const struct id *from, struct hello *hello)
{
    struct report description = { .description = &hello->description };
    const bool is_too_old = description_is_too_old(m->store, &hello->description);

    if (is_too_old)
        dispatcher_gone(m->dispatcher, from); /* its description is stored for `shoal doctor` */
    else if (dispatcher_hello(m->dispatcher, from, hello) < 0)
        log_warn("manager", "cannot send node %s its assignment: out of memory", from->text);
    if (control_reported(m->control, from, &description, manager_now()) < 0)
        log_warn("manager", "dropped the description of node %s; the node will resend it",
                 from->text);
    if (hello->time != 0)
        control_saw_clock(m->control, from, hello->time, manager_now());
    manager_heard(m, from, CONTROL_ALIVE);
    if (!is_too_old) /* a node that believes it has a leader defends its floating addresses */
        acknowledge(m, from, control_acknowledged(m->control, from));
}

int manager_dispatch_frame(struct manager *m, const struct id *from, const struct dispatch *frame)
{
    if (m->closing)
        return 0;
    if (!m->leading) {
        redirect(m, from);
        return 0;
    }
    if (frame->kind == DISPATCH_HELLO && frame->hello != NULL) {
        take_hello(m, from, frame->hello);
        return 0;
    }
    if (frame->kind == DISPATCH_REPORT && frame->report != NULL)
        return take_report(m, from, frame->report);
    return ERR_MALFORMED;
}

void manager_link_down(struct manager *m, const struct id *node)
{
    if (m->leading && !m->closing) {
        dispatcher_gone(m->dispatcher, node);
        control_link_lost(m->control);
        manager_wake(m);
    }
}
