/* This file decides when the leader moves a task to even out a service, and starts that move. */
#include "node/manager/policy/rebalance.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "node/manager/orchestrator/members.h"
#include "node/manager/orchestrator/replace.h"
#include "node/manager/plan/leave.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/policy/best_move.h"
#include "node/manager/scheduler/fit.h"
#include "node/shared/object/readiness.h"
#include "node/shared/object/sidecar.h"

#define REST_NS           (500 * NS_PER_MS) /* between two passes that examine services */
#define RETRY_NS          (2 * NS_PER_S) /* before a service that is not steady is examined again */
#define FAILURE_MEMORY_NS (INT64_C(3600) * 1000000000)
#define EXAMINED_MAX      32 /* services in a pass */
#define PARTNERS_MAX      32 /* tasks that are examined for one exchange */
#define ARRIVING_MAX      4  /* moved tasks that start on one node at the same time */

/* --- Which services, and when */

static const char *local_data(const struct task_container *c)
{
    for (size_t i = 0; c != NULL && i < c->mounts.count; i++) {
        if (c->mounts.items[i].type == MOUNT_VOLUME)
            return "it mounts a volume";
        if (c->mounts.items[i].type == MOUNT_BIND && !c->mounts.items[i].read_only)
            return "it has a writable bind mount";
    }
    return NULL;
}

static const char *local_data_of_task(const struct task_spec *spec)
{
    const char *data = local_data(spec->container);
    struct sidecar_list sidecars;

    if (sidecars_read(spec, &sidecars, &(struct errmsg){ "" }) < 0)
        return "its sidecars cannot be read";
    for (size_t i = 0; i < sidecars.count && data == NULL; i++)
        data = local_data(&sidecars.items[i].container);
    sidecars_clear(&sidecars);
    return data;
}

const char *rebalance_obstacle(const struct service_spec *spec)
{
    const char *data = local_data_of_task(&spec->task);

    if (service_is_global(spec) || service_is_job(spec))
        return "its mode is not replicated";
    if (data != NULL)
        return data;
    for (size_t i = 0; spec->endpoint != NULL && i < spec->endpoint->ports.count; i++)
        if (spec->endpoint->ports.items[i].publish_mode == PUBLISH_HOST)
            return "it publishes a port in host mode";
    if (spec->task.placement != NULL &&
        spec->task.placement->preferences.count > BALANCE_LEVELS_MAX)
        return "it has too many placement preferences";
    return service_uses_host_network(spec) ? "it uses the host's network" : NULL;
}

/* Returns whether the service is rebalanced only if its label asks for that. The reasons are:
 *   - The image of a sidecar may declare volumes, which the managers cannot see.
 *   - A stop-first move lowers the service's capacity for a while.
 *   - Clients of a dnsrr service may have cached the addresses of its tasks.
 *   - A task that is never restarted may not be meant to run twice.
 * Members on one machine are a greater risk than all of these. */
static bool needs_consent(const struct service_spec *spec)
{
    if (primary_check_is_used(&spec->task) || service_replicates_itself(spec))
        return false;
    return (spec->task.container != NULL &&
            str_map_get(&spec->task.container->labels, LABEL_SIDECARS) != NULL) ||
           (spec->update != NULL && spec->update->order == ORDER_STOP_FIRST) ||
           (spec->endpoint != NULL && spec->endpoint->mode == ENDPOINT_DNSRR) ||
           (spec->task.restart != NULL && spec->task.restart->condition == RESTART_NONE);
}

static bool may_move(const struct service *s)
{
    const char *label = str_map_get(&s->spec.labels, LABEL_REBALANCE);

    return service_replicas(&s->spec) > 1 && rebalance_obstacle(&s->spec) == NULL &&
           (label == NULL ? !needs_consent(&s->spec) : strcmp(label, "true") == 0);
}

/* Returns 0 if the service is steady, which means that all its tasks are ready and none is new.
 * Otherwise returns how long to wait before looking again, or MONO_NEVER if its tasks must not
 * move. */
static mono_ns unsteady_for(struct plan *p, const struct service *s, const struct tasks_view *tasks)
{
    int64_t pause = update_pause(s);
    uint64_t ready = 0;

    if (s->move_failed_at > p->now.wall - REBALANCE_PAUSE_NS)
        return (mono_ns)(s->move_failed_at - (p->now.wall - REBALANCE_PAUSE_NS));
    if (update_is_unfinished(p, s))
        return 5 * RETRY_NS;
    for (size_t i = 0; i < tasks->count; i++) {
        const struct task *t = tasks->items[i];

        if (task_is_dead(p, t) || t->status.state < TASK_ASSIGNED)
            continue;
        if (!task_is_live(t) || !task_is_ready(t) ||
            MIN(MAX(t->running_since, t->created_at), t->updated_at) > p->now.wall - pause)
            return RETRY_NS;
        if (t->status.container != NULL && t->status.container->has_volumes) /* of its image */
            return MONO_NEVER;
        ready++;
    }
    return ready == service_replicas(&s->spec) ? 0 : 5 * RETRY_NS;
}

/* --- Which task, and where to */

/* Returns whether the task's failure is a reason to move no task of the service to its node. A
 * single failure of an ordinary task is not, because tasks also fail when their node loses
 * power. */
static bool blames_node(const struct plan *p, const struct service *s, const struct task *t)
{
    bool failed_its_move =
        t->rebalanced &&
        (t->running_since == 0 || (task_state_is_terminal(t->status.state) &&
                                   t->status.timestamp - t->running_since <= update_monitor(s)));

    return t->updated_at > p->now.wall - FAILURE_MEMORY_NS &&
           (t->status.state == TASK_REJECTED || failed_its_move ||
            (task_has_failed(&t->status) && t->restart_count > 1));
}

static int compare_with_node(const void *id, const void *node)
{
    return id_cmp(id, &((const struct balance_node *)node)->id);
}

/* Describes each node of the filter results `v` for best_move.c. Returns owned, or NULL if
 * memory runs out. */
static struct balance_node *describe_nodes(const struct rebalancer *r, struct plan *p,
                                           const struct service *s, const struct filter_results *v,
                                           const struct tasks_view *tasks)
{
    const struct placement *placement = s->spec.task.placement;
    struct balance_node *nodes = calloc(v->count + 1, sizeof(*nodes));

    if (nodes == NULL)
        return NULL;
    for (size_t i = 0; i < v->count; i++) {
        const struct node *n = v->items[i].node, *stored = store_node(p->store, &n->id);

        nodes[i].id = n->id;
        nodes[i].rank = prng_u64(p->rng);
        nodes[i].gives = node_takes_tasks(n);
        nodes[i].takes = v->items[i].filter == FILTER_COUNT && !v->items[i].keeps_failing &&
                         node_takes_tasks(stored) && !timers_has(&r->unsteady, &n->id);
        for (size_t d = 0; placement != NULL && d < placement->preferences.count; d++)
            nodes[i].values[d] = spread_value(&placement->preferences.items[d], n);
    }
    for (size_t i = 0; i < tasks->count; i++) {
        const struct task *t = tasks->items[i];
        struct balance_node *n =
            bsearch(&t->node_id, nodes, v->count, sizeof(*nodes), compare_with_node);

        if (n != NULL && task_is_live(t))
            n->tasks++;
        else if (n != NULL && blames_node(p, s, t))
            n->takes = false;
    }
    return nodes;
}

static bool is_crowded(const struct plan *p, const struct id *node)
{
    struct store_iter it;
    size_t arriving = 0;

    STORE_EACH_OF_NODE (&it, p->store, node, t)
        arriving += t->rebalanced && task_is_live(t) && t->status.state < TASK_RUNNING;
    return arriving >= ARRIVING_MAX;
}

/* Returns the task of the service that may leave that node, or NULL. A primary stays, to spare a failover. */
static const struct task *find_mover(struct plan *p, const struct service *s, const struct id *node)
{
    const struct slots slots = slots_of(p, s);

    for (size_t i = slots.count; i-- > 0;) {
        const struct task *t = plan_get_task(p, &slots.items[i].live);

        if (t != NULL && id_is_none(&slots.items[i].older) && id_equal(&t->node_id, node) &&
            !task_is_primary(p, t) && members_allow_stop(p, t, &(struct errmsg){}) == STOP_ALLOWED)
            return t;
    }
    return NULL;
}

/* Begins to replace `old` by a task on the node `to`. With `to` NULL, `old` stops first to make room,
 * and the scheduler chooses another node. Returns the new task, which has no addresses yet. */
static const struct task *start_move(struct plan *p, const struct service *s,
                                     const struct task *old, const struct id *to)
{
    struct slots slots = slots_of(p, s);

    for (size_t i = slots.count; i-- > 0;) {
        struct slot *slot = &slots.items[i];
        struct task *t;

        if (old == NULL || !id_equal(&slot->live, &old->id))
            continue;
        replace_begin(p, s, slot, REPLACE_REBALANCE);
        if (to == NULL)
            task_shut(p, &slot->older, TASK_SHUTDOWN);
        t = p->err == 0 ? plan_edit_task(p, &slot->live) : NULL;
        if (t != NULL) {
            t->node_id = to == NULL ? (struct id){} : *to;
            t->rebalanced = true;
        }
        return t;
    }
    return NULL;
}

/* The service's next task, which borrows from it. */
static struct task probe_of(const struct service *s)
{
    return (struct task){ .service_id = s->id,
                          .spec_version = s->spec_version,
                          .spec = s->spec.task,
                          .labels = s->spec.labels,
                          .ports = s->endpoint.ports };
}

/* --- Exchanges between full nodes
 *
 * An exchange improves the spread of one service, and leaves that of its partner no worse. So any
 * series of exchanges and moves ends. */

/* As describe_nodes(), but a node takes tasks even if it has no room. */
static struct balance_node *describe_full_nodes(const struct rebalancer *r, struct plan *p,
                                                struct schedule *schedule, const struct service *s,
                                                size_t *out_count)
{
    const struct task probe = probe_of(s);
    const struct tasks_view tasks = plan_tasks_of_service(p, &s->id);
    const struct filter_results v = schedule_filter_results(schedule, p, &probe);
    struct balance_node *nodes;

    for (size_t i = 0; i < v.count; i++)
        if (v.items[i].filter == FILTER_RESOURCES &&
            schedule_allows(s->spec.task.placement, v.items[i].node))
            v.items[i].filter = FILTER_COUNT;
    nodes = describe_nodes(r, p, s, &v, &tasks);
    if (nodes == NULL)
        p->err = -ENOMEM;
    *out_count = nodes == NULL ? 0 : v.count;
    return nodes;
}

/* Whether the partner's task `t` may go to the node `to`: afterwards, the way back would be no gain. */
static bool loses_nothing(const struct rebalancer *r, struct plan *p, struct schedule *schedule,
                          const struct service *s, const struct task *t, const struct id *to)
{
    size_t count;
    struct balance_node *nodes = describe_full_nodes(r, p, schedule, s, &count);
    bool is_welcome = false;

    for (struct balance_node *n = nodes; n != NULL && n < nodes + count; n++) {
        n->gives = id_equal(&n->id, to);
        is_welcome = is_welcome || (n->gives && n->takes);
        n->takes = id_equal(&n->id, &t->node_id);
        n->tasks = n->tasks + n->gives - n->takes;
    }
    is_welcome = is_welcome && !balance_choose(nodes, count, &(struct balance_move){});
    free(nodes);
    return is_welcome;
}

/* Whether an exchange has stopped one of its tasks, only for the successor to return to that node. */
static bool has_exchanged_in_vain(struct plan *p, const struct service *s)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, p->store, &s->id, t) {
        const struct task *old = t->rebalanced ? plan_get_task(p, &t->succession.old_id) : NULL;

        if (old != NULL && task_is_live(t) && id_equal(&old->node_id, &t->node_id))
            return true;
    }
    return false;
}

struct search {
    unsigned examined;
    mono_ns wait; /* until a suitable partner is steady */
};

/* Returns a task on the node `to` that can change places with `mover`, or NULL. */
static const struct task *find_partner(const struct rebalancer *r, struct plan *p,
                                       struct schedule *schedule, const struct task *mover,
                                       const struct id *to, struct search *search)
{
    const struct task probe = probe_of(plan_get_service(p, &mover->service_id));
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, p->store, to, stored) {
        const struct task *t = plan_get_task(p, &stored->id);
        const struct service *s = plan_get_service(p, &stored->service_id);
        struct tasks_view tasks;
        struct task other;
        mono_ns wait;

        if (t == NULL || s == NULL || !task_is_live(t) || t->status.state != TASK_RUNNING ||
            t->spec.resources == NULL || t->spec.resources->reservations == NULL ||
            id_equal(&s->id, &mover->service_id) || !may_move(s))
            continue;
        if (search->examined++ >= PARTNERS_MAX)
            break;
        t = find_mover(p, s, to);
        other = probe_of(s);
        if (t == NULL || !schedule_fits_instead(schedule, p, &probe, t) ||
            !schedule_fits_instead(schedule, p, &other, mover) || has_exchanged_in_vain(p, s) ||
            !loses_nothing(r, p, schedule, s, t, &mover->node_id))
            continue;
        tasks = plan_tasks_of_service(p, &s->id);
        wait = unsteady_for(p, s, &tasks);
        if (wait == 0)
            return t;
        search->wait = MIN(search->wait, wait);
    }
    return NULL;
}

/* Both tasks stop first. Each service has other replicas, which are all ready. Returns as examine(). */
static mono_ns exchange(const struct rebalancer *r, struct plan *p, struct schedule *schedule,
                        const struct service *s)
{
    struct search search = { .wait = MONO_NEVER };
    const struct task *mover = NULL, *partner = NULL;
    struct balance_move move;
    size_t count;
    struct balance_node *nodes = describe_full_nodes(r, p, schedule, s, &count);

    while (partner == NULL && nodes != NULL && search.examined++ < PARTNERS_MAX &&
           balance_choose(nodes, count, &move) &&
           (mover = find_mover(p, s, &move.from->id)) != NULL) {
        partner = find_partner(r, p, schedule, mover, &move.to->id, &search);
        nodes[move.to - nodes].takes = false;
    }
    free(nodes);
    if (partner == NULL)
        return search.wait;
    (void)start_move(p, s, mover, NULL); /* p->err says if it failed */
    (void)start_move(p, plan_get_service(p, &partner->service_id), partner, NULL);
    p->effort = PLAN_EFFORT_MAX; /* the next move must see these two */
    return RETRY_NS;
}

/* --- Examining a service */

static bool has_full_node(const struct filter_results *v)
{
    for (size_t i = 0; i < v->count; i++)
        if (v->items[i].filter == FILTER_RESOURCES)
            return true;
    return false;
}

/* Starts a move if that would even out the service. Returns the time until the service is to be
 * examined again, or MONO_NEVER if there is nothing to do. */
static mono_ns examine(const struct rebalancer *r, struct plan *p, struct schedule **schedule,
                       const struct service *s, const struct task **out_started)
{
    const struct task probe = probe_of(s);
    struct tasks_view tasks = plan_tasks_of_service(p, &s->id);
    mono_ns wait = unsteady_for(p, s, &tasks);
    struct balance_node *nodes;
    struct balance_move move;
    struct filter_results results;

    if (wait > 0)
        return wait;
    if (*schedule == NULL)
        *schedule = schedule_new(p);
    if (*schedule == NULL)
        return RETRY_NS;
    results = schedule_filter_results(*schedule, p, &probe);
    nodes = describe_nodes(r, p, s, &results, &tasks);
    wait = RETRY_NS;
    if (nodes == NULL)
        p->err = -ENOMEM;
    else if (!balance_choose(nodes, results.count, &move))
        wait = has_full_node(&results) && !has_exchanged_in_vain(p, s)
                   ? exchange(r, p, *schedule, s)
                   : MONO_NEVER;
    else if (!is_crowded(p, &move.to->id))
        *out_started = start_move(p, s, find_mover(p, s, &move.from->id), &move.to->id);
    free(nodes);
    return wait;
}

/* --- The queue */

void rebalancer_clear(struct rebalancer *r)
{
    timers_clear(&r->changed);
    timers_clear(&r->unsteady);
    timers_clear(&r->queue);
    *r = (struct rebalancer){ 0 };
}

static bool has_new_room(const struct node *before, const struct node *n)
{
    return node_takes_tasks(n) && (before == NULL || !node_takes_tasks(before) ||
                                   !node_is_fit(before) || node_has_effect(before, EFFECT_AVOID) ||
                                   !fields_equal(&node_spec_type, &before->spec, &n->spec));
}

void rebalancer_changed(struct rebalancer *r, const struct store_change *c)
{
    int rc = 0;

    if (c->after == NULL)
        return;
    if (c->kind == OBJECT_NODE && has_new_room(object_node(c->before), object_node(c->after)))
        rc = timers_set(&r->changed, &c->after->id, 0);
    if (c->kind == OBJECT_SERVICE && c->before != NULL && !may_move(object_service(c->before)) &&
        may_move(object_service(c->after)))
        rc = timers_set(&r->queue, &c->after->id, 0);
    if (rc < 0)
        rebalancer_clear(r); /* out of memory: start over, as a new leader does */
}

static void follow_nodes(struct rebalancer *r, struct plan *p, mono_ns delay)
{
    struct id id;

    while (p->err == 0 && timers_due(&r->changed, 0, &id)) {
        p->err = timers_set(&r->unsteady, &id, p->now.mono);
        if (p->err == 0)
            timers_cancel(&r->changed, &id);
    }
    while (p->now.mono >= delay && timers_due(&r->unsteady, p->now.mono - delay, &id)) {
        timers_cancel(&r->unsteady, &id);
        r->has_queued_all = false;
    }
}

static void queue_all(struct rebalancer *r, struct plan *p)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s)
        if (p->err == 0 && may_move(s) && !timers_has(&r->queue, &s->id))
            p->err = timers_set(&r->queue, &s->id, p->now.mono);
    r->has_queued_all = p->err == 0;
}

static const struct task *start_next_move(struct rebalancer *r, struct plan *p,
                                          struct schedule **schedule)
{
    const struct task *started = NULL;
    struct id id;

    for (int i = 0; i < EXAMINED_MAX && (i == 0 || plan_has_time(p)) && started == NULL &&
                    timers_due(&r->queue, p->now.mono, &id);
         i++) {
        const struct service *s = plan_get_service(p, &id);
        mono_ns wait = s != NULL && may_move(s) ? examine(r, p, schedule, s, &started) : MONO_NEVER;

        r->rests_until = p->now.mono + REST_NS;
        if (p->err != 0)
            return NULL;
        if (wait == MONO_NEVER)
            timers_cancel(&r->queue, &id);
        else
            p->err = timers_set(&r->queue, &id, mono_after(p->now.mono, wait));
    }
    return started;
}

/* Takes the chosen node away from a new task that could not be assigned at once, because it
 * waits for an address. That node may be gone by the time an address is free, so the scheduler
 * chooses again then. */
static void unpin(struct plan *p, const struct id *task_id)
{
    struct task *t = plan_edit_task(p, task_id);

    if (t != NULL)
        t->node_id = (struct id){ "" };
}

mono_ns rebalancer_pass(struct rebalancer *r, struct plan *p, struct allocator *a,
                        struct schedule **schedule)
{
    const struct str_map *labels = &store_the_cluster(p->store)->spec.labels;
    mono_ns delay = (mono_ns)label_number(labels, LABEL_REBALANCE_DELAY);
    const struct task *started;
    mono_ns queue_at;

    if (!label_is_true(labels, LABEL_REBALANCE) ||
        labels_check_values(labels, LABEL_ON_CLUSTER, LABEL_REBALANCE, &(struct errmsg){ "" }) <
            0) {
        rebalancer_clear(r);
        return MONO_NEVER;
    }
    if (r->started == 0)
        r->started = p->now.mono;
    follow_nodes(r, p, delay);
    if (p->now.mono < r->started + delay)
        return r->started + delay;
    if (p->now.mono < r->rests_until)
        return r->rests_until;
    if (!r->has_queued_all)
        queue_all(r, p);
    started = start_next_move(r, p, schedule);
    if (started != NULL) {
        allocate_task(a, p, &started->id);
        schedule_task(*schedule, p, &started->id);
        if (started->status.state < TASK_ASSIGNED)
            unpin(p, &started->id);
    }
    queue_at = MAX(timers_next(&r->queue), r->rests_until);
    return MIN(queue_at, mono_after(timers_next(&r->unsteady), delay));
}
