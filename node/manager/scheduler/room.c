/* Decides whether a new task fits on its home, the node of its predecessor (home.c). The room that
 * the task needs is often still occupied by the task that it replaces. The possible answers are:
 *
 *     STAYS         the task fits now
 *     WAITS         it will fit when tasks that are already stopping have ended
 *     STOPS_FIRST   it will fit only if its predecessor stops too
 *     MOVES         it does not fit, or has no reason to wait */
#include "node/manager/scheduler/impl.h"

/* Returns whether task `other` will still occupy resources on the node when `t` starts there. `how`
 * says whether `t` only waits for stopping tasks (WAITS), or also stops its predecessor
 * (STOPS_FIRST). */
static bool keeps_room(const struct task *other, const struct task *t, const struct home *h,
                       enum homing how)
{
    /* A task without a node is listed here because it has reserved room with claim_room(). */
    if (id_is_none(&other->node_id))
        return task_is_live(other);
    if (!task_holds_resources(other))
        return false;
    if (task_is_live(other))
        return how == WAITS || !id_equal(&other->id, &h->predecessor_id);
    /* `other` is stopping, so its resources normally count as free. The exception is a task in
     * another slot of the same service: its replacement will need those resources, but may not have
     * reserved them yet. `t` must not take them merely to keep its own predecessor running. */
    return how == WAITS && task_target(other) == TASK_SHUTDOWN && other->slot != t->slot &&
           id_equal(&other->service_id, &t->service_id);
}

/* Returns whether `t` fits once the stopping tasks have ended and, with STOPS_FIRST, its
 * predecessor too. Overwrites the free resources in `c`, which must be a copy of the candidate. */
static bool fits_after_stops(struct plan *p, const struct task *t, const struct home *h,
                             enum homing how, struct candidate *c)
{
    struct node_iter it;

    c->cpus_left = c->node->description.resources.nano_cpus;
    c->memory_left = c->node->description.resources.memory_bytes;
    generic_pool_init(&c->generic, p, c->node);
    for (const struct task *other = candidate_first_task(p, c, &it); other != NULL;
         other = candidate_next_task(p, &it))
        if (keeps_room(other, t, h, how))
            candidate_count_task(c, other);
    return filter_refusal(p, t, c, AFTER_STOPS) == FILTER_COUNT;
}

/* Reserves the resources that `t` is waiting for. Otherwise another task could take them, and `t`
 * would have to run on a node without its volume, or not at all. */
static void claim_room(struct plan *p, struct candidate *c, const struct candidate *after,
                       const struct task *t)
{
    const struct resources *r = reservations(t);

    if (r == NULL)
        return;
    candidate_add_arrival(p, c, t);
    c->cpus_left = MIN(c->cpus_left, after->cpus_left - r->nano_cpus);
    c->memory_left = MIN(c->memory_left, after->memory_left - r->memory_bytes);
    c->block->has_best = false;
}

enum homing room_at_home(struct plan *p, const struct task *t, const struct home *h,
                         enum filter *out_refusal)
{
    const struct task *old = plan_get_task(p, &h->predecessor_id);
    struct candidate c = *h->candidate;
    enum homing how;

    c.ignores_drain = h->ignores_drain;
    if (h->has_volume) {
        c.service_tasks -= c.replaced;  /* the old and the new task count as one replica */
        c.entitlement = TAKES_ANY_ROOM; /* no other node has the task's data */
    }
    *out_refusal = refusal(p, t, &c);
    if (*out_refusal == FILTER_COUNT)
        return STAYS;
    if (!h->has_volume && !h->predecessor_stops)
        return MOVES;
    if (old != NULL && task_is_live(old) && fits_after_stops(p, t, h, WAITS, &c))
        how = WAITS;
    else if (fits_after_stops(p, t, h, STOPS_FIRST, &c))
        how = STOPS_FIRST;
    else
        return MOVES;
    if (h->has_volume)
        claim_room(p, h->candidate, &c, t);
    return how;
}

bool schedule_fits_instead(struct schedule *s, struct plan *p, const struct task *t,
                           const struct task *leaving)
{
    const struct home h = { .predecessor_id = leaving->id };
    struct candidate c;

    schedule_prepare(s, p, t);
    c = *schedule_candidate(s, &leaving->node_id);
    return fits_after_stops(p, t, &h, STOPS_FIRST, &c);
}
