/* Corrects stored times: an event in the future has happened now, and a deadline keeps the distance that it
 * had from the last change of its object. */
#include "node/manager/reconcile/times.h"

#include "node/manager/claims/claims.h"

#define TOLERANCE_NS (60 * (wall_ns)NS_PER_S)
#define NEVER_SET_NS (INT64_C(365) * 24 * 3600 * 1000000000) /* before the cluster's creation */

bool times_is_ahead(wall_ns time, wall_ns now)
{
    return time > now + TOLERANCE_NS;
}

/* A node repeats a status that its row does not have, so an end keeps its time, also once the node's has
 * become possible. */
wall_ns times_of_status(const struct task *t, const struct task_status *reported, wall_ns now)
{
    bool is_possible = !times_is_ahead(reported->timestamp, now) &&
                       !times_is_ahead(t->created_at, reported->timestamp) &&
                       reported->timestamp >= t->running_since;

    if (reported->state == t->status.state &&
        (!is_possible || task_state_is_terminal(reported->state)))
        return t->status.timestamp;
    return is_possible ? reported->timestamp : now;
}

struct correction {
    wall_ns now, updated_at;
};

static void correct_event(struct correction c, wall_ns *time)
{
    if (times_is_ahead(*time, c.now))
        *time = c.now;
}

static void correct_deadline(struct correction c, wall_ns *time)
{
    if (*time > c.now)
        *time = c.now + MAX(*time - c.updated_at, 0);
}

static void correct_task(struct correction c, struct task *t)
{
    if (t->status.state != TASK_RUNNING)
        correct_event(c, &t->status.timestamp);
    correct_event(c, &t->running_since);
    correct_event(c, &t->succession.since);
    correct_deadline(c, &t->start_after);
    correct_deadline(c, &t->leave_by);
}

static void correct_service(struct correction c, struct service *s)
{
    correct_event(c, &s->move_failed_at);
    for (size_t i = 0; i < s->revisions.count; i++)
        if (s->revisions.items[i].outcome == OUTCOME_IN_PROGRESS)
            correct_event(c, &s->revisions.items[i].made_at);
    if (s->update_status != NULL && s->update_status->completed_at == 0) {
        correct_event(c, &s->update_status->started_at);
        correct_event(c, &s->update_status->progressed_at);
    }
}

static void correct_stack(struct correction c, struct stack *st)
{
    for (size_t i = 0; i < st->deploy.steps.count; i++)
        correct_event(c, &st->deploy.steps.items[i].progressed_at);
}

static void correct_volume(struct correction c, struct volume *v)
{
    const struct volume_times times = volume_times(v);

    for (size_t i = 0; i < ARRAY_LEN(times.events); i++)
        if (times.events[i] != NULL)
            correct_event(c, times.events[i]);
    for (size_t i = 0; i < ARRAY_LEN(times.deadlines); i++)
        correct_deadline(c, times.deadlines[i]);
}

static void correct(struct plan *p, unsigned kind, const struct object *o)
{
    const struct correction c = { p->now.wall, o->updated_at };
    void *edited = plan_edit(p, kind, &o->id);

    if (edited == NULL)
        return;
    if (kind == OBJECT_TASK)
        correct_task(c, edited);
    else if (kind == OBJECT_SERVICE)
        correct_service(c, edited);
    else if (kind == OBJECT_STACK)
        correct_stack(c, edited);
    else if (kind == OBJECT_VOLUME)
        correct_volume(c, edited);
    else
        correct_event(c, &((struct node *)edited)->status.since);
}

void times_reconcile(struct plan *p)
{
    static const unsigned kinds[] = { OBJECT_VOLUME, OBJECT_NODE, OBJECT_STACK, OBJECT_SERVICE,
                                      OBJECT_TASK };
    struct store_iter it;

    if (p->now.wall + NEVER_SET_NS < store_the_cluster(p->store)->created_at)
        return; /* the stored times are the right ones */
    for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
        for (const struct object *o = store_first_stored(p->store, kinds[i], &it); o != NULL;
             o = store_next(&it))
            if (times_is_ahead(o->updated_at, p->now.wall))
                correct(p, kinds[i], o);
}
