/* node/daemon/member/leave/member_leave.c - Takes this node out of its cluster. Once its tasks have exited
 * (member_depart.c), a worker removes their containers, then leaves. A manager is first demoted, while it can still vote for
 * that:
 *
 *     LEAVE_DEMOTING   its role in the store becomes worker; refused for the last manager
 *     LEAVE_LET_GO     the leader, if need be a new one, removes it from raft's members
 *     LEAVE_STOPPING   its containers and networks are removed
 *
 * Then every part is closed and its state deleted. A manager that left without a demotion would
 * still count as a voter: the other one of two could not commit its removal. The last manager waits
 * for managers that are leaving at the same time and need its vote. Each step has a time limit,
 * because --force must work without the other managers. */

#include "base/err.h"
#include "base/log.h"
#include "node/daemon/member/member_impl.h"
#include "node/manager/storage/takeover/takeover.h"

#define STEP_MS   100
#define DEMOTE_NS (5 * NS_PER_S)
#define LET_GO_NS (10 * NS_PER_S)
#define STOP_NS   (30 * NS_PER_S)

#define ALREADY_LEAVING "This node is already leaving the swarm or shutting down."

static void go_to(struct member *m, enum leave_step step, mono_ns time)
{
    m->leave.step = step;
    m->leave.deadline = mono_after(uv_hrtime(), time);
}

static bool is_too_late(const struct member *m)
{
    return uv_hrtime() >= m->leave.deadline;
}

/*  --- The containers: removed by an empty assignment */

static void begin_stopping(struct member *m)
{
    struct report farewell = { .sequence = 1, .stopping = true };
    struct dispatch goodbye = { .kind = DISPATCH_REPORT, .report = &farewell };
    struct assign nothing = { .version = 1 };
    struct dispatch frame = { .kind = DISPATCH_ASSIGN, .assign = &nothing };

    traffic_send(m, &goodbye);
    if (agent_driver_frame(m->agent, &frame) < 0)
        log_error("member", "cannot stop the tasks of this node");
    go_to(m, LEAVE_STOPPING, STOP_NS);
}

static void count_task(void *owner, const struct container_info *info)
{
    size_t *count = owner;
    struct id task;

    if (id_parse(slice_of_str(info->spec->id), &task) == 0)
        ++*count;
}

static bool has_tasks(const struct member *m)
{
    size_t count = 0;

    runtime_container_list(m->cfg.runtime, count_task, &count);
    return count > 0;
}

/*  --- Demotion */

static bool is_last_manager(const struct member *m)
{
    struct store_iter it;

    STORE_EACH (&it, manager_store(m->manager), OBJECT_NODE, struct node, n)
        if (n->spec.role == ROLE_MANAGER && !id_equal(&n->id, &m->identity.cert.node))
            return false;
    return true;
}

static void on_demoted(void *owner, int err, const struct errmsg *why)
{
    struct member *m = owner;

    m->leave.is_proposing = false;
    if (m->is_closing || m->leave.step != LEAVE_DEMOTING)
        return; /* it came too late */
    if (err == 0 || is_last_manager(m))
        go_to(m, LEAVE_LET_GO, LET_GO_NS);
    else
        log_info("member", "cannot demote this manager yet: %s", why->text);
}

static void turn_demoting(struct member *m)
{
    if (is_too_late(m)) {
        log_warn("member", "leaving without a demotion: the other managers do not respond");
        begin_stopping(m);
    } else if (!m->leave.is_proposing) {
        m->leave.is_proposing = true;
        role_demote(m, &m->identity.cert.node, on_demoted);
    }
}

static void turn_let_go(struct member *m)
{
    bool is_alone = is_last_manager(m) && manager_voter_count(m->manager) == 1;

    if (!m->leave.is_let_go && !is_alone && !is_too_late(m))
        return;
    if (!m->leave.is_let_go && !is_alone)
        log_warn("member",
                 "leaving before Raft removed this manager: too few of the other managers respond");
    begin_stopping(m);
}

/* --- The flow */

static void on_leave_timer(uv_timer_t *timer)
{
    struct member *m = timer->data;

    switch (m->leave.step) {
    case LEAVE_DEMOTING:
        turn_demoting(m);
        break;
    case LEAVE_LET_GO:
        turn_let_go(m);
        break;
    case LEAVE_STOPPING:
        if (!has_tasks(m) || is_too_late(m))
            member_close_parts(m);
        break;
    }
}

void leave_on_close(struct member *m)
{
    if (m->state == MEMBER_LEAVING && !m->is_closing && has_tasks(m))
        m->forgets = false;
}

struct errmsg leave_warning(const struct member *m, const char *copies)
{
    const bool is_unchecked = m->leave.how == LEAVE_UNCHECKED;
    struct errmsg text;

    errmsg_set(&text, 0, "%s%s%s",
               is_unchecked ? "no leader has answered, so it was not checked whether this node has "
                              "the last copy of a volume or image; keep its disk until you know"
                            : "",
               is_unchecked && copies[0] != '\0' ? ". Also, " : "", copies);
    return text;
}

void leave_on_removed(struct member *m)
{
    m->leave.is_let_go = true;
}

static void on_departed(void *owner, int err, const char *why)
{
    struct member *m = owner;
    bool is_closed = m->state != MEMBER_ACTIVE;

    if (err < 0) {
        m->leave.done(m->leave.owner, err, why);
        return;
    }
    if (m->leave.how != LEAVE_TO_TAKE_OVER)
        takeover_forget(m);
    recover_close(m);
    member_finish(m, ERR_UNAVAILABLE, "this node is leaving the cluster"); /* a join in progress */
    m->done = m->leave.done;
    m->done_owner = m->leave.owner;
    m->forgets = true;
    m->state = MEMBER_LEAVING;
    if (is_closed) { /* nothing is open but what could be */
        member_close_parts(m);
        return;
    }
    if (m->manager != NULL && !m->closing_manager)
        go_to(m, LEAVE_DEMOTING, DEMOTE_NS);
    else
        begin_stopping(m);
    (void)uv_timer_start(&m->timer, on_leave_timer, 0, STEP_MS); /* fails for a closing handle */
}

static bool costs_majority(struct member *m, struct errmsg *why)
{
    struct admit admit;

    manager_admit(m->manager, &admit, NULL, why);
    return admit_node_absence(&admit, &m->identity.cert.node, "leave the cluster") < 0;
}

/* A link to another manager is no proof of a quorum: that manager may have been recovered, and
 * refuse this one. Only a read is. */
static void on_quorum_checked(void *owner, int err, UNUSED const struct errmsg *unread)
{
    struct member *m = owner;
    struct errmsg why = { "" };

    m->leave.is_checking = false;
    if (m->is_closing || m->departure.done != NULL)
        m->leave.done(m->leave.owner, ERR_UNAVAILABLE, ALREADY_LEAVING);
    else if (err != ERR_UNAVAILABLE && member_manager(m) != NULL && costs_majority(m, &why))
        m->leave.done(m->leave.owner, ERR_INVALID, why.text);
    else
        departure_with_tasks(m, on_departed, m);
}

void member_leave(struct member *m, enum member_leave_how how, member_done done, void *owner)
{
    bool is_closed = m->state == MEMBER_ERROR || m->state == MEMBER_LOCKED;
    bool is_manager = m->manager != NULL && !m->closing_manager;
    struct errmsg why = { "" };

    if (m->state != MEMBER_ACTIVE && (!is_closed || how != LEAVE_FORCED)) {
        done(owner, ERR_NOT_FOUND, "This node is not part of a swarm");
        return;
    }
    if (is_manager && how != LEAVE_FORCED) {
        done(
            owner, ERR_FORBIDDEN,
            "This node is still a manager. Wait until its demotion is complete, or use `--force`.");
        return;
    }
    if (m->departure.done != NULL || m->leave.is_checking) {
        done(owner, ERR_UNAVAILABLE, ALREADY_LEAVING);
        return;
    }
    m->leave = (struct leave){ .done = done, .owner = owner, .how = how, .step = LEAVE_DEMOTING };
    m->leave.is_checking = is_manager && !is_closed && costs_majority(m, &why);
    if (m->leave.is_checking)
        manager_read(m->manager, on_quorum_checked, m);
    else if (how == LEAVE_TO_TAKE_OVER) /* it ends an outage, so it waits for no grace period */
        member_depart(m, on_departed, m);
    else
        departure_with_tasks(m, on_departed, m);
}
