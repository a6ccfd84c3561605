/* node/manager/scheduler/schedule.c - Chooses a node for each task that waits for one, by the rules
 * in schedule.h. */
#include "node/manager/scheduler/schedule.h"

#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "node/manager/claims/claims.h"
#include "node/manager/plan/leave.h"
#include "node/manager/scheduler/impl.h"
#include "node/manager/scheduler/mirror_pair.h"
#include "node/manager/scheduler/reason.h"

/* --- Scores */

static int compare_holders(const struct schedule *s, const struct candidate *a,
                           const struct candidate *b)
{
    const struct pair_rating *x = &s->holders[a - s->candidates],
                             *y = &s->holders[b - s->candidates];
    const int order = pair_compare(x, y);

    return order != 0 ? order : (x->held > y->held) - (x->held < y->held);
}

/* Ranks two nodes as schedule.h describes, up to the number of the service's own tasks. The
 * result is negative if `a` is the better node. */
static int compare_shares(const struct schedule *s, const struct candidate *a,
                          const struct candidate *b)
{
    size_t x = a->service_tasks - a->replaced, y = b->service_tasks - b->replaced;
    const int order = s->holders == NULL ? 0 : compare_holders(s, a, b);

    if (candidate_keeps_failing(a) != candidate_keeps_failing(b))
        return candidate_keeps_failing(a) ? 1 : -1;
    if (s->has_members && (x == 0) != (y == 0) &&
        (s->holders == NULL || s->holders[a - s->candidates].holder_lacks_room ==
                                   s->holders[b - s->candidates].holder_lacks_room))
        return x == 0 ? -1 : 1;
    if (order != 0)
        return order;
    for (size_t d = 0; d < s->preferences; d++)
        if (*a->spread[d] != *b->spread[d])
            return *a->spread[d] < *b->spread[d] ? -1 : 1;
    return (x > y) - (x < y);
}

/* Like compare_shares(), but breaks a tie by the number of tasks of all services. */
static int compare_loads(const struct schedule *s, const struct candidate *a,
                         const struct candidate *b)
{
    size_t x = a->tasks - MIN(a->replaced, a->tasks), y = b->tasks - MIN(b->replaced, b->tasks);
    int order = compare_shares(s, a, b);

    return order != 0 ? order : (x > y) - (x < y);
}

static bool is_better(const struct schedule *s, const struct candidate *a,
                      const struct candidate *b)
{
    int order = compare_loads(s, a, b);

    if (a == s->shunned || b == s->shunned)
        return b == s->shunned;
    if (order != 0)
        return order < 0;
    /* The lower ID breaks the last tie; the candidates are sorted by ID. */
    return a->memory_left != b->memory_left ? a->memory_left > b->memory_left : a < b;
}

static struct candidate *best_of_block(const struct schedule *s, struct plan *p,
                                       const struct task *t, struct block *b)
{
    if (b->has_best)
        return b->best;
    b->has_best = true;
    b->has_refused = false;
    b->best = NULL;
    for (struct candidate *c = b->first; c != NULL; c = c->next)
        if ((b->best == NULL || is_better(s, c, b->best)) && refusal(p, t, c) == FILTER_COUNT)
            b->best = c;
    return b->best;
}

/* Makes `c` rank below all other nodes, or no node if `c` is NULL. The cached best nodes of the
 * affected blocks become invalid. */
static void set_shunned(struct schedule *s, const struct candidate *c)
{
    if (s->shunned != NULL)
        s->shunned->block->has_best = false;
    if (c != NULL)
        c->block->has_best = false;
    s->shunned = c;
}

/* Returns the best node that passes the filters, or NULL. `shunned`, which may be NULL, is
 * chosen only if no other node passes. */
static struct candidate *best_of_all(struct schedule *s, struct plan *p, const struct task *t,
                                     const struct candidate *shunned)
{
    struct candidate *best = NULL;

    set_shunned(s, shunned);
    for (size_t i = 0; i < s->block_count; i++) {
        struct candidate *c = best_of_block(s, p, t, &s->blocks[i]);

        if (c != NULL && (best == NULL || is_better(s, c, best)))
            best = c;
    }
    set_shunned(s, NULL);
    return best;
}

/* Returns the best node if the task may use the room that nodes keep free for failovers
 * (failover_room.c), or NULL. This is the last resort for a replacement or a job: keeping
 * existing work running matters more than a failover that may never come. */
static struct candidate *best_with_standby_room(struct schedule *s, struct plan *p,
                                                const struct task *t)
{
    struct candidate *best = NULL;

    for (struct candidate *c = s->candidates; c < s->candidates + s->candidate_count; c++) {
        struct candidate entitled = *c;

        entitled.entitlement = TAKES_STANDBY_ROOM;
        if (refusal(p, t, &entitled) == FILTER_COUNT && (best == NULL || is_better(s, c, best)))
            best = c;
    }
    return best;
}

struct choice {
    struct candidate *candidate; /* NULL: no node suits */
    enum homing how;
    enum filter refusal; /* why the task's home or holder was excluded */
    bool is_held;        /* by its binds, or for a reboot: no other node is considered */
};

/* Returns whether the task should leave its home for the node `to`. It never leaves its volume.
 * If the home has the images already, the tasks of other services are not counted: a lower load
 * alone is not worth fetching the images again. */
static bool is_worth_moving(const struct schedule *s, const struct home *h,
                            const struct candidate *to)
{
    if (h->has_volume || h->returns || to == NULL)
        return false;
    return (h->has_images ? compare_shares(s, to, h->candidate)
                          : compare_loads(s, to, h->candidate)) < 0;
}

/* Returns whether the task waits for its home, rather than run without the files of its binds. */
static bool is_held_by_binds(const struct home *h)
{
    return h->has_binds && h->candidate != NULL && h->candidate->misfit == FILTER_COUNT &&
           !node_is_down(h->candidate->node) && !node_is_drained(h->candidate->node);
}

/* For a task that the rebalancer exchanges for another: returns the best node other than the one that
 * it leaves, also if the task has to wait there until the other task has stopped. */
static struct choice choose_for_exchange(struct schedule *s, struct plan *p, const struct task *t,
                                         const struct id *left)
{
    struct choice best = { .how = MOVES };

    for (struct candidate *c = s->candidates; c < s->candidates + s->candidate_count; c++) {
        struct choice here = { .candidate = c };

        if (id_equal(&c->node->id, left) ||
            (best.candidate != NULL && !is_better(s, c, best.candidate)))
            continue;
        here.how = room_at_home(p, t, &(struct home){ .candidate = c, .predecessor_stops = true },
                                &here.refusal);
        if (here.how != MOVES)
            best = here;
    }
    return best;
}

/* Chooses the task's node. With a claim, only the holder is possible. The holder of a cache is
 * merely tried first, in the same way as a home. `h` is passed by value because it is changed
 * here. */
static struct choice choose_from(struct schedule *s, struct plan *p, const struct task *t,
                                 struct home h, const struct tying_volumes *tying)
{
    const struct volume *v = tying->volume != NULL ? tying->volume : tying->cache;
    const struct task *old = plan_get_task(p, &h.predecessor_id);
    struct choice c = { .how = MOVES, .refusal = FILTER_READY };

    if (t->rebalanced && v == NULL && old != NULL && !task_is_live(old)) {
        const struct choice other = choose_for_exchange(s, p, t, &old->node_id);

        if (other.candidate != NULL)
            return other;
    }
    /* On another node, a member without a volume might end up beside a second member. */
    if (tying->volume == NULL && s->has_members && old != NULL &&
        node_is_rebooting(p->store, &old->node_id))
        return (struct choice){ .how = MOVES, .refusal = FILTER_READY, .is_held = true };
    if (tying->volume == NULL && is_held_by_binds(&h)) {
        h.has_volume = true;
        c.how = room_at_home(p, t, &h, &c.refusal);
        c.candidate = c.how == MOVES ? NULL : h.candidate;
        c.is_held = true;
        return c;
    }
    if (tying->volume == NULL)
        c.candidate = best_of_all(s, p, t, h.shunned);
    else if (tying->apart != NULL || v->state == VOLUME_MISSING)
        return c;
    if (v != NULL) {
        h.candidate = schedule_candidate(s, &v->node_id);
        h.has_volume = true;
        h.ignores_drain = v == tying->volume && volume_outlasts_drain(v);
    }
    if (h.candidate == NULL || is_worth_moving(s, &h, c.candidate))
        return c;
    c.how = room_at_home(p, t, &h, &c.refusal);
    if (c.how != MOVES)
        c.candidate = h.candidate;
    return c;
}

static struct choice choose(struct schedule *s, struct plan *p, const struct task *t,
                            struct home *home, const struct tying_volumes *tying)
{
    bool was_kept = home != NULL && home->is_kept;
    struct choice c = { .how = MOVES };

    if (!id_is_none(&t->node_id)) {
        c.candidate = schedule_candidate(s, &t->node_id);
        if (c.candidate != NULL && refusal(p, t, c.candidate) != FILTER_COUNT)
            c.candidate = NULL;
        return c;
    }
    home_set_kept(s, home, /*is_kept=*/false);
    schedule_mark_replaced(s, t, MARK);
    c = choose_from(s, p, t, home == NULL ? (struct home){ .slot = t->slot } : *home, tying);
    if (c.candidate == NULL && tying->volume == NULL && !c.is_held && s->has_standby_room &&
        (t->job_iteration != NULL || (home != NULL && !id_is_none(&home->predecessor_id))))
        c.candidate = best_with_standby_room(s, p, t);
    schedule_mark_replaced(s, t, UNMARK);
    home_set_kept(s, home, was_kept && (c.how == WAITS || c.how == STOPS_FIRST));
    return c;
}

/* --- The ranking alone */

struct schedule *ranking_new(struct plan *p, const struct service *service)
{
    const struct placement *placement = service->spec.task.placement;
    struct schedule *s = schedule_new(p);

    if (s == NULL)
        return NULL;
    s->service = service->id;
    schedule_count_failures(s, p, &service->spec.task);
    if (placement != NULL && placement->preferences.count > 0)
        schedule_group_nodes(s, p, placement);
    return s;
}

struct candidate *ranking_add(struct schedule *s, const struct id *node)
{
    struct candidate *c = schedule_candidate(s, node);

    if (c == NULL)
        return NULL;
    c->service_tasks++;
    for (size_t d = 0; d < s->preferences; d++)
        ++*c->spread[d];
    return c;
}

void ranking_subtract(const struct schedule *s, struct candidate *c)
{
    if (c == NULL)
        return;
    c->service_tasks--;
    for (size_t d = 0; d < s->preferences; d++)
        --*c->spread[d];
}

int ranking_compare(const struct schedule *s, const struct candidate *a, const struct candidate *b)
{
    return a == NULL || b == NULL ? (a == NULL) - (b == NULL) : compare_shares(s, a, b);
}

/* --- Placing */

static void place(const struct schedule *s, struct plan *p, const struct id *task_id,
                  struct candidate *c)
{
    struct task *t = plan_edit_task(p, task_id);

    if (t == NULL)
        return;
    CHECK(id_is_none(&t->node_id) || id_equal(&t->node_id, &c->node->id));
    t->node_id = c->node->id;
    generic_pool_assign(&c->generic, p, t);
    t->status.state = TASK_ASSIGNED;
    t->status.timestamp = p->now.wall;
    if (str_set(&t->status.message, "scheduler assigned task to node") < 0 ||
        str_set(&t->status.err, NULL) < 0)
        p->err = -ENOMEM;
    c->service_tasks++;
    for (size_t d = 0; d < s->preferences; d++)
        ++*c->spread[d];
    failover_room_enter(p, c, t);
    candidate_count_task(c, t);
    candidate_add_arrival(p, c, t);
    c->block->has_best = false;
}

/* Lets the task wait for room on its home. If the node has no room for both the old and the new
 * task, the old task is stopped first, even in a start-first update: staying with the data
 * matters more than avoiding a gap. */
static void wait_at_home(struct plan *p, const struct task *t, const struct home *h,
                         const struct choice *c)
{
    const struct task *old = h == NULL ? NULL : plan_get_task(p, &h->predecessor_id);

    schedule_set_waiting(p, &t->id, c->candidate->node);
    if (c->how == STOPS_FIRST && old != NULL && task_is_live(old))
        task_shut(p, &h->predecessor_id, TASK_SHUTDOWN);
}

static void count_refusals(const struct schedule *s, struct plan *p, const struct task *t,
                           struct block *b, size_t *refused)
{
    /* This call clears `has_refused` if the block has changed since its refusals were counted. */
    (void)best_of_block(s, p, t, b);
    if (!b->has_refused) {
        b->has_refused = true;
        memset(b->refused, 0, sizeof(b->refused));
        for (const struct candidate *c = b->first; c != NULL; c = c->next)
            b->refused[refusal(p, t, c)]++;
    }
    for (enum filter f = FILTER_READY; f <= FILTER_COUNT; f++)
        refused[f] += b->refused[f];
}

static void refuse_everywhere(struct schedule *s, struct plan *p, const struct task *t)
{
    const struct candidate *own = schedule_candidate(s, &t->node_id);
    size_t refused[FILTER_COUNT + 1] = { 0 };

    if (own != NULL)
        refused[refusal(p, t, own)]++;
    for (size_t i = 0; i < s->block_count && id_is_none(&t->node_id); i++)
        count_refusals(s, p, t, &s->blocks[i], refused);
    schedule_set_reason(p, &t->id, refused);
}

static void decide(struct schedule *s, struct plan *p, const struct task *t)
{
    struct home *home;
    struct choice c;
    struct tying_volumes tying;

    if (task_wait_for_move(p, t))
        return;
    schedule_prepare(s, p, t);
    if (schedule_hold_for_stray(p, t))
        return;
    home = home_of(s, t);
    tying = tying_volumes_of(s, p, t, home);
    c = choose(s, p, t, home, &tying);
    if (c.candidate == NULL && tying.volume != NULL) {
        schedule_set_tied(p, t, tying.volume, tying.apart, c.refusal);
    } else if (c.candidate == NULL && c.is_held) {
        size_t refused[FILTER_COUNT + 1] = { 0 };

        refused[c.refusal] = 1;
        schedule_set_reason(p, &t->id, refused);
    } else if (c.candidate == NULL) {
        refuse_everywhere(s, p, t);
    } else if (c.how == WAITS || c.how == STOPS_FIRST) {
        wait_at_home(p, t, home, &c);
    } else {
        for (size_t i = 0; i < tying.wanted.count; i++) {
            const struct wanted_volume sized =
                mirror_size_at_first(p, &tying.wanted.items[i], c.candidate->node);

            volume_follow_label(p, &sized, c.candidate->node);
        }
        if (tying.wanted.count > 0 && task_wait_for_move(p, t))
            return;
        place(s, p, &t->id, c.candidate);
        for (size_t i = 0; i < tying.wanted.count; i++)
            (void)volume_claim_for(p, &t->id,
                                   &tying.wanted.items[i]); /* p->err says if it failed */
    }
}

static bool waits_for_its_volume(struct plan *p, const struct task *t)
{
    return schedule_is_waiting(t) && task_is_live(t) && volumes_of_task(p, t).count > 0;
}

static void serve(struct schedule *s, struct plan *p, const struct task *stored)
{
    const struct task *t = schedule_is_waiting(stored) ? plan_get_task(p, &stored->id) : NULL;

    if (t != NULL && waits_for_its_volume(p, t) && store_service(p->store, &t->service_id) != NULL)
        decide(s, p, t);
}

/* Schedules the tasks that already wait for room at their volumes, so that they get or reserve
 * that room before any other task of the pass. The service `current` comes last, so that its
 * counts are those that stay cached. The counts of another service would become stale when that
 * service is reconciled later in the pass. */
static void serve_waiting(struct schedule *s, struct plan *p, const struct id *current)
{
    struct store_iter it;

    s->has_served_waiting = true;
    for (const struct object *o = store_first_unassigned(p->store, &it); o != NULL;
         o = store_next(&it))
        if (!id_equal(&object_task(o)->service_id, current))
            serve(s, p, object_task(o));
    schedule_count_service(s, p, current);
    for (const struct object *o = store_first_unassigned(p->store, &it); o != NULL;
         o = store_next(&it))
        if (id_equal(&object_task(o)->service_id, current))
            serve(s, p, object_task(o));
}

void schedule_task(struct schedule *s, struct plan *p, const struct id *task_id)
{
    const struct task *t = plan_get_task(p, task_id);

    if (t != NULL && !s->has_served_waiting) {
        serve_waiting(s, p, &t->service_id);
        t = plan_get_task(p, task_id);
    }
    if (t != NULL && t->status.state == TASK_PENDING && !waits_for_its_volume(p, t))
        decide(s, p, t);
}
