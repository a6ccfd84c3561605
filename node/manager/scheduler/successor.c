/* Applies the scheduler's filters to a task that an update has not created yet. Tasks that are stopping
 * count as gone, since the new task can wait for them. */
#include "node/manager/scheduler/successor.h"

#include <string.h>

#include "base/previous/errors.h"
#include "node/manager/claims/claims.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/scheduler/constraint.h"
#include "node/manager/scheduler/impl.h"
#include "node/manager/scheduler/reason.h"

#define PARTNERS_MAX 32 /* held updates that are tried for an exchange of places */

/* --- Which spec */

const char *update_obstacle(const struct service *s)
{
    const struct update_status *u = s == NULL ? NULL : s->update_status;
    size_t at;

    if (u == NULL || u->message == NULL)
        return NULL;
    at = u->obstacle_at != 0 ? u->obstacle_at : previous_update_obstacle_at(u->message);
    return at == 0 || at > strlen(u->message) ? NULL : u->message + at;
}

bool update_awaits_member(const struct service *s)
{
    return update_obstacle(s) != NULL && s->update_status->awaits_member;
}

bool update_is_halted(const struct service *s)
{
    const struct update_status *u = s->update_status;

    return u != NULL && (u->state == UPDATE_PAUSED || u->state == UPDATE_ROLLBACK_PAUSED ||
                         update_obstacle(s) != NULL);
}

struct service service_for_repair(const struct service *s, const struct task *old)
{
    struct service view = *s;

    if (old == NULL || old->spec_version >= s->spec_version || !update_is_halted(s))
        return view;
    view.spec_version = old->spec_version;
    view.spec.task = old->spec;
    view.endpoint.ports = old->ports;
    return view;
}

/* --- Which node */

struct question {
    struct plan *p;
    const struct task *old;
    struct task probe;          /* borrows */
    const struct volume *claim; /* that ties the new task to a node; may be NULL */
    bool needs_no_more;         /* of a node than the old task has */
    size_t unplaced;            /* new tasks that still need a node */
    size_t refused[FILTER_COUNT + 1];
};

static const struct volume *find_claim(struct plan *p, const struct service *s,
                                       const struct task *old)
{
    const struct wanted_volumes wanted =
        old->volumes.count == 0 ? (struct wanted_volumes){ 0 } : data_of_slot(p, s, old->slot);

    for (size_t i = 0; i < wanted.count; i++) {
        const struct task_volume *had = task_volume_find(&old->volumes, wanted.items[i].name);
        const struct volume *v = had == NULL ? NULL : plan_get_volume(p, &had->id);

        if (v != NULL && v->state != VOLUME_UNBOUND && !wanted.items[i].is_cache)
            return v;
    }
    return NULL;
}

static bool needs_no_more(const struct task *next, const struct task *old)
{
    const uint64_t most = next->spec.placement == NULL ? 0 : next->spec.placement->max_replicas;

    return (most == 0 ||
            (old->spec.placement != NULL && old->spec.placement->max_replicas == most)) &&
           (reservations(next) == NULL ||
            (reservations(old) != NULL &&
             fields_equal(&resources_type, reservations(next), reservations(old))));
}

/* Counts the tasks that have no node yet, and for which this update has stopped another. */
static size_t count_unplaced(struct plan *p, const struct service *s)
{
    const struct tasks_view tasks = plan_tasks_in_focus(p, &s->id);
    size_t count = 0;

    for (size_t i = 0; i < tasks.count; i++) {
        const struct task *t = tasks.items[i];
        const struct task *before =
            task_is_live(t) && t->status.state <= TASK_PENDING && t->spec_version == s->spec_version
                ? plan_get_task(p, &t->succession.old_id)
                : NULL;

        count += before != NULL && !id_is_none(&before->node_id);
    }
    return count;
}

static void count_staying(const struct question *q, struct candidate *c)
{
    struct node_iter it;

    for (const struct task *t = candidate_first_task(q->p, c, &it); t != NULL;
         t = candidate_next_task(q->p, &it)) {
        const bool is_of_service = id_equal(&t->service_id, &q->old->service_id);

        if (!task_is_live(t) || !task_holds_resources(t) ||
            (is_of_service && t->slot == q->old->slot))
            continue;
        candidate_count_task(c, t);
        c->service_tasks += is_of_service;
    }
}

/* Puts as many of the unplaced tasks on the node as it takes. Returns whether none is left. */
static bool fill(struct question *q, const struct node *n)
{
    const bool takes_one = task_ports_find_clash(&q->probe.ports, &q->probe.ports) != NULL;
    struct candidate c = { .node = n,
                           .cpus_left = n->description.resources.nano_cpus,
                           .memory_left = n->description.resources.memory_bytes,
                           .misfit = filter_misfit(q->probe.spec.placement, n),
                           .checks_access = true,
                           .ignores_drain =
                               q->claim != NULL && !str_is_empty(q->claim->last_move.error) };
    enum filter filter;

    generic_pool_init(&c.generic, q->p, n);
    /* The usual update skips the count, which would cost each slot all tasks of its node. */
    if (!q->needs_no_more || !id_equal(&n->id, &q->old->node_id))
        count_staying(q, &c);
    for (filter = filter_refusal(q->p, &q->probe, &c, AFTER_STOPS); filter == FILTER_COUNT;) {
        if (--q->unplaced == 0)
            return true;
        candidate_count_task(&c, &q->probe);
        c.service_tasks++;
        filter = takes_one ? FILTER_HOST_PORT : filter_refusal(q->p, &q->probe, &c, AFTER_STOPS);
    }
    q->refused[filter]++;
    return false;
}

static bool fits_anywhere(struct question *q, const struct service *s)
{
    const struct objects_view nodes = plan_all(q->p, OBJECT_NODE);

    memset(q->refused, 0, sizeof(q->refused));
    q->needs_no_more = false;
    q->unplaced = 1 + count_unplaced(q->p, s);
    for (size_t i = 0; i < nodes.count; i++)
        if (fill(q, object_node(nodes.items[i])))
            return true;
    return false;
}

/* Whether the volume may go where the task fits, after its holder has refused the task. A mirror takes
 * over for a task that waits. And a user who excludes the holder moves or unbinds the volume next,
 * for which the task has to stop. A holder that is paused or drained keeps its working task. */
static bool volume_may_follow(const struct question *q, const struct node *holder)
{
    return q->claim != NULL && (volume_is_mirrored(q->claim) || q->refused[FILTER_CONSTRAINT] > 0 ||
                                (holder != NULL && node_is_down(holder)));
}

static bool fits_alone(struct plan *p, const struct service *s, const struct task *old,
                       struct errmsg *why)
{
    /* With the old task's ID, the probe does not clash with that task's ports. */
    struct question q = { .p = p,
                          .old = old,
                          .probe = { .id = old->id,
                                     .service_id = s->id,
                                     .slot = old->slot,
                                     .spec = s->spec.task,
                                     .labels = s->spec.labels,
                                     .ports = s->endpoint.ports },
                          .claim = find_claim(p, s, old),
                          .unplaced = 1 };
    const struct node *home = plan_get_node(p, q.claim != NULL ? &q.claim->node_id : &old->node_id);
    const bool is_tied = q.claim != NULL || service_is_global(&s->spec);

    q.needs_no_more = needs_no_more(&q.probe, old);
    if (home != NULL && (is_tied || q.needs_no_more) && fill(&q, home))
        return true;
    if ((!is_tied || volume_may_follow(&q, home)) && fits_anywhere(&q, s))
        return true;
    schedule_advise(q.refused, q.claim, why);
    return false;
}

/* --- Services that exchange their places, such as two host ports. Each is held by the other's old task. */

static bool is_outdated(const struct service *s, const struct task *t)
{
    return task_is_live(t) && task_holds_resources(t) && t->spec_version < s->spec_version;
}

static void assume_stopped(struct plan *what_if, const struct task *t)
{
    struct task *edited = plan_edit_task(what_if, &t->id);

    if (edited != NULL)
        edited->desired_state = TASK_SHUTDOWN;
}

static bool could_begin(struct plan *what_if, const struct service *s)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, what_if->store, &s->id, t)
        if (is_outdated(s, t))
            return fits_alone(what_if, s, t, &(struct errmsg){ "" });
    return false;
}

/* Assumes that `old` and the outdated tasks of the partners have stopped. Returns the index of a
 * partner that would still be held, or `count`. */
static size_t try_exchange(struct plan *what_if, const struct task *old,
                           const struct service *const *partners, size_t count)
{
    struct store_iter it;
    size_t held = 0;

    assume_stopped(what_if, old);
    for (size_t i = 0; i < count; i++)
        STORE_EACH_OF_SERVICE (&it, what_if->store, &partners[i]->id, t)
            if (is_outdated(partners[i], t))
                assume_stopped(what_if, t);
    while (held < count && could_begin(what_if, partners[held]))
        held++;
    return held;
}

static bool fits_by_exchange(struct plan *p, const struct service *s, const struct task *old)
{
    const struct service *partners[PARTNERS_MAX];
    struct store_iter it;
    size_t count = 0;
    bool fits = false;

    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, other)
        if (count < PARTNERS_MAX && update_obstacle(other) != NULL &&
            !update_awaits_member(other) && !id_equal(&other->id, &s->id) &&
            other->update_status->state != UPDATE_PAUSED &&
            other->update_status->state != UPDATE_ROLLBACK_PAUSED)
            partners[count++] = other;
    while (count > 0 && p->err == 0 && store_task(p->store, &old->id) != NULL) {
        struct plan what_if; /* never stored */
        size_t held;

        plan_init(&what_if, p->store, p->now, NULL);
        held = try_exchange(&what_if, old, partners, count);
        fits = held == count && fits_alone(&what_if, s, old, &(struct errmsg){ "" });
        p->err = what_if.err;
        plan_deinit(&what_if);
        if (held == count)
            break;
        partners[held] = partners[--count];
    }
    return fits;
}

bool schedule_fits_successor(struct plan *p, const struct service *s, const struct task *old,
                             struct errmsg *why)
{
    struct errmsg obstacle = { "" };

    if (fits_alone(p, s, old, &obstacle) || fits_by_exchange(p, s, old))
        return true;
    *why = obstacle;
    return false;
}

/* --- Before a deploy */

/* That is how users stop a global service, so it is not held. */
static int warn_of_global(const struct store *store, const struct service *live,
                          const struct service_spec *spec, struct str_list *out)
{
    struct store_iter it;
    bool runs = false;

    if (spec->task.placement == NULL)
        return 0;
    STORE_EACH (&it, store, OBJECT_NODE, struct node, n)
        if (constraints_hold(&spec->task.placement->constraints, n))
            return 0;
    STORE_EACH_OF_SERVICE (&it, store, &live->id, t)
        runs = runs || task_is_live(t);
    return runs ? str_list_append(out, "no node meets its constraints, so all its tasks will stop; "
                                       "correct its constraints, or the nodes' labels")
                : 0;
}

int successor_warn(const struct store *store, const struct service_spec *spec, struct str_list *out)
{
    const struct service *live = object_service(store_find_name(store, OBJECT_SERVICE, spec->name));
    struct errmsg why = { "" };
    struct store_iter it;
    struct service next; /* borrows */
    struct plan p;
    int rc;

    if (live != NULL && spec->mode.global != NULL)
        return warn_of_global(store, live, spec, out);
    if (live == NULL || spec->mode.replicated == NULL ||
        service_replicas(spec) < service_replicas(&live->spec) ||
        fields_equal(&task_spec_type, &spec->task, &live->spec.task))
        return 0;
    next = *live;
    next.spec = *spec;
    next.spec_version++;
    next.endpoint.ports = spec->endpoint == NULL ? (struct port_list){ 0 } : spec->endpoint->ports;
    plan_init(&p, store, (struct control_time){ 0 }, NULL); /* only for reading */
    STORE_EACH_OF_SERVICE (&it, store, &live->id, t)
        if (task_is_live(t) && task_holds_resources(t)) {
            if (!schedule_fits_successor(&p, &next, t, &why))
                (void)errmsg_prefix(&why, 0,
                                    "its update will wait, and leave the old tasks running");
            break;
        }
    rc = p.err;
    plan_deinit(&p);
    return rc < 0 || why.text[0] == '\0' ? rc : str_list_append(out, why.text);
}
