/* Runs one reconcile pass: reports and liveness go into the plan, then the services in the work queue are
 * reconciled, then the plan becomes one transaction. Raft's heartbeats wait for a pass, so it is limited;
 * the next one continues. */
#include "node/manager/control.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "base/collections/list.h"
#include "base/collections/omap_records.h"
#include "base/err.h"
#include "base/invariant.h"
#include "base/text/endpoint.h"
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
#include "node/manager/reconcile/partial.h"
#include "node/manager/reconcile/report_bounds.h"
#include "node/manager/reconcile/times.h"
#include "node/manager/reconcile/work_queue.h"
#include "node/manager/scheduler/share.h"
#include "node/manager/scheduler/successor.h"
#include "node/manager/stacks/stacks.h"
#include "node/manager/storage/hooks.h"
#include "node/manager/versions/cluster_version.h"
#include "node/manager/versions/migrate.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/allow.h"
#include "node/shared/object/work.h"
#include "node/shared/store/survey.h"

#define REPORTS_MAX       65536 /* waiting for a pass */
#define PASS_REPORTED_MAX 256   /* objects that reports change in one pass */
/* A reconcile pass may take one planning step for every TASKS_PER_STEP tasks of a service, within
 * the bounds in steps_for(). Each pass first scans all tasks of the service. With a fixed number of
 * steps, a large service would need many passes, and spend most of its time on those scans. With
 * this ratio, the steps take about as long as the scan. */
#define TASKS_PER_STEP 32

struct queued_report {
    struct list link;
    struct id node;
    struct report report;
};

/* The sequence number of one node's last report that the log has. */
struct reporter {
    struct list untold; /* in the list `untold` of struct control, or in no list */
    struct id node;
    uint64_t in_log;
};

struct control {
    struct control_config cfg;
    struct prng rng;
    struct allocator *allocator;
    struct liveness *liveness;
    struct conditions conditions;
    struct gossip_keys gossip_keys;
    struct policies policies;
    struct stacks stacks;
    bool stacks_went_last; /* they take turns with the plans */
    struct work_queue services;
    struct slot_caches slots;
    bool is_queue_complete; /* it knows all services */
    struct omap awaiting;   /* ids of services that wait for nodes to confirm their routing */
    uint64_t routed;
    struct confirmations confirmations;
    struct omap reporters; /* node id -> struct reporter *, owned */
    struct list untold;    /* reporters whose `in_log` was set since their last acknowledgement */
    struct list reports;
    struct list planned_reports; /* part of the current plan */
    size_t report_count;
    bool
        reports_went_last; /* reports have filled the plan, so the services wait for the next plan */
    bool all_dirty, nodes_dirty, networks_dirty, volumes_dirty;
    bool images_dirty;
    mono_ns images_due; /* the earliest time to choose again which nodes keep which images */
    bool started, planning;
    mono_ns started_at;
    mono_ns nodes_due; /* the first pass from then on decides the states and conditions of nodes */
    mono_ns deadline;  /* the earliest deadline that belongs to no service */
    /* The latest `updated_at` since times were last corrected; INT64_MAX if it is not known. */
    wall_ns latest;
};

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

/* --- What has changed */

static void mark_dirty(struct control *c, const struct id *service)
{
    if (c->started && !id_is_none(service) && work_queue_add(&c->services, service) < 0)
        c->is_queue_complete = false;
}

static void mark_nodes(struct control *c)
{
    c->nodes_dirty = true;
    c->nodes_due = 0;
}

/* Its resources, ports and addresses are free for tasks that wait. */
static bool has_ended(const struct task *before, const struct task *after)
{
    return after == NULL || (before != NULL && !task_state_is_terminal(before->status.state) &&
                             task_state_is_terminal(after->status.state));
}

/* The room that the node has kept for a failover is free for tasks that wait. */
static bool has_left_mirror_node(const struct volume *before, const struct volume *after)
{
    return volume_is_mirrored(before) &&
           (!volume_is_mirrored(after) ||
            !id_equal(volume_mirror_node(before), volume_mirror_node(after)));
}

/* That is among the rules of other services' tasks. */
static bool isolates(const struct object *service)
{
    return service != NULL && https_is_proxy(&object_service(service)->spec) &&
           allow_isolates(&object_service(service)->spec.labels);
}

static void forget_node(struct control *c, const struct id *node)
{
    struct reporter *r = omap_remove(&c->reporters, id_slice(node));

    if (r != NULL)
        list_remove(&r->untold);
    free(r);
    liveness_forget(c->liveness, node);
    conditions_forget(&c->conditions, node);
}

static bool stack_concerns_volumes(const struct stack *st)
{
    return st != NULL && (stack_has_backups(st) || st->deploy.data.phase == DATA_FETCHING);
}

static bool has_new_spec(const struct store_change *change)
{
    return change->before != NULL &&
           (change->after == NULL || object_service(change->before)->spec_version !=
                                         object_service(change->after)->spec_version);
}

static void mark_change(struct control *c, const struct store_change *change)
{
    const struct object *any = change->after != NULL ? change->after : change->before;

    if (c->started)
        policies_changed(&c->policies, change);
    if (change->after != NULL)
        c->latest = MAX(c->latest, change->after->updated_at);
    stacks_changed(&c->stacks, change);
    slot_caches_changed(&c->slots, change);
    c->images_dirty = c->images_dirty || image_keepers_may_change(change);
    /* A change of any object other than a task may affect the states and conditions of nodes. */
    if (change->kind != OBJECT_TASK)
        c->nodes_due = 0;
    switch (change->kind) {
    case OBJECT_SERVICE:
        mark_dirty(c, &any->id);
        if (change->after == NULL)
            work_queue_add_blocked(&c->services);
        /* For slot_claims_follow(). A rollback creates a service that has volumes already. */
        c->volumes_dirty = c->volumes_dirty || change->before == NULL || has_new_spec(change);
        if (isolates(change->before) != isolates(change->after))
            c->all_dirty = true;
        break;
    case OBJECT_TASK:
        mark_dirty(c, &object_task(any)->service_id);
        if (has_ended(object_task(change->before), object_task(change->after)))
            work_queue_add_blocked(&c->services);
        break;
    case OBJECT_NODE:
        if (change->after == NULL)
            forget_node(c, &any->id);
        if (volumes_only_resized(object_node(change->before), object_node(change->after)))
            c->volumes_dirty = true;
        else if (!node_changed_only_images(object_node(change->before), object_node(change->after)))
            c->nodes_dirty = c->networks_dirty = c->all_dirty = true;
        break;
    case OBJECT_CLUSTER:
        c->nodes_dirty = c->networks_dirty = c->all_dirty = true;
        break;
    case OBJECT_MAINTENANCE: /* the end of an upgrade lets the cluster's version rise */
        c->nodes_dirty = true;
        break;
    case OBJECT_NETWORK:
        c->networks_dirty = c->all_dirty = true;
        break;
    case OBJECT_STACK:
        c->volumes_dirty = c->volumes_dirty ||
                           stack_concerns_volumes(object_stack(change->before)) ||
                           stack_concerns_volumes(object_stack(change->after));
        break;
    case OBJECT_VOLUME:
        c->volumes_dirty = true;
        if (has_left_mirror_node(object_volume(change->before), object_volume(change->after)))
            work_queue_add_blocked(&c->services);
        if (volume_holds_tasks(object_volume(change->before)) !=
            volume_holds_tasks(object_volume(change->after)))
            c->all_dirty = true;
        if (c->started &&
            volume_changed(object_volume(change->before), object_volume(change->after)))
            c->all_dirty = true;
        break;
    default:
        break;
    }
}

void control_changed(struct control *c, const struct store_changes *changes)
{
    allocator_changed(c->allocator, changes);
    for (size_t i = 0; i < changes->count; i++)
        mark_change(c, &changes->items[i]);
}

void control_heard(struct control *c, const struct id *node, enum control_hearing what,
                   struct control_time now)
{
    liveness_add(c->liveness, node, what, now.mono);
    mark_nodes(c);
}

void control_starved(struct control *c, struct control_time now)
{
    liveness_starved(c->liveness, now.mono);
}

bool control_routed(struct control *c, uint64_t index)
{
    bool is_due = index > c->routed && c->awaiting.count > 0;

    c->routed = index;
    if (!is_due)
        return false;
    for (const struct omap_node *n = omap_first(&c->awaiting); n != NULL; n = omap_next(n)) {
        struct id service = omap_key_id(n);

        mark_dirty(c, &service);
    }
    omap_deinit(&c->awaiting);
    return true;
}

void control_set_routed_by(struct control *c,
                           uint64_t (*routed_by)(void *ctx, const struct id *node), void *ctx)
{
    c->confirmations.routed_by = routed_by;
    c->confirmations.ctx = ctx;
}

void control_set_linked(struct control *c, bool (*is_linked)(void *ctx, const struct id *node))
{
    c->confirmations.is_linked = is_linked;
}

void control_link_lost(struct control *c)
{
    mark_nodes(c);
}

/* --- Reports */

static struct reporter *open_reporter(struct control *c, const struct id *node)
{
    struct reporter *r = omap_get(&c->reporters, id_slice(node));

    if (r != NULL)
        return r;
    r = omap_add_record(&c->reporters, id_slice(node), sizeof(*r));
    if (r == NULL)
        return NULL;
    r->node = *node;
    list_init(&r->untold);
    return r;
}

int control_reported(struct control *c, const struct id *node, const struct report *r,
                     struct control_time now)
{
    struct queued_report *q;
    int rc;

    if (c->report_count >= REPORTS_MAX)
        return ERR_FULL;
    q = calloc(1, sizeof(*q));
    if (q == NULL)
        return -ENOMEM;
    rc = fields_copy(&report_type, r, &q->report);
    if (rc < 0) {
        free(q);
        return rc;
    }
    report_bound(&q->report);
    q->node = *node;
    list_push_back(&c->reports, &q->link);
    c->report_count++;
    c->nodes_dirty = true;
    /* A node sends its description with each new link. */
    if (r->description != NULL || !liveness_is_alive(c->liveness, node))
        control_heard(c, node, CONTROL_ALIVE, now);
    return 0;
}

void control_saw_clock(struct control *c, const struct id *node, wall_ns time,
                       struct control_time now)
{
    conditions_saw_clock(&c->conditions, node, time, now.mono);
    mark_nodes(c);
    if (id_equal(node, &c->cfg.node_id)) { /* if its clock was set, all waits have another length */
        c->all_dirty = true;
        c->stacks.due = 0;
    }
}

void control_measured(struct control *c, const struct store *s, const struct id *node,
                      const struct task_load_list *loads, struct control_time now)
{
    for (size_t i = 0; c->started && i < loads->count; i++)
        autoscaler_measured(&c->policies.autoscaler, s, node, &loads->items[i], now.mono);
}

bool control_next_ack(struct control *c, struct id *node, uint64_t *sequence)
{
    struct list *link = list_pop_front(&c->untold);
    const struct reporter *r;

    if (link == NULL)
        return false;
    r = CONTAINER_OF(link, struct reporter, untold);
    *node = r->node;
    *sequence = r->in_log;
    return true;
}

uint64_t control_acknowledged(const struct control *c, const struct id *node)
{
    const struct reporter *r = omap_get(&c->reporters, id_slice(node));

    return r == NULL ? 0 : r->in_log;
}

/* States only go forward; the same state may have new details. */
static void merge_status(struct control *c, struct plan *p, const struct id *node,
                         const struct reported *r)
{
    const struct task *seen = plan_get_task(p, &r->task_id);
    struct task_status status, bounded = r->status; /* borrows */
    struct task *t;

    if (seen == NULL || !id_equal(&seen->node_id, node) || r->status.state < seen->status.state)
        return;
    bounded.timestamp = times_of_status(seen, &r->status, p->now.wall);
    if (fields_equal(&task_status_type, &seen->status, &bounded))
        return;
    if (conditions_saw_task(&c->conditions, p, seen, &r->status))
        mark_nodes(c);
    t = plan_edit_task(p, &r->task_id);
    if (t == NULL || fields_copy(&task_status_type, &bounded, &status) < 0) {
        p->err = -ENOMEM;
        return;
    }
    if (status.state >= TASK_RUNNING && t->running_since == 0 && status.state == TASK_RUNNING)
        t->running_since = status.timestamp;
    /* The tasks that wait get their share of its room in this pass, together with its successor. */
    if (task_holds_resources(t) && task_state_is_terminal(status.state))
        work_queue_add_blocked(&c->services);
    fields_deinit(&task_status_type, &t->status);
    t->status = status;
}

static void merge_description(struct plan *p, const struct id *node,
                              const struct node_description *reported)
{
    const struct node *seen = plan_get_node(p, node);
    struct node_description description = *reported, copy; /* the first borrows */
    struct store_iter it;
    const char *addr;
    struct node *n;

    if (seen != NULL && reported->images.listing == IMAGES_PENDING)
        description.images = seen->description.images;
    if (seen == NULL || fields_equal(&node_description_type, &seen->description, &description))
        return;
    n = plan_edit_node(p, node);
    if (n == NULL || fields_copy(&node_description_type, &description, &copy) < 0) {
        p->err = -ENOMEM;
        return;
    }
    fields_deinit(&node_description_type, &n->description);
    n->description = copy;
    /* A daemon that stops waits only for this entry. */
    for (const struct task *t = copy.stopped ? store_first_of_node(p->store, node, &it) : NULL;
         t != NULL; t = store_next_task(&it))
        if (t->lease.guards_share && plan_get_task(p, &t->id) != NULL)
            lease_reconcile(p, plan_get_task(p, &t->id));
    addr = copy.link_addrs.count == 0 ? NULL : copy.link_addrs.items[0];
    if (n->manager != NULL && str_set(&n->manager->addr, addr) < 0)
        p->err = -ENOMEM;
}

/* Docker shows a node's address without a port. */
static void set_address(struct plan *p, const struct id *node)
{
    const struct node *seen = plan_get_node(p, node);
    struct endpoint_text e;
    const char *link;
    char addr[64];
    struct node *n;

    if (seen == NULL || seen->description.link_addrs.count == 0)
        return;
    link = seen->description.link_addrs.items[0];
    if (!endpoint_split(link, &e) || e.port == NULL || (size_t)(e.port - link) > sizeof(addr))
        return;
    (void)snprintf(addr, sizeof(addr), "%.*s", (int)(e.port - link) - 1, link);
    if (!str_is_empty(seen->status.addr) && strcmp(seen->status.addr, addr) == 0)
        return;
    n = plan_edit_node(p, node);
    if (n != NULL && str_set(&n->status.addr, addr) < 0)
        p->err = -ENOMEM;
}

static bool is_full_of_reports(const struct plan *p)
{
    return p->changed[OBJECT_TASK].count + p->changed[OBJECT_NODE].count >= PASS_REPORTED_MAX;
}

/* Returns the key of one node's copy; `out` holds it. */
static struct slice key_of_copy(const struct id *node, const struct copy_report *r,
                                char out[2 * ID_LEN])
{
    memcpy(out, node->text, ID_LEN);
    memcpy(out + ID_LEN, r->command.copy_id.text, ID_LEN);
    return slice_of(out, 2 * ID_LEN);
}

/* A report tells the whole state of a copy, so of each copy only the newest counts, and failures. */
static void merge_copies(struct control *c, struct plan *p)
{
    char key[2 * ID_LEN];
    struct omap newest;

    omap_init(&newest);
    LIST_EACH (link, &c->planned_reports) {
        struct queued_report *q = CONTAINER_OF(link, struct queued_report, link);

        for (size_t i = 0; i < q->report.copies.count; i++) {
            struct copy_report *r = &q->report.copies.items[i];

            if (omap_set(&newest, key_of_copy(&q->node, r, key), r) < 0)
                p->err = -ENOMEM;
        }
    }
    LIST_EACH (link, &c->planned_reports) {
        const struct queued_report *q = CONTAINER_OF(link, struct queued_report, link);

        for (size_t i = 0; i < q->report.copies.count; i++) {
            const struct copy_report *r = &q->report.copies.items[i];

            if (omap_get(&newest, key_of_copy(&q->node, r, key)) == r ||
                copies_report_has_failure(r))
                copies_reported(p, &q->node, r);
        }
    }
    omap_deinit(&newest);
}

static void merge_reports(struct control *c, struct plan *p)
{
    struct list *link;

    while (!is_full_of_reports(p) && (link = list_pop_front(&c->reports)) != NULL) {
        struct queued_report *q = CONTAINER_OF(link, struct queued_report, link);

        list_push_back(&c->planned_reports, link);
        (void)open_reporter(c, &q->node); /* without memory, the node repeats its report */
        for (size_t i = 0; i < q->report.tasks.count; i++) {
            const struct task *t = plan_get_task(p, &q->report.tasks.items[i].task_id);

            merge_status(c, p, &q->node, &q->report.tasks.items[i]);
            if (t != NULL)
                mark_dirty(c, &t->service_id);
        }
        if (q->report.description != NULL)
            merge_description(p, &q->node, q->report.description);
        set_address(p, &q->node);
    }
    merge_copies(c, p);
}

/* --- Services */

static void complete_queue(struct control *c, const struct store *s)
{
    struct store_iter it;

    c->is_queue_complete = true;
    STORE_EACH_STORED (&it, s, OBJECT_SERVICE, struct service, service)
        mark_dirty(c, &service->id);
    for (const struct id *id = store_next_service_of_tasks(s, &(struct id){ "" }); id != NULL;
         id = store_next_service_of_tasks(s, id))
        mark_dirty(c, id);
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
        merge_reports(c, p);
        c->reports_went_last = is_full_of_reports(p);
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
