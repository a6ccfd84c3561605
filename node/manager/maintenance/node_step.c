/* Takes one node through its part of an upgrade or a reboot, in these phases:
 *
 *     upgrade   waiting -> fetching -> installing ------------> done
 *     reboot    waiting -> draining -> rebooting -> resuming -> done
 *
 * Fetching and draining can be cancelled without harm. A manager begins installing or rebooting only
 * while the other managers can do without it, and any node only while the budget of members.h
 * allows the stop of its tasks. Each phase has a time limit, which begins again when
 * the leader changes. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/maintenance/impl.h"
#include "node/manager/orchestrator/members.h"

#define PHASE_MINUTES    15
#define PHASE_NS         (PHASE_MINUTES * 60 * NS_PER_S)
#define MANAGERS_WAIT_NS (120 * NS_PER_S)
/* The leader needs a moment to assign tasks to a node that is active again. */
#define RESUME_MIN_NS (2 * NS_PER_S)
#define RESUME_MAX_NS (120 * NS_PER_S)
/* How long a drain may be stuck. This is shorter than the pause between two attempts to move a
 * volume, so a failed move is noticed before the next attempt. */
#define STUCK_NS      (30 * NS_PER_S)
#define ANSWER_AGE_NS (5 * NS_PER_S)

static bool is_fresh(const struct round *r, const struct watch *w)
{
    return w->answer.verb != 0 && r->host->now - w->heard_at <= ANSWER_AGE_NS;
}

static void set_availability(struct round *r, const struct node *n, enum availability wanted)
{
    struct node_spec spec = n->spec; /* borrows */
    int rc;

    if (spec.availability == wanted)
        return;
    spec.availability = wanted;
    rc = admit_node_update(r->admit, &n->id, n->version.index, &spec);
    if (rc < 0)
        r->err = rc;
}

/* Ends the node's present phase, and enters `phase`. If the run has drained the node, the node
 * gets its earlier availability back, unless a user has set another availability meanwhile. */
static void leave(struct round *r, struct node_step *v, enum node_step_phase phase, const char *why)
{
    const struct node *n = store_node(r->store, &v->node_id);

    if ((v->phase == NODE_STEP_DRAINING || v->phase == NODE_STEP_REBOOTING) && n != NULL &&
        n->spec.availability == AVAILABILITY_DRAIN)
        set_availability(r, n, v->availability);
    node_step_enter(r, v, phase, why);
}

void node_step_give_up(struct round *r, struct node_step *v, const char *why)
{
    leave(r, v, NODE_STEP_FAILED, why);
}

void node_step_begin(struct round *r, struct node_step *v, const struct node *n)
{
    if (r->next.action == MAINTENANCE_UPGRADE) {
        node_step_enter(r, v, NODE_STEP_FETCHING, r->next.files.items[v->file].name);
        return;
    }
    v->availability = n->spec.availability;
    displaced_note(r, v);
    set_availability(r, n, AVAILABILITY_DRAIN);
    node_step_enter(r, v, NODE_STEP_DRAINING, "");
}

bool node_step_sees_ready(const struct round *r, const struct watch *w)
{
    const struct node *n = store_node(r->store, &w->node);

    if (n == NULL || !is_fresh(r, w) || n->status.state != NODE_READY || n->description.stopped ||
        n->description.is_departing)
        return false;
    if (r->next.action == MAINTENANCE_UPGRADE &&
        (strcmp(str_or_empty(n->description.engine.version), r->next.target) != 0 ||
         strcmp(str_or_empty(w->answer.version), r->next.target) != 0))
        return false;
    return !node_manages(n) || (r->host->is_reachable(r->host->ctx, &n->id) &&
                                w->answer.applied >= r->next.version.index);
}

/* --- Before the daemon stops */

/* Returns whether the node's daemon may stop now. A manager must wait until the other managers
 * are reachable, and the leader must first hand over. If that takes too long, the node's step
 * fails. */
static bool may_stop(struct round *r, struct node_step *v, struct watch *w, const struct node *n)
{
    const struct node *lost = round_unreachable_manager(r);
    bool leads = id_equal(&n->id, &r->host->self) && r->host->voters > 1;
    char why[MAINTENANCE_TEXT_MAX] = "the set of managers is changing";

    if (!node_manages(n))
        return true;
    if (lost != NULL) {
        (void)snprintf(why, sizeof(why), "manager %s is unreachable", node_name(lost));
    } else if (r->host->voters > 0 && r->host->voters < MANAGERS_TO_SPARE_ONE &&
               r->next.action == MAINTENANCE_REBOOT && !r->next.is_forced) {
        (void)snprintf(why, sizeof(why), "this reboot would cost the majority of the managers");
    } else if (leads) {
        (void)snprintf(why, sizeof(why), "no other manager has taken over as the leader");
        r->host->hand_over(r->host->ctx);
    } else if (r->host->voters > 0) {
        return true;
    }
    if (w->held_since == 0)
        w->held_since = r->host->now;
    if (r->host->now - w->held_since >= MANAGERS_WAIT_NS)
        node_step_give_up(r, v, why);
    return false;
}

static bool has_member(struct round *r, const struct id *node)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, r->store, node, t)
        if (task_is_live(t) &&
            service_has_members(&r->view, store_service(r->store, &t->service_id)))
            return true;
    return false;
}

/* Returns whether a member on the node has to keep running, and says why in the step's message. Workers upgrade in
 * parallel, and the store does not yet show those that begin in this round. */
static bool awaits_members(struct round *r, struct node_step *v, struct watch *w)
{
    const struct service *s;
    struct errmsg why;
    bool waits = !r->next.is_forced &&
                 members_allow_stops_on(&r->view, &v->node_id, NULL, &s, &why) != STOP_ALLOWED;

    for (size_t i = 0; i < r->next.steps.count && !waits && !r->next.is_forced; i++) {
        const struct node_step *other = &r->next.steps.items[i];

        waits = other->phase == NODE_STEP_INSTALLING && has_member(r, &v->node_id) &&
                has_member(r, &other->node_id);
        if (waits)
            errmsg_set(&why, 0, "node %s has members too, and is being upgraded", other->name);
    }
    if (waits || w->awaits_members)
        node_step_enter(r, v, v->phase, waits ? why.text : "");
    if (waits)
        w->stuck_since = r->host->now;
    w->awaits_members = waits;
    return waits;
}

static bool may_run(const struct task *t)
{
    return t->status.state >= TASK_ASSIGNED && !task_state_is_terminal(t->status.state);
}

/* Returns whether the task will leave its drained node without help. That is so if the task is
 * stopping or is a job, or if another node has its replacement or is starting a task of its
 * service. */
static bool is_on_its_way(const struct round *r, const struct task *t)
{
    struct store_iter it;

    if (task_target(t) != TASK_RUNNING)
        return true;
    STORE_EACH_OF_SERVICE (&it, r->store, &t->service_id, other)
        if (!id_equal(&other->node_id, &t->node_id) && task_is_live(other) && may_run(other) &&
            (other->slot == t->slot || other->status.state < TASK_RUNNING))
            return true;
    return false;
}

struct remains {
    size_t tasks;
    bool is_copying;
    const struct task *stuck; /* one of the tasks, if none of them can leave; else NULL */
};

static struct remains remains_of(struct round *r, const struct node *n)
{
    struct remains left = { 0 };
    struct store_iter it;
    bool is_moving = false;

    STORE_EACH_OF_NODE (&it, r->store, &n->id, t)
        if (may_run(t) && !task_reboots_in_place(&r->view, t)) {
            left.tasks++;
            left.stuck = t;
            is_moving = is_moving || is_on_its_way(r, t);
        }
    STORE_EACH (&it, r->store, OBJECT_VOLUME, struct volume, volume)
        if (volume->move != NULL && volume->move->copy.phase != PHASE_WAITING &&
            id_equal(&volume->node_id, &n->id))
            left.is_copying = true;
    if (is_moving || left.is_copying)
        left.stuck = NULL;
    return left;
}

static void refuse_outage(struct round *r, struct node_step *v, const struct task *t)
{
    const struct service *s = store_service(r->store, &t->service_id);
    const char *name = s == NULL ? t->service_id.text : s->spec.name;
    char why[MAINTENANCE_TEXT_MAX];

    (void)snprintf(why, sizeof(why),
                   "a task of service %s cannot leave, because no other node can run it or its "
                   "volume does not move; with --force the machine reboots anyway",
                   name);
    node_step_give_up(r, v, why);
}

static void drain(struct round *r, struct node_step *v, struct watch *w, const struct node *n)
{
    struct remains left = remains_of(r, n);
    bool is_stuck;

    if (left.tasks < w->tasks || left.is_copying)
        w->since = r->host->now;
    w->tasks = left.tasks;
    if (left.stuck == NULL || w->stuck_since == 0)
        w->stuck_since = r->host->now;
    is_stuck = r->host->now - w->stuck_since >= STUCK_NS;
    if (n->spec.availability != AVAILABILITY_DRAIN) {
        node_step_give_up(r, v, "a user has ended the drain");
    } else if (awaits_members(r, v, w)) {
        return;
    } else if (left.stuck != NULL && is_stuck && !r->next.is_forced) {
        refuse_outage(r, v, left.stuck);
    } else if ((is_stuck || (left.tasks == 0 && !left.is_copying)) && is_fresh(r, w) &&
               may_stop(r, v, w, n)) {
        if (str_set(&v->boot_id, w->answer.boot_id) < 0)
            r->err = -ENOMEM;
        node_step_enter(r, v, NODE_STEP_REBOOTING,
                        is_stuck ? "with the tasks that cannot leave" : "");
    }
}

/* --- Afterwards */

/* Returns whether services or mirrors that worked before the reboot have yet to recover. A
 * database may need minutes to start, so only the time limit of the phase, or a user who stops
 * the run, ends this wait. */
static bool awaits_displaced(struct round *r, struct node_step *v, struct watch *w)
{
    struct errmsg what;
    const uint64_t left = round_is_halted(r) ? 0 : displaced_left(r, v, &what);

    node_step_enter(r, v, NODE_STEP_RESUMING, left == 0 ? "" : what.text);
    if (left == 0)
        return false;
    if (w->least_left == 0 || left < w->least_left) {
        w->least_left = left;
        w->since = r->host->now;
    }
    w->lacked_at = r->host->now;
    return true;
}

/* Waits until the rebooted node's tasks have started. Otherwise the drain of the next node could
 * stop the last running task of a service. */
static void resume(struct round *r, struct node_step *v, struct watch *w)
{
    mono_ns waited = r->host->now - MAX(w->since, w->lacked_at);
    struct store_iter it;
    bool is_starting = false;

    if (awaits_displaced(r, v, w))
        return;
    STORE_EACH_OF_NODE (&it, r->store, &v->node_id, t)
        is_starting = is_starting || (task_is_live(t) && t->status.state < TASK_RUNNING);
    if (waited >= RESUME_MAX_NS)
        node_step_give_up(r, v,
                          "the node has rebooted, but its tasks do not start; see `shoal doctor`");
    else if (waited >= RESUME_MIN_NS && !is_starting)
        node_step_enter(r, v, NODE_STEP_DONE, "");
}

static void time_out(struct round *r, struct node_step *v, const struct watch *w)
{
    const char *what = "the node has not come back as ready; look at that machine";
    char why[MAINTENANCE_TEXT_MAX];

    if (v->phase == NODE_STEP_FETCHING)
        what = str_or(w->answer.message, "the node has not received its release file");
    if (v->phase == NODE_STEP_DRAINING)
        what = "the tasks have not left the node; see `shoal doctor`";
    if (v->phase == NODE_STEP_RESUMING)
        what = str_or(v->message, "the tasks of the node have not started");
    if (w->awaits_members)
        what = v->message;
    (void)snprintf(why, sizeof(why), "after %d minutes %.560s%s", PHASE_MINUTES, what,
                   v->phase == NODE_STEP_RESUMING ? "; see `shoal doctor`" : "");
    node_step_give_up(r, v, why);
}

void node_step_continue(struct round *r, struct node_step *v, struct watch *w)
{
    const struct node *n = store_node(r->store, &v->node_id);
    bool can_leave = v->phase == NODE_STEP_FETCHING || v->phase == NODE_STEP_DRAINING;
    enum command_outcome outcome = is_fresh(r, w) ? w->answer.outcome : COMMAND_PENDING;

    if (n == NULL)
        node_step_give_up(r, v, "the node was removed");
    else if (can_leave && round_is_halted(r))
        leave(r, v, NODE_STEP_WAITING, "");
    else if (can_leave && node_is_down(n))
        leave(r, v, NODE_STEP_SKIPPED, "the node is down");
    else if (outcome == COMMAND_FAILED || outcome == COMMAND_DECLINED)
        node_step_give_up(r, v, str_or_empty(w->answer.message));
    else if (r->host->now - w->since >= PHASE_NS)
        time_out(r, v, w);
    else if (v->phase == NODE_STEP_DRAINING)
        drain(r, v, w, n);
    else if (v->phase == NODE_STEP_RESUMING)
        resume(r, v, w);
    else if (outcome == COMMAND_DONE && v->phase == NODE_STEP_FETCHING &&
             !awaits_members(r, v, w) && may_stop(r, v, w, n))
        node_step_enter(r, v, NODE_STEP_INSTALLING, "");
    else if (outcome == COMMAND_DONE && !can_leave && node_step_sees_ready(r, w))
        leave(r, v, v->phase == NODE_STEP_REBOOTING ? NODE_STEP_RESUMING : NODE_STEP_DONE, "");
}
