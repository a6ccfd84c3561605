/* Keeps the reservations of a task with a mirrored volume free on the node to which it would fail over.
 *
 * A node keeps two kinds of room:
 *
 *     standby    for the tasks whose mirrors it has. Only one machine is expected to fail, so this is the most
 *                that the tasks of any one holder need.
 *     awaited    for the tasks that are about to arrive: the node has become their holder, or their holder
 *                is down. The other tasks of a lost node are placed sooner, and must not take this room.
 *
 * A task that a volume ties to the node may take both. Standby room is also the last resort of replacements,
 * jobs and global services. The volume then no longer counts as protected. */
#include <errno.h>

#include "node/manager/claims/claims.h"
#include "node/manager/plan/leave.h"
#include "node/manager/scheduler/impl.h"

typedef void (*visit_task)(void *ctx, const struct task *t, const struct volume *v);

/* Returns whether the task has ended, or is on a lost node and has a replacement. A task on a
 * lost node stays live until its replacement has a node, and counting both would keep the room
 * twice. */
static bool is_being_replaced(struct plan *p, const struct task *t, const struct tasks_view *all)
{
    for (size_t i = 0; task_is_dead(p, t) && i < all->count; i++)
        if (all->items[i]->slot == t->slot && task_is_live(all->items[i]) &&
            !task_is_dead(p, all->items[i]))
            return true;
    return task_state_is_terminal(t->status.state);
}

/* Visits each task that is meant to run, and has both reservations and a mirrored volume. */
static void each_mirrored_task(struct plan *p, visit_task visit, void *ctx)
{
    struct store_iter it;

    if (store_count(p->store, OBJECT_VOLUME) == 0)
        return;
    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s) {
        struct tasks_view tasks = { 0 };

        if (s->spec.task.resources != NULL && s->spec.task.resources->reservations != NULL &&
            service_claims_volumes(p, s))
            tasks = plan_tasks_of_service(p, &s->id);
        for (size_t i = 0; i < tasks.count; i++) {
            const struct task *t = tasks.items[i];
            const bool counts = task_is_live(t) && !is_being_replaced(p, t, &tasks);
            const struct volume *v = counts ? task_mirrored_volume(p, t) : NULL;

            if (v != NULL)
                visit(ctx, t, v);
        }
    }
}

/* Room for a task that is larger than the whole node would only keep other tasks away. */
static void add_task(struct reserved *sum, const struct task *t, const struct node *n)
{
    const struct resources *r = reservations(t), *has = &n->description.resources;

    if (r == NULL || r->nano_cpus > has->nano_cpus || r->memory_bytes > has->memory_bytes)
        return;
    sum->cpus += MIN(r->nano_cpus, has->nano_cpus - sum->cpus);
    sum->memory += MIN(r->memory_bytes, has->memory_bytes - sum->memory);
}

/* --- For the scheduler */

/* What the tasks of one holder need on one mirror's node. */
struct need {
    const struct candidate *holder, *mirror;
    struct reserved sum;
    struct need *next;
};

struct keeping {
    struct schedule *s;
    struct plan *p;
    struct need *needs; /* in the plan's arena */
};

static void keep_standby(struct keeping *k, const struct task *t, const struct candidate *holder,
                         struct candidate *mirror)
{
    struct need *need = k->needs;

    while (need != NULL && (need->holder != holder || need->mirror != mirror))
        need = need->next;
    if (need == NULL) {
        if ((need = arena_alloc(&k->p->arena, 1, sizeof(*need))) == NULL) {
            k->p->err = -ENOMEM;
            return;
        }
        *need = (struct need){ holder, mirror, .next = k->needs };
        k->needs = need;
    }
    add_task(&need->sum, t, mirror->node);
    mirror->standby.cpus = MAX(mirror->standby.cpus, need->sum.cpus);
    mirror->standby.memory = MAX(mirror->standby.memory, need->sum.memory);
    k->s->has_standby_room = true;
}

static void keep(void *keeping, const struct task *t, const struct volume *v)
{
    struct keeping *k = keeping;
    struct candidate *holder = schedule_candidate(k->s, &v->node_id);
    struct candidate *mirror = schedule_candidate(k->s, volume_mirror_node(v));

    if (holder == NULL || node_is_down(holder->node)) {
        /* Without a mirror in sync, no failover is coming. */
        if (mirror != NULL && volume_has_two_copies(v))
            add_task(&mirror->awaited, t, mirror->node);
        return;
    }
    if (!id_equal(&t->node_id, &v->node_id))
        add_task(&holder->awaited, t, holder->node);
    if (mirror != NULL)
        keep_standby(k, t, holder, mirror);
}

void failover_room_keep(struct schedule *s, struct plan *p)
{
    each_mirrored_task(p, keep, &(struct keeping){ s, p, NULL });
}

void failover_room_enter(struct plan *p, struct candidate *c, const struct task *t)
{
    const struct resources *r = reservations(t);

    if (r == NULL || task_mirrored_volume(p, t) == NULL)
        return;
    c->awaited.cpus -= MIN(c->awaited.cpus, r->nano_cpus);
    c->awaited.memory -= MIN(c->awaited.memory, r->memory_bytes);
}

/* Subtracts the kept room from the free amount, but not below 0. A negative result would exclude
 * even a task that reserves nothing. */
static int64_t without(int64_t left, int64_t kept)
{
    return left <= 0 ? left : MAX(left - kept, 0);
}

struct reserved failover_room_left(const struct candidate *c, const struct task *t)
{
    const bool is_global = t->slot == 0 && !id_is_none(&t->node_id);
    struct reserved left = { c->cpus_left, c->memory_left };

    if (c->entitlement < TAKES_ANY_ROOM)
        left = (struct reserved){ without(left.cpus, c->awaited.cpus),
                                  without(left.memory, c->awaited.memory) };
    if (c->entitlement < TAKES_STANDBY_ROOM && !is_global)
        left = (struct reserved){ without(left.cpus, c->standby.cpus),
                                  without(left.memory, c->standby.memory) };
    return left;
}

/* --- For one group */

struct others {
    struct candidate *candidate;
    const struct group *group;
    const struct id *holder; /* the holder that is assumed to be lost; NULL: none */
};

static void count_other(void *others, const struct task *t, const struct volume *v)
{
    const struct others *o = others;
    const struct id *node = &o->candidate->node->id;
    const bool is_arriving =
        id_equal(&v->node_id, node) && !id_equal(&t->node_id, node) &&
        (id_is_none(&t->node_id) || task_volume_find(&t->volumes, v->name) != NULL);
    const bool would_arrive = o->holder != NULL && id_equal(&v->node_id, o->holder) &&
                              id_equal(volume_mirror_node(v), node);

    if ((is_arriving || would_arrive) && !group_has(o->group, v))
        add_task(&o->candidate->awaited, t, o->candidate->node);
}

void failover_room_count_others(struct plan *p, struct candidate *c, const struct group *g,
                                const struct id *lost)
{
    each_mirrored_task(p, count_other, &(struct others){ c, g, lost });
}
