/* Records what works on a node before its reboot, and tells afterwards whether all of that works again.
 *
 * Only what worked before counts. Otherwise one broken service would stop every reboot. */
#include "base/err.h"
#include "node/manager/claims/claims.h"
#include "node/manager/maintenance/impl.h"
#include "node/manager/plan/leave.h"

struct task_counts {
    uint64_t ready, wanted;
};

static struct task_counts count_tasks(const struct store *store, const struct service *s)
{
    const struct restart_policy *restart = s->spec.task.restart;
    const struct replicated *replicated = s->spec.mode.replicated;
    struct task_counts counts = { 0 };
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, store, &s->id, t) {
        counts.ready += task_is_live(t) && task_is_ready(t);
        counts.wanted += task_is_live(t) && t->status.state != TASK_COMPLETE;
    }
    /* Between two attempts, a slot may be without a task. */
    if (replicated != NULL && replicated->replicas != NULL &&
        (restart == NULL || restart->condition == RESTART_ANY))
        counts.wanted = *replicated->replicas;
    return counts;
}

static bool is_noted(const struct node_step *v, const struct id *id)
{
    for (size_t i = 0; i < v->displaced.count; i++)
        if (id_equal(&v->displaced.items[i].id, id))
            return true;
    return false;
}

static void add(struct round *r, struct node_step *v, struct displaced d)
{
    struct displaced *added;

    if (v->displaced.count == DISPLACED_MAX)
        return;
    if ((added = LIST_ADD(&v->displaced)) == NULL)
        r->err = -ENOMEM;
    else
        *added = d;
}

void displaced_note(struct round *r, struct node_step *v)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, r->store, &v->node_id, t) {
        const struct service *s = store_service(r->store, &t->service_id);

        if (s != NULL && !service_is_job(&s->spec) && task_is_live(t) && task_is_ready(t) &&
            !is_noted(v, &s->id))
            add(r, v, (struct displaced){ s->id, count_tasks(r->store, s).ready });
    }
    STORE_EACH (&it, r->store, OBJECT_VOLUME, struct volume, volume)
        if (volume_is_mirrored(volume) && volume_has_two_copies(volume) &&
            (id_equal(&volume->node_id, &v->node_id) ||
             id_equal(volume_mirror_node(volume), &v->node_id)))
            add(r, v, (struct displaced){ .id = volume->id });
}

uint64_t displaced_left(const struct round *r, const struct node_step *v, struct errmsg *what)
{
    uint64_t left = 0;

    for (size_t i = 0; i < v->displaced.count; i++) {
        const struct displaced *d = &v->displaced.items[i];
        const struct service *s = store_service(r->store, &d->id);
        const struct volume *volume = store_volume(r->store, &d->id);
        const struct task_counts counts =
            s == NULL ? (struct task_counts){ 0 } : count_tasks(r->store, s);

        if (s != NULL && counts.ready < MIN(d->tasks, counts.wanted)) {
            if (left == 0)
                errmsg_set(what, 0, "service %s is not healthy again", s->spec.name);
            left += MIN(d->tasks, counts.wanted) - counts.ready;
        } else if (volume_is_mirrored(volume) && volume_lacks_copy(volume)) {
            if (left == 0)
                errmsg_set(what, 0, "the mirror of volume %s is not yet back in sync",
                           volume->name);
            left += 1 + volume_left_to_copy(volume);
        }
    }
    return left;
}
