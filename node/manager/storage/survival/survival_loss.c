/* Simulates ("rehearses") the loss of one node, and records what it would cost each stack.
 *
 * Terms:
 *   - The lost node is the node whose loss is being simulated.
 *   - A node is cut off if it reaches the leader only through the lost node. The managers would
 *     consider such a node down too.
 *   - A service is covered if it has a ready task on a node that stays up. That task keeps serving
 *     the clients, whether or not the lost tasks are replaced.
 *
 * The simulation follows the order of events in a real loss: the quorum, the volumes, the floating
 * addresses, and then the tasks. Without a quorum the managers can change nothing, so only the
 * tasks that already run on other nodes continue.
 *
 * If the nodes have not reported all their links, the loss is simulated twice: once assuming that
 * the unreported links work, and once assuming that they do not. A problem that appears only in the
 * second simulation is reported as "not known". */
#include <errno.h>
#include <string.h>

#include "node/manager/claims/claim.h"
#include "node/manager/findings/findings.h"
#include "node/manager/orchestrator/leases.h"
#include "node/manager/orchestrator/members.h"
#include "node/manager/orchestrator/periodic.h"
#include "node/manager/orchestrator/service.h"
#include "node/manager/orchestrator/writers.h"
#include "node/manager/policy/floating.h"
#include "node/manager/scheduler/successor.h"
#include "node/manager/storage/survival/exposure.h"
#include "node/manager/storage/survival/survival_impl.h"
#include "node/manager/storage/volumes/copies.h"
#include "node/shared/object/readiness.h"
#include "node/shared/object/volume_mirror.h"

#define TO_SAY_REPLICATES                                                                  \
    "if the replicas copy the data among themselves, set `self-replicating: true` in the " \
    "service's `x-shoal` (the label " LABEL_SELF_REPLICATING                               \
    "); otherwise give the service `survive: true`"
#define TO_LINK_MANAGERS "allow every node to connect to TCP port 2377 of every manager"

/* Records the verdict for the service's stack. If the stack already has an equal or worse verdict
 * for this lost node, the earlier verdict is kept. */
static void record(struct rehearsal *r, const struct service *s, struct verdict v)
{
    struct stack_survival *stack = survival_row_of(r->all, s);
    struct stack_loss *loss;

    if (stack == NULL || v.cost == COST_NOTHING)
        return;
    if (r->reach.view == REACH_AT_WORST) {
        if (v.cost < COST_OUTAGE)
            return;
        v = (struct verdict){ .cost = COST_SECONDS, .is_uncertain = true };
        reach_describe_doubt(r->p.store, r->lost, &v.reason);
    }
    loss = stack->losses.count == 0 ? NULL : &stack->losses.items[stack->losses.count - 1];
    if (loss == NULL || !id_equal(&loss->node_id, &r->lost->id))
        loss = LIST_ADD(&stack->losses);
    if (loss != NULL && cost_rank(loss->cost, loss->is_uncertain) >= verdict_rank(&v))
        return;
    if (loss == NULL || str_set(&loss->node, node_name(r->lost)) < 0 ||
        str_set(&loss->reason, v.reason.text) < 0 || str_set(&loss->remedy, v.remedy.text) < 0) {
        r->p.err = -ENOMEM;
        return;
    }
    loss->node_id = r->lost->id;
    loss->cost = v.cost;
    loss->is_uncertain = v.is_uncertain;
}

/* --- Nodes */

static bool has_quorum(const struct rehearsal *r)
{
    return r->reach.quorum == QUORUM_HOLDS;
}

/* Returns the verdict for an outage that is due to the managers losing their quorum. The last three
 * arguments form a clause, such as "volume db could not fail over". */
static struct verdict without_quorum(const struct rehearsal *r, const char *subject,
                                     const char *name, const char *effect)
{
    if (r->reach.quorum == QUORUM_UNLINKED)
        return verdict_costing(COST_OUTAGE, TO_LINK_MANAGERS,
                               "the other managers reach each other only through %s, so %s %s %s",
                               node_name(r->lost), subject, name, effect);
    return verdict_costing(COST_OUTAGE, TO_HAVE_QUORUM,
                           "the managers would have no quorum, so %s %s %s", subject, name, effect);
}

static bool is_cut_off(const struct reach *reach, const struct node *lost, const struct node *n)
{
    return reach->quorum == QUORUM_HOLDS && n != lost && !node_is_down(n) && !reach_has(reach, n);
}

/* Whether the node is the lost node, or reaches the leader only through the lost node. */
static bool is_gone(const struct rehearsal *r, const struct id *node)
{
    const struct node *n = store_node(r->p.store, node);

    return n != NULL && (n == r->lost || is_cut_off(&r->reach, r->lost, n));
}

/* Adjusts the verdict `v` for a `node` that is still up, but cut off from the managers. Such a node
 * keeps its data, so the cost is at worst an outage. If `node` is the lost node itself, returns `v`
 * unchanged. */
static struct verdict on_node(const struct rehearsal *r, const struct id *node, struct verdict v)
{
    if (id_equal(node, &r->lost->id) || v.cost < COST_OUTAGE)
        return v;
    return verdict_costing(COST_OUTAGE, TO_LINK_MANAGERS,
                           "node %s reaches the managers only through node %s. Losing that "
                           "connection would cause an outage, because %.400s",
                           node_name(store_node(r->p.store, node)), node_name(r->lost),
                           v.reason.text);
}

/* --- Volumes */

static const char *mirror_name(const struct rehearsal *r, const struct volume *v)
{
    const struct node *n = store_node(r->p.store, &v->mirror->set.mirror.node_id);

    return n == NULL ? "its mirror" : node_name(n);
}

static struct verdict waits_for_new_mirror(const struct volume *v)
{
    struct errmsg allow;

    errmsg_set(&allow, 0,
               "to allow writes without a mirror, run `shoal volume mirror --min-copies 1 %s`",
               v->name);
    return verdict_costing(COST_OUTAGE, allow.text,
                           "writes to volume %s would wait for a new mirror", v->name);
}

/* Returns the volume's write delay in seconds, or 0 if the volume uses the default. The write delay
 * is the time that unsynced writes may take to reach both copies. Users can raise it with a
 * label. */
static uint32_t long_delay_s(const struct volume *v)
{
    return volume_is_mirrored(v) ? v->mirror->write_delay_s : 0;
}

/* Judges the loss of the node that holds volume `v`. `v` is the volume's real state, and `planned`
 * is its simulated state. The simulation may have moved the volume already, because all volumes of
 * a task fail over together. */
static struct verdict lose_holder(struct rehearsal *r, const struct volume *v)
{
    const struct volume *planned = plan_get_volume(&r->p, &v->id);
    struct errmsg see_status, why;

    errmsg_set(&see_status, 0, "`shoal volume status %s` has the details", v->name);
    if (!volume_is_mirrored(v))
        return verdict_costing(COST_DATA, v->mirror == NULL ? TO_MIRROR : see_status.text,
                               "volume %s has no mirror%s", v->name,
                               v->standby != NULL ? ", so only its last standby copy would be left"
                               : v->backup.good_at != 0 ? ", so only its last backup would be left"
                                                        : ", and no backup");
    if (id_is_none(&v->mirror->set.mirror.node_id))
        return verdict_costing(COST_DATA, see_status.text, "volume %s has no mirror yet", v->name);
    if (!v->mirror->set.is_in_sync)
        return verdict_costing(COST_DATA, see_status.text, "the mirror of volume %s is not in sync",
                               v->name);
    if (!has_quorum(r))
        return without_quorum(r, "volume", v->name, "could not fail over");
    if (id_equal(&planned->node_id, &v->node_id) &&
        mirror_rehearse_failover(&r->p, planned, &why) < 0)
        return verdict_costing(COST_OUTAGE, see_status.text,
                               "volume %s could not fail over: %.400s", v->name, why.text);
    /* Report an outage if the mirror's node cannot run all the tasks that it would have to take
     * over. Some of them might start, but which ones depends on the order of scheduling. The
     * simulation cannot predict that order, so it assumes the worst. */
    if (v->mirror->is_hindered)
        return verdict_costing(COST_OUTAGE, see_status.text,
                               "some tasks that use volume %s could not restart: %.400s", v->name,
                               str_or_empty(v->mirror->obstacle));
    if (!mirror_rehearse_going_alone(plan_get_volume(&r->p, &v->id)))
        return waits_for_new_mirror(v);
    if (long_delay_s(v) != 0)
        return verdict_costing(
            COST_SECONDS, "",
            "volume %s fails over to %s, and may lose the unsynced writes of the last %u s",
            v->name, mirror_name(r, v), (unsigned)MAX(long_delay_s(v), v->mirror->of_holder.lag_s));
    return verdict_costing(COST_SECONDS, "", "volume %s fails over to %s", v->name,
                           mirror_name(r, v));
}

/* Judges the loss of the volume's mirror. A synced write normally waits for both copies. After the
 * loss, such writes block until the managers allow the holder to continue alone. */
static struct verdict lose_mirror(const struct rehearsal *r, const struct volume *v)
{
    if (!mirror_set_waits_for_mirror(&v->mirror->set))
        return (struct verdict){ .cost = COST_NOTHING };
    if (!mirror_rehearse_going_alone(v))
        return waits_for_new_mirror(v);
    if (!has_quorum(r))
        return without_quorum(r, "writes to volume", v->name,
                              "would be blocked until the mirror returned");
    return verdict_costing(
        COST_SECONDS, "", "writes to volume %s pause until the holder continues without the mirror",
        v->name);
}

static bool is_judged_by_majority(struct rehearsal *r, const struct service *s)
{
    return service_has_members(&r->p, s) && service_replicates_itself(&s->spec);
}

static void record_for_users(struct rehearsal *r, const struct volume *v, struct verdict verdict)
{
    for (size_t i = 0; i < v->services.count; i++) {
        const struct service *s = survival_user_of(&r->p, v, i);
        struct verdict own = verdict;

        if (is_judged_by_majority(r, s) && !volume_is_mirrored(v))
            continue;
        if (v->mirror == NULL && service_has_members(&r->p, s))
            errmsg_set(&own.remedy, 0, TO_SAY_REPLICATES);
        record(r, s, own);
    }
}

/* Judges the volumes whose holder is lost or cut off. One call handles only the volumes with the
 * write delay `delay_s` (see long_delay_s()). Returns the next shorter delay, to be passed to
 * the next call, or -1 if no volumes remain. */
static int64_t lose_holders(struct rehearsal *r, int64_t delay_s)
{
    struct store_iter it;
    int64_t next = -1;

    STORE_EACH (&it, r->p.store, OBJECT_VOLUME, struct volume, v) {
        const int64_t own = long_delay_s(v);

        if (own > delay_s || !is_gone(r, &v->node_id) || volume_is_of_slot(v)) /* see exposure.c */
            continue;
        if (own == delay_s)
            record_for_users(r, v, on_node(r, &v->node_id, lose_holder(r, v)));
        else
            next = MAX(next, own);
    }
    return next;
}

static void lose_volumes(struct rehearsal *r)
{
    struct store_iter it;

    /* Judge the volumes with the longest write delay first. They may lose the most writes, so the
     * report should name them. Among verdicts of equal cost, record() keeps the first. */
    for (int64_t delay_s = INT64_MAX; delay_s >= 0;)
        delay_s = lose_holders(r, delay_s);
    /* Judge lost mirrors after lost holders. If both cost the same, the report then names the
     * failover, which tells the user more. */
    STORE_EACH (&it, r->p.store, OBJECT_VOLUME, struct volume, v)
        if (volume_is_mirrored(v) && id_equal(&v->mirror->set.mirror.node_id, &r->lost->id))
            record_for_users(r, v, lose_mirror(r, v));
}

/* --- Addresses */

static struct verdict lose_address(const struct rehearsal *r, const struct floating_address *a)
{
    struct errmsg why;

    if (!has_quorum(r))
        return without_quorum(r, "the address", a->address, "could not move");
    if (floating_rehearse_move(&r->p, a, &why) == NULL)
        return verdict_costing(COST_OUTAGE, "add a second node on the address's subnet",
                               "the address %s could not move: %.400s", a->address, why.text);
    return verdict_costing(COST_SECONDS, "", "the address %s moves to another node", a->address);
}

static void lose_addresses(struct rehearsal *r)
{
    const struct cluster *c = store_the_cluster(r->p.store);
    struct store_iter it;

    for (size_t i = 0; c != NULL && i < c->floating.count; i++) {
        const struct floating_address *a = &c->floating.items[i];
        struct verdict verdict;

        if (!is_gone(r, &a->node_id))
            continue;
        verdict = on_node(r, &a->node_id, lose_address(r, a));
        STORE_EACH (&it, r->p.store, OBJECT_SERVICE, struct service, s)
            if (exposure_is_public(&s->spec))
                record(r, s, way_in_by_address(r, s, a, verdict));
    }
}

/* --- Tasks */

static bool is_covered(const struct rehearsal *r, const struct service *s)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, r->p.store, &s->id, t) {
        const struct node *n = plan_get_node(&r->p, &t->node_id);

        if (task_is_live(t) && task_is_ready(t) && n != NULL && !node_is_down(n))
            return true;
    }
    return false;
}

/* Returns the task's service if the task is meant to run, or NULL. */
static const struct service *service_of_live(const struct rehearsal *r, const struct task *t)
{
    return task_is_live(t) && !task_state_is_terminal(t->status.state)
               ? store_service(r->p.store, &t->service_id)
               : NULL;
}

static bool has_reservations(const struct service *s)
{
    return s->spec.task.resources != NULL && s->spec.task.resources->reservations != NULL;
}

/* Simulates replacing the task `old` with a pending task in the same slot. A service with a ready
 * task elsewhere stays available, so it is normally skipped. A service with resource reservations
 * is simulated anyway, because its new task could crowd out other services. */
static void replace(struct rehearsal *r, const struct service *s, const struct task *old)
{
    const struct service next = service_for_repair(s, old);
    struct task *t;

    if (service_is_global(&s->spec) || service_is_job(&s->spec) ||
        (!has_reservations(s) && (survival_row_of(r->all, s) == NULL || is_covered(r, s))))
        return;
    task_shut(&r->p, &old->id, TASK_SHUTDOWN);
    t = service_new_task(&r->p, &next, &(struct slot){ .number = old->slot }, TASK_RUNNING, 0, 0);
    if (t != NULL)
        t->status.state = TASK_PENDING;
}

/* Gives a scheduled job a task for its next run. */
static void add_next_run(struct rehearsal *r, const struct service *s)
{
    struct task *t = service_new_task(&r->p, s, &(struct slot){ .number = 1 }, TASK_COMPLETE, 0, 0);

    if (t != NULL)
        t->status.state = TASK_PENDING;
}

/* Whether the simulation has to find a node for the task. This is true of the replacement tasks
 * that the simulation has created. It is also true of tasks that were already pending, because they
 * compete for the same nodes. */
static bool is_replacement(const struct plan *p, const struct task *t)
{
    const struct task *stored = store_task(p->store, &t->id);

    return stored == NULL || (task_is_live(stored) && id_is_none(&stored->node_id));
}

static void schedule_replacements(struct rehearsal *r)
{
    struct plan *p = &r->p;
    struct store_iter it;

    if (omap_first(&p->changed[OBJECT_TASK]) == NULL)
        return;
    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s) {
        const struct tasks_view tasks = plan_tasks_of_service(p, &s->id);

        for (size_t i = 0; i < tasks.count && p->err == 0; i++) {
            const struct id id = tasks.items[i]->id;

            if (is_replacement(p, plan_get_task(p, &id)) &&
                (r->schedule != NULL || (r->schedule = schedule_new(p)) != NULL))
                schedule_task(r->schedule, p, &id);
        }
    }
}

/* Returns a replacement task of the service, preferably one that has been given a node, or NULL. */
static const struct task *best_replacement(struct plan *p, const struct service *s)
{
    const struct tasks_view tasks = plan_tasks_of_service(p, &s->id);
    const struct task *best = NULL;

    for (size_t i = 0; i < tasks.count; i++)
        if (is_replacement(p, tasks.items[i]) && (best == NULL || id_is_none(&best->node_id)))
            best = tasks.items[i];
    return best;
}

/* Whether a task that fails to start is retried without limit, possibly on other nodes. */
static bool is_tried_again(const struct service *s)
{
    const struct restart_policy *policy = s->spec.task.restart;

    return !service_is_job(&s->spec) && (policy == NULL || policy->condition != RESTART_NONE) &&
           restart_attempts_max(s) == 0;
}

/* Judges whether *node has the container images, paths and devices for task `t`. On entry, *node is
 * the scheduler's choice.
 *
 * After a real loss, the scheduler might choose differently. So the other eligible nodes are judged
 * too, unless the task has named volumes or needs only images. If the task would fail on *node and
 * be retried, *node is set to a better node, if there is one. */
static struct verdict try_nodes(struct rehearsal *r, const struct service *s, const struct task *t,
                                const struct node *from, const struct node **node)
{
    /* `lasting` is the lowest cost that a retry on another node cannot remedy. A retry can end an
     * outage, but cannot bring back lost data. Without retries, an outage lasts too. */
    const enum loss_cost lasting = is_tried_again(s) ? COST_DATA : COST_OUTAGE;
    struct verdict best = needs_on_node(r, s, from, *node), risk = { .cost = COST_NOTHING };
    struct task next = *t; /* a shallow copy, not to be freed */
    struct filter_results others;

    if (best.cost >= lasting || volumes_of_task(&r->p, t).count > 0 || !needs_differ_by_node(r, s))
        return best;
    if (best.may_repeat)
        risk = best;
    next.node_id = (struct id){ "" };
    others = schedule_filter_results(r->schedule, &r->p, &next);
    for (size_t i = 0; i < others.count; i++) {
        struct verdict v;

        if (others.items[i].filter != FILTER_COUNT)
            continue;
        v = needs_on_node(r, s, from, others.items[i].node);
        if (v.cost >= lasting || (v.may_repeat && risk.cost == COST_NOTHING))
            risk = v;
        if (best.cost >= COST_OUTAGE && verdict_rank(&v) < verdict_rank(&best)) {
            best = v;
            *node = others.items[i].node;
        }
    }
    if (risk.cost == COST_NOTHING || best.cost >= COST_OUTAGE)
        return risk.cost > best.cost ? risk : best;
    return verdict_not_known("the scheduler might choose an unsuitable node: %.400s. Exclude that "
                             "node with a placement constraint",
                             risk.reason.text);
}

/* Judges whether the service could start on another node. `from` is the node of the service's
 * current task, or NULL when judging the next run of a job. */
static struct verdict start_elsewhere(struct rehearsal *r, const struct service *s,
                                      const struct node *from)
{
    const struct task *t = best_replacement(&r->p, s);
    const struct node *to = t == NULL ? NULL : plan_get_node(&r->p, &t->node_id);
    struct verdict v;

    if (to == NULL)
        return verdict_costing(COST_OUTAGE,
                               "add a node that can run the service, or relax its constraints and "
                               "reservations",
                               "service %s could run nowhere else: %.400s", s->spec.name,
                               t == NULL ? "" : str_or_empty(t->status.err));
    v = try_nodes(r, s, t, from, &to);
    if (v.cost != COST_NOTHING || from == NULL)
        return v;
    return verdict_costing(COST_SECONDS, "", "service %s restarts on %s", s->spec.name,
                           node_name(to));
}

static struct verdict lose_service(struct rehearsal *r, const struct service *s,
                                   const struct node *from)
{
    struct store_iter it;
    struct verdict v;

    if (service_is_job(&s->spec) || is_covered(r, s))
        return (struct verdict){ .cost = COST_NOTHING };
    if (service_is_global(&s->spec))
        return verdict_costing(COST_OUTAGE,
                               "make a second node match the service's placement constraints",
                               "the global service %s runs on no other node", s->spec.name);
    if (!has_quorum(r))
        return without_quorum(r, "service", s->spec.name, "would not be restarted");
    v = start_elsewhere(r, s, from);
    STORE_EACH_OF_SERVICE (&it, r->p.store, &s->id, t)
        if (v.cost < COST_OUTAGE && id_equal(&t->node_id, &from->id) && !t->lease.guards_share &&
            writers_own_share(&r->p, t) == OWN_SHARE_CERTAIN && lease_may_write(&r->p, t))
            return verdict_costing(COST_OUTAGE, "use three managers",
                                   "service %s is the only writer of a share, and would wait until "
                                   "node %s returns or is removed",
                                   s->spec.name, node_name(from));
    return v;
}

static bool is_schedule(const struct rehearsal *r, const struct service *s)
{
    return periodic_is_wanted(&s->spec) && survival_row_of(r->all, s) != NULL;
}

/* Whether job `s` may have data on the lost node. For a job with past runs, this is true if one ran
 * there. For a new job, it is true if the placement rules allow that node. */
static bool may_have_run_on_lost(const struct rehearsal *r, const struct service *s)
{
    bool has_run = false;
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, r->p.store, &s->id, t) {
        if (id_equal(&t->node_id, &r->lost->id))
            return true;
        has_run = has_run || !id_is_none(&t->node_id);
    }
    return !has_run && exposure_allows_node(&s->spec, r->lost);
}

static struct verdict lose_global_job(const struct rehearsal *r, const struct service *s)
{
    struct store_iter it;

    STORE_EACH (&it, r->p.store, OBJECT_NODE, struct node, n)
        if (!is_gone(r, &n->id) && !node_is_down(n) &&
            n->spec.availability == AVAILABILITY_ACTIVE && exposure_allows_node(&s->spec, n))
            return (struct verdict){ .cost = COST_NOTHING };
    return verdict_costing(COST_OUTAGE,
                           "make a second node match the service's placement constraints",
                           "the global job %s could run on no other node", s->spec.name);
}

static struct verdict lose_schedule(struct rehearsal *r, const struct service *s)
{
    struct errmsg reason, remedy;

    if (may_have_run_on_lost(r, s) && exposure_of_runs(&r->p, s, r->lost, &reason, &remedy))
        return verdict_costing(COST_DATA, remedy.text, "%s", reason.text);
    if (!has_quorum(r))
        return without_quorum(r, "the schedule of", s->spec.name, "would start no run");
    return s->spec.mode.replicated_job == NULL ? lose_global_job(r, s)
                                               : start_elsewhere(r, s, NULL);
}

/* Whether the simulation must run the scheduler. That is so if there is a scheduled job, or if the
 * loss leaves a service without a ready task. In other cases the scheduler is skipped, because
 * walking all tasks is costly. */
static bool needs_scheduler(const struct rehearsal *r, struct objects_view gone)
{
    const struct service *s;
    struct store_iter it;

    for (size_t i = 0; i < gone.count; i++)
        STORE_EACH_OF_NODE (&it, r->p.store, &gone.items[i]->id, t)
            if ((s = service_of_live(r, t)) != NULL && survival_row_of(r->all, s) != NULL &&
                !is_covered(r, s))
                return true;
    STORE_EACH (&it, r->p.store, OBJECT_SERVICE, struct service, job)
        if (is_schedule(r, job))
            return true;
    return false;
}

static void place_tasks(struct rehearsal *r, struct objects_view gone)
{
    const struct service *s;
    struct store_iter it;

    for (size_t i = 0; i < gone.count; i++)
        STORE_EACH_OF_NODE (&it, r->p.store, &gone.items[i]->id, t)
            if ((s = service_of_live(r, t)) != NULL)
                replace(r, s, t);
    schedule_replacements(r);
    /* Place scheduled jobs last, because their next runs would start after the replacement
     * tasks. */
    STORE_EACH (&it, r->p.store, OBJECT_SERVICE, struct service, job)
        if (is_schedule(r, job) && job->spec.mode.replicated_job != NULL)
            add_next_run(r, job);
    schedule_replacements(r);
}

/* Counts the members that serve on other nodes. A successor of the lost member would begin without data. */
static struct verdict lose_member(struct rehearsal *r, const struct service *s,
                                  const struct task *t)
{
    const struct members all = members_of(&r->p, s);
    size_t left = 0;

    for (size_t i = 0; i < all.count; i++)
        left += all.items[i].state > MEMBER_MISSING;
    if (!members_have_majority(&all))
        return verdict_costing(left == 0 ? COST_DATA : COST_OUTAGE,
                               "run at least three members, each on a machine of its own",
                               "only %zu of the %zu members of service %s would serve", left,
                               all.count, s->spec.name);
    if (primary_check_is_used(&t->spec) && !t->status.primary)
        return (struct verdict){ .cost = COST_NOTHING };
    return verdict_costing(COST_SECONDS, "", "service %s continues with %zu of its %zu members",
                           s->spec.name, left, all.count);
}

static void lose_tasks_of(struct rehearsal *r, const struct node *n)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, r->p.store, &n->id, t) {
        const struct service *s = service_of_live(r, t);
        struct errmsg reason, remedy;

        if (s == NULL || survival_row_of(r->all, s) == NULL)
            continue;
        record(r, s,
               on_node(r, &n->id,
                       is_judged_by_majority(r, s) ? lose_member(r, s, t)
                       : exposure_of_task(&r->p, s, t, &reason, &remedy)
                           ? verdict_costing(COST_DATA, remedy.text, "%s", reason.text)
                           : lose_service(r, s, n)));
    }
}

/* Returns a surviving node that runs a task of the service and depends on a relay, or NULL. A relay
 * is another node that forwards container traffic. */
static const struct node *find_relayed(const struct rehearsal *r, const struct service *s)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, r->p.store, &s->id, t) {
        const struct node *n = store_node(r->p.store, &t->node_id);

        if (task_is_live(t) && t->attachments.count > 0 && n != NULL && n != r->lost &&
            n->description.observed.needs_relay)
            return n;
    }
    return NULL;
}

/* Records the indirect effects of the node's loss on service `s`. The loss may affect:
 * - the next run, if the service is a scheduled job;
 * - network shares that the lost node exports;
 * - ports that are bound to an address of the lost node;
 * - container traffic that the lost node relays between other nodes. This matters only without a
 *   quorum, because otherwise the leader can take over as the relay. */
static void lose_surroundings(struct rehearsal *r, const struct service *s)
{
    const struct node *relayed = has_quorum(r) ? NULL : find_relayed(r, s);

    if (is_schedule(r, s))
        record(r, s, lose_schedule(r, s));
    record(r, s, needs_from_lost_server(r, s));
    record(r, s, way_in_on_lost_node(r, s));
    if (relayed != NULL)
        record(
            r, s,
            verdict_not_known("node %s needs another node to relay its container traffic. If the "
                              "lost node were that relay, the managers could not choose a new one, "
                              "because they would have no quorum. To avoid this, " TO_HAVE_QUORUM,
                              node_name(relayed)));
}

/* --- The loss */

/* Sets the lost node to "down" in the simulation. Does the same for nodes that reach the leader
 * only through the lost node. Returns all these nodes, in their real state. */
static struct objects_view take_down(struct rehearsal *r)
{
    struct objects_view nodes = plan_all(&r->p, OBJECT_NODE);
    size_t count = 0;

    for (size_t i = 0; i < nodes.count; i++) {
        struct node *n =
            is_gone(r, &nodes.items[i]->id) ? plan_edit_node(&r->p, &nodes.items[i]->id) : NULL;

        if (n == NULL)
            continue;
        n->status.state = NODE_DOWN;
        n->status.since = r->p.now.wall;
        nodes.items[count++] = nodes.items[i];
    }
    nodes.count = count;
    return nodes;
}

static int rehearse(struct rehearsal *r, const struct store *s, wall_ns now)
{
    struct objects_view gone;
    struct store_iter it;
    struct prng rng;
    int rc;

    prng_init(&rng, 1); /* A fixed seed will do: it only generates IDs for simulated tasks. */
    plan_init(&r->p, s, (struct control_time){ .wall = now }, &rng);
    gone = take_down(r);
    if (r->p.err == 0) {
        lose_volumes(r);
        lose_addresses(r);
    }
    if (r->p.err == 0 && has_quorum(r) && needs_scheduler(r, gone))
        place_tasks(r, gone);
    for (size_t i = 0; i < gone.count && r->p.err == 0; i++)
        lose_tasks_of(r, object_node(gone.items[i]));
    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service)
        if (r->p.err == 0 && survival_row_of(r->all, service) != NULL)
            lose_surroundings(r, service);
    rc = r->p.err;
    plan_deinit(&r->p);
    return rc;
}

static bool views_differ(const struct store *s, const struct node *lost, const struct reach *best,
                         const struct reach *worst)
{
    struct store_iter it;

    if (best->quorum != worst->quorum)
        return best->quorum == QUORUM_HOLDS;
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (is_cut_off(best, lost, n) != is_cut_off(worst, lost, n))
            return true;
    return false;
}

int survival_lose(const struct store *s, wall_ns now, const struct node *lost, struct survival *all)
{
    struct rehearsal best = { .all = all,
                              .lost = lost,
                              .reach = reach_without(s, lost, REACH_AT_BEST) },
                     worst = { .all = all,
                               .lost = lost,
                               .reach = reach_without(s, lost, REACH_AT_WORST) };
    const int rc = rehearse(&best, s, now);

    return rc == 0 && views_differ(s, lost, &best.reach, &worst.reach) ? rehearse(&worst, s, now)
                                                                       : rc;
}
