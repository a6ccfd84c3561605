/* node/manager/control/schedule/room.c - Decides whether a task gets room on the node where it wants to
 * stay, now or when tasks there have stopped. */
#include "node/manager/control/schedule/impl.h"

/* Whether `other` still needs its room after the stops, if `t` gets there by `how`. The room of another
 * slot is no reason to spare the predecessor: that slot's replacement may not have claimed it yet. */
static bool keeps_room(const struct task *other, const struct task *t, const struct home *h,
                       enum homing how)
{
    if (id_is_none(&other->node_id)) /* it has claimed the room */
        return task_is_live(other);
    if (!task_holds_resources(other))
        return false;
    if (task_is_live(other))
        return how == WAITS || !id_equal(&other->id, &h->predecessor_id);
    return how == WAITS && task_target(other) == TASK_SHUTDOWN && other->slot != t->slot &&
           id_equal(&other->service_id, &t->service_id);
}

/* Recounts `c` as it will be when its stopping tasks have ended; with STOPS_FIRST, the predecessor too. */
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

/* Other tasks get only what `t` will leave over. */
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

    c.ignores_drain = h->move_has_failed;
    if (h->has_volume)
        c.service_tasks -= c.replaced; /* with start-first, the two are one replica */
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
