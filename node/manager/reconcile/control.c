/* Runs one reconcile pass: reports and liveness go into the plan, then the services in the work queue are
 * reconciled, then the plan becomes one transaction. Raft's heartbeats wait for a pass, so it is limited;
 * the next one continues. */
#include "node/manager/control.h"

#include <errno.h>
#include <stdlib.h>

#include <sodium.h>

#include "base/collections/list.h"
#include "base/collections/omap_records.h"
#include "base/invariant.h"
#include "node/manager/allocator/allocate.h"
#include "node/manager/claims/claims.h"
#include "node/manager/images/image_keepers.h"
#include "node/manager/keys/gossip_key.h"
#include "node/manager/keys/root_key.h"
#include "node/manager/liveness/conditions.h"
#include "node/manager/liveness/liveness.h"
#include "node/manager/orchestrator/leases.h"
#include "node/manager/orchestrator/service.h"
#include "node/manager/plan/plan.h"
#include "node/manager/policy/floating.h"
#include "node/manager/policy/policies.h"
#include "node/manager/policy/removed.h"
#include "node/manager/reconcile/control_impl.h"
#include "node/manager/reconcile/partial.h"
#include "node/manager/reconcile/times.h"
#include "node/manager/reconcile/work_queue.h"
#include "node/manager/scheduler/share.h"
#include "node/manager/scheduler/successor.h"
#include "node/manager/stacks/stacks.h"
#include "node/manager/storage/hooks.h"
#include "node/manager/versions/cluster_version.h"
#include "node/manager/versions/migrate.h"
#include "node/shared/object/work.h"
#include "node/shared/store/survey.h"

/* A reconcile pass may take one planning step for every TASKS_PER_STEP tasks of a service, within
 * the bounds in steps_for(). Each pass first scans all tasks of the service. With a fixed number of
 * steps, a large service would need many passes, and spend most of its time on those scans. With
 * this ratio, the steps take about as long as the scan. */
#define TASKS_PER_STEP 32

int control_new(const struct control_config *cfg, struct control **out)
{
    struct control *c = calloc(1, sizeof(*c));
    int rc = c == NULL ? -ENOMEM : 0;

    if (c == NULL)
        return rc;
    c->cfg = *cfg;
    if (cfg->partial_from_replicas == 0)
        c->cfg.partial_from_replicas = PARTIAL_FROM_REPLICAS;
    gossip_keys_init(&c->gossip_keys, cfg->key_seed);
    sodium_memzero(c->cfg.key_seed, sizeof(c->cfg.key_seed));
    prng_init(&c->rng, cfg->seed);
    work_queue_init(&c->services);
    omap_init(&c->awaiting);
    omap_init(&c->reporters);
    list_init(&c->untold);
    list_init(&c->reports);
    list_init(&c->planned_reports);
    rc = allocator_new(prng_u64(&c->rng), &c->allocator);
    if (rc == 0)
        rc = liveness_new(cfg, &c->liveness);
    if (rc < 0) {
        control_free(c);
        return rc;
    }
    *out = c;
    return 0;
}

static void drop_planned(struct control *c)
{
    struct list *link;

    while ((link = list_pop_front(&c->planned_reports)) != NULL) {
        struct queued_report *q = CONTAINER_OF(link, struct queued_report, link);

        fields_deinit(&report_type, &q->report);
        free(q);
        c->report_count--;
    }
}

static void drop_reports(struct control *c)
{
    list_splice_back(&c->planned_reports, &c->reports);
    drop_planned(c);
}

static void drop_reporters(struct control *c)
{
    omap_free_records(&c->reporters);
    list_init(&c->untold);
}

void control_free(struct control *c)
{
    if (c == NULL)
        return;
    drop_reports(c);
    drop_reporters(c);
    omap_deinit(&c->reporters);
    work_queue_clear(&c->services);
    slot_caches_clear(&c->slots);
    omap_deinit(&c->awaiting);
    policies_clear(&c->policies);
    allocator_free(c->allocator);
    liveness_free(c->liveness);
    conditions_clear(&c->conditions);
    gossip_keys_deinit(&c->gossip_keys);
    free(c);
}

void control_start(struct control *c, UNUSED const struct store *s, struct control_time now)
{
    c->started = true;
    c->planning = false;
    c->routed = 0;
    c->started_at = now.mono;
    policies_clear(&c->policies);
    stacks_start(&c->stacks, now.mono);
    c->stacks_went_last = true; /* the last leader may not have acted on their last step */
    gossip_keys_start(&c->gossip_keys);
    drop_reports(c);
    drop_reporters(c);
    liveness_start(c->liveness, now.mono);
    conditions_clear(&c->conditions);
    allocator_start(c->allocator);
    liveness_add(c->liveness, &c->cfg.node_id, CONTROL_ALIVE, now.mono);
    control_reset(c);
}

void control_doubt_unlinked(struct control *c, const struct store *s)
{
    liveness_doubt_until(c->liveness, store_applied(s));
    c->nodes_due = 0;
    /* Postpone the nodes' reports to the second reconcile pass, for the sake of two-node clusters.
     * There, a worker that seems down may have continued alone as a new cluster. The first pass
     * must record that suspicion before any report is acted on; see two_machines.h. */
    c->reports_went_last = true;
}

void control_stop(struct control *c)
{
    c->started = false;
    policies_clear(&c->policies);
    work_queue_clear(&c->services);
    slot_caches_clear(&c->slots);
    drop_reports(c);
}

static void look_at_everything(struct control *c)
{
    c->all_dirty = c->nodes_dirty = c->networks_dirty = c->images_dirty = true;
    c->is_queue_complete = false;
    c->stacks.due = 0;
    c->latest = INT64_MAX;
    allocator_reset(c->allocator);
}

void control_reset(struct control *c)
{
    look_at_everything(c);
    slot_caches_clear(&c->slots);
}

/* --- Services */

static void complete_queue(struct control *c, const struct store *s)
{
    struct store_iter it;

    c->is_queue_complete = true;
    STORE_EACH_STORED (&it, s, OBJECT_SERVICE, struct service, service)
        control_mark_service(c, &service->id);
    for (const struct id *id = store_next_service_of_tasks(s, &(struct id){ "" }); id != NULL;
         id = store_next_service_of_tasks(s, id))
        control_mark_service(c, id);
}

/* A full pass over a service looks at all its tasks. Where that takes longer than the steps, passes with fewer steps would
 * be no shorter, only more. The most that is allowed still fits one log entry. */
static size_t steps_for(size_t tasks)
{
    return MIN(MAX(tasks / TASKS_PER_STEP, PLAN_STEPS_MAX), CHANGES_MAX / 3);
}

static bool has_unplaced_task(struct plan *p, const struct id *service)
{
    const struct tasks_view tasks = plan_tasks_in_focus(p, service);

    for (size_t i = 0; i < tasks.count; i++)
        if (tasks.items[i]->status.state <= TASK_PENDING)
            return true;
    return false;
}

/* Returns whether a task of the service waits for a node or an address. */
static bool run_reconcilers(struct control *c, struct plan *p, struct schedule **schedule,
                            const struct id *service)
{
    struct partial_pass partial = { .leaves_steps = false };
    const enum pass_kind kind =
        partial_prepare(&c->slots, p, service, c->cfg.partial_from_replicas, &partial);
    bool is_blocked;

    if (kind == PASS_POSTPONED) {
        p->effort = PLAN_EFFORT_MAX;
        p->is_unfinished = true;
        return false;
    }
    removed_restore(p, plan_get_service(p, service));
    if (kind == PASS_PARTIAL) {
        p->steps = PARTIAL_STEPS_MAX;
        plan_set_focus(p, &partial.focus);
    } else {
        p->steps = steps_for(plan_tasks_of_service(p, service).count);
        volumes_follow_tasks(p, service);
    }
    service_reconcile(p, c->allocator, schedule, service);
    policies_reconcile(&c->policies, p, service);
    is_blocked =
        has_unplaced_task(p, service) || update_obstacle(plan_get_service(p, service)) != NULL;
    plan_set_focus(p, NULL);
    p->is_unfinished = p->is_unfinished || partial.leaves_steps;
    return is_blocked;
}

static void reconcile_one(struct control *c, struct plan *p, struct schedule **schedule,
                          const struct id *service)
{
    const struct service *s = plan_get_service(p, service);
    struct work_queue_wait wait = { .is_blocked = false };
    mono_ns others = p->deadline;

    p->deadline = MONO_NEVER;
    p->effort++;
    p->is_unfinished = false;
    if (s == NULL || work_begin(WORK_CONTROL, service, s->spec_version))
        wait.is_blocked = run_reconcilers(c, p, schedule, service);
    work_end();
    wait.deadline = p->is_unfinished ? p->now.mono : p->deadline;
    p->deadline = others;
    if (plan_get_service(p, service) == NULL && plan_tasks_of_service(p, service).count == 0)
        work_queue_forget(&c->services, service);
    else
        work_queue_wait(&c->services, service, wait);
}

static bool yields(void *queue, const struct id *service)
{
    return work_queue_yield(queue, service);
}

static void reconcile_services(struct control *c, struct plan *p)
{
    const struct share_host host = { .ctx = &c->services,
                                     .yields = yields,
                                     .on_placed = lease_reconcile };
    struct schedule *schedule = NULL;
    struct id service, last = {};

    if (!c->is_queue_complete)
        complete_queue(c, p->store);
    slot_caches_follow_nodes(&c->slots, p);
    if (c->all_dirty)
        work_queue_add_all(&c->services);
    if (p->changed[OBJECT_NODE].count > 0) /* it may take tasks again */
        work_queue_add_blocked(&c->services);
    work_queue_add_expired(&c->services, p->now.mono);
    if (c->reports_went_last) /* applying the reports brings the next pass */
        return;
    while (p->err == 0 && work_queue_take(&c->services, &service)) {
        if (id_is_none(&last) && share_comes_last(p, plan_get_service(p, &service)))
            last = service;
        else
            reconcile_one(c, p, &schedule, &service);
        if (!plan_has_time(p))
            break;
    }
    share_out(schedule, p, &host);
    if (!id_is_none(&last))
        reconcile_one(c, p, &schedule, &last);
    share_out(schedule, p, &host); /* that service may have stopped its only task */
    policies_pass(&c->policies, p, c->allocator, &schedule);
}

/* No task has been attached in this plan yet. */
static bool has_tasks_on(struct plan *p, const struct id *network)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_TASK, struct task, stored) {
        const struct task *t =
            task_is_attached(stored, network) ? plan_get_task(p, &stored->id) : NULL;

        if (t != NULL && task_is_attached(t, network))
            return true;
    }
    return false;
}

/* Of those that users have removed. */
static void remove_unused_networks(struct plan *p)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_NETWORK, struct network, n)
        if (n->pending_delete && !removed_network_is_needed(p->store, &n->id) &&
            !has_tasks_on(p, &n->id))
            plan_remove(p, OBJECT_NETWORK, &n->id);
}

/* Checks that a pass which has skipped the nodes would not have changed any node. Unlike other
 * checks, this one has a side effect: it refreshes the leader's records of liveness and conditions,
 * as reconciling the nodes would have. */
static void check_nodes_are_settled(struct control *c, const struct plan *pass)
{
    struct prng rng = c->rng;
    struct plan p;

    if (!DCHECK_IS_ON)
        return;
    plan_init(&p, pass->store, pass->now, &rng);
    p.confirmations = pass->confirmations;
    (void)nodes_reconcile(c->liveness, &p);
    if (c->nodes_dirty)
        conditions_reconcile(&c->conditions, c->liveness, &p);
    /* Only removals are allowed. The wall clock decides when a node has failed to join, and may
     * reach that time before the leader's deadline. */
    CHECK(p.changed[OBJECT_NODE].count == p.changed[OBJECT_REMOVAL].count);
    CHECK(p.deadline == MONO_NEVER || c->deadline != MONO_NEVER);
    plan_deinit(&p);
}

/* Looks at all nodes, unless only tasks have changed, as in most passes of a large update. */
static void reconcile_nodes(struct control *c, struct plan *p)
{
    /* A new leader gives the nodes until this time to open their links to it. */
    const mono_ns links_due = mono_after(c->started_at, c->cfg.unknown_grace_ns);

    if (!c->all_dirty && p->now.mono < c->nodes_due && p->changed[OBJECT_NODE].count == 0) {
        check_nodes_are_settled(c, p);
        return;
    }
    c->nodes_due = p->now.mono < links_due ? links_due : MONO_NEVER;
    if (nodes_reconcile(c->liveness, p))
        c->all_dirty = true;
    if (c->nodes_dirty || c->all_dirty)
        conditions_reconcile(&c->conditions, c->liveness, p);
    if (c->all_dirty) /* this pass finds all deadlines again */
        c->deadline = MONO_NEVER;
}

static void decide(struct control *c, struct plan *p)
{
    if (!c->is_queue_complete) /* the first pass of a leader, or after a plan that was cut */
        objects_migrate(p);
    if (times_is_ahead(c->latest, p->now.wall) && conditions_trust_own_clock(&c->conditions, p)) {
        times_reconcile(p);
        c->latest = p->now.wall;
    }
    /* When reports fill a plan, the next pass merges none and reconciles the services instead. So
     * no pass does the maximum work for both. */
    if (c->reports_went_last) {
        c->reports_went_last = false;
    } else {
        control_merge_reports(c, p);
        c->reports_went_last = plan_is_full_of_reports(p);
    }
    reconcile_nodes(c, p);
    if (c->nodes_dirty || c->all_dirty) {
        gossip_keys_reconcile(&c->gossip_keys, p);
        roots_reconcile(p);
        floating_reconcile(p, c->liveness);
    }
    if (copies_reconcile(p))
        c->all_dirty = true;
    if (c->volumes_dirty || c->all_dirty)
        volumes_follow_nodes(p);
    if (c->nodes_dirty || c->volumes_dirty || c->all_dirty)
        cluster_version_reconcile(p);
    if (c->images_dirty && p->now.mono >= c->images_due) {
        c->images_due = mono_after(p->now.mono, image_keepers_reconcile(p));
        c->images_dirty = false;
    }
    remove_unused_networks(p);
    if (c->networks_dirty)
        allocate_networks(c->allocator, p);
    reconcile_services(c, p);
}

static mono_ns next_pass(const struct control *c)
{
    if (c->all_dirty || c->nodes_dirty || c->networks_dirty || c->volumes_dirty ||
        !c->is_queue_complete || !list_is_empty(&c->reports))
        return 0;
    return MIN(
        MIN(c->deadline, c->policies.deadline),
        MIN(work_queue_deadline(&c->services), c->images_dirty ? c->images_due : MONO_NEVER));
}

/* The plan was cut or refused, or could not be made. None of its reports is acknowledged, and they come
 * first in the next one: merging one twice changes nothing. */
static void continue_later(struct control *c)
{
    list_splice_back(&c->planned_reports, &c->reports);
    list_splice_back(&c->reports, &c->planned_reports);
    look_at_everything(c);
}

static int plan_pass(struct control *c, const struct store *s, struct control_time now,
                     struct control_output *out)
{
    struct plan plan;
    bool cut;
    int rc;

    if (times_is_ahead(c->latest, now.wall))
        c->all_dirty = true;
    if (now.mono < next_pass(c)) {
        out->deadline_ns = next_pass(c);
        return 0;
    }
    if (now.mono >= c->deadline)
        c->all_dirty = true;
    plan_init(&plan, s, now, &c->rng);
    plan.routed = c->routed;
    plan.awaiting = &c->awaiting;
    plan.confirmations = c->confirmations;
    if (!allocator_begin(c->allocator, &plan)) {
        rc = plan.err;
        plan_deinit(&plan);
        out->deadline_ns = now.mono;
        return rc;
    }
    decide(c, &plan);
    rc = plan_finish(&plan, &out->plan);
    cut = plan.cut;
    /* Keep the earlier deadline too, because this pass may have skipped the objects that set it. */
    c->deadline = MIN(c->deadline, plan.deadline);
    c->all_dirty = c->nodes_dirty = c->networks_dirty = c->volumes_dirty = false;
    plan_deinit(&plan);
    if (rc < 0) {
        fields_deinit(&transaction_type, &out->plan);
        slot_caches_clear(&c->slots); /* without memory, facts may be wrong */
        continue_later(c);
        return rc;
    }
    if (cut)
        continue_later(c);
    out->deadline_ns = MAX(next_pass(c), now.mono);
    if (out->plan.changes.count > 0)
        c->planning = true;
    else
        control_planned(c, 0); /* nothing has to be written */
    return 0;
}

/* A step of a deploy is a request like a user's, so it is an entry of its own. */
static int deploy_pass(struct control *c, const struct store *s, struct control_time now,
                       struct control_output *out)
{
    int rc = now.mono < c->stacks.due ? 0 : stacks_pass(&c->stacks, s, now, &c->rng, &out->plan);

    if (rc < 0)
        c->stacks.due = 0;
    c->planning = c->stacks_went_last = out->plan.changes.count > 0;
    return rc;
}

int control_pass(struct control *c, const struct store *s, struct control_time now,
                 struct control_output *out)
{
    int rc = 0;

    *out = (struct control_output){ .deadline_ns = MONO_NEVER };
    if (!c->started || c->planning || store_the_cluster(s) == NULL)
        return 0;
    if (c->stacks_went_last)
        c->stacks_went_last = false;
    else
        rc = deploy_pass(c, s, now, out);
    if (rc == 0 && !c->planning)
        rc = plan_pass(c, s, now, out);
    out->deadline_ns = MAX(MIN(MIN(out->deadline_ns, next_pass(c)), c->stacks.due), now.mono);
    return rc;
}

void control_planned(struct control *c, int err)
{
    c->planning = false;
    if (err != 0) {
        continue_later(c);
        return;
    }
    LIST_EACH (link, &c->planned_reports) {
        const struct queued_report *q = CONTAINER_OF(link, struct queued_report, link);
        struct reporter *r = omap_get(&c->reporters, id_slice(&q->node));

        /* A lower number comes from a daemon that has started again. */
        if (r == NULL || q->report.sequence == 0)
            continue;
        r->in_log = q->report.sequence;
        list_remove(&r->untold);
        list_push_back(&c->untold, &r->untold);
    }
    drop_planned(c);
}
