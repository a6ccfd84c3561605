/* Brings the volumes that one task mounts onto one holder, and their mirrors onto one other node.
 * Also moves a replica to that holder if it still runs on another node, with a separate local
 * directory in place of the mirrored volume.
 *
 * The holders of a stack's volumes are spread over the nodes, and services start one after the
 * other. So a service may mount two volumes that earlier services have claimed on different nodes.
 * Shoal moves one of them only if the service has `x-shoal: {survive: true}`, which leaves the
 * placement to Shoal. For any other service, the user has to move one of the volumes.
 *
 * Invariants:
 *   - Volumes that were gathered form one group, and move only together from then on. So two tasks never
 *     pull a volume back and forth.
 *   - The smaller data is what moves. */
#include <errno.h>

#include "node/manager/scheduler/reason.h"
#include "node/manager/storage/replication/mirror.h"
#include "node/shared/store/survey.h"

static bool may_move(const struct plan *p, const struct volume *v)
{
    return volume_is_mirrored(v) && volume_may_begin(p->store, v, ACTIVITY_UNASKED_MOVE) &&
           !volume_is_paused(v) && mirror_may_be_replaced(p, v) && !mirror_has_more_past(v->mirror);
}

/* Each attempt may interrupt the group's services, so a failed move is not repeated at once. */
static bool is_retry_due(struct plan *p, const struct volume *v)
{
    return str_is_empty(v->last_move.error) ||
           plan_is_due(p, v->last_move.ended_at + COPY_RETRY_NS);
}

/* Tries to move the group of `v` to the holder of `to`. Returns whether the move has begun. */
static bool move_group(struct plan *p, const struct volume *v, const struct volume *to)
{
    const struct id node = to->node_id;
    const struct group g = group_to_move(p, v);

    for (size_t i = 0; i < g.count; i++)
        if (!may_move(p, plan_get_volume(p, &g.volumes[i])))
            return false;
    if (!is_retry_due(p, v) ||
        check_move_target(p, &g, plan_get_node(p, &node), &(struct errmsg){ "" }) < 0)
        return false;
    (void)move_begin(p, &g, &(struct volume_move){ .copy.node_id = node });
    return true;
}

static void gather_for_task(struct plan *p, const struct task *t)
{
    const struct wanted_volumes all = volumes_of_task(p, t);
    const struct volume *first = NULL, *apart = NULL;

    for (size_t i = 0; i < all.count; i++) {
        const struct volume *v = all.items[i].is_cache ? NULL : volume_named(p, all.items[i].name);

        if (v == NULL)
            continue;
        if (!may_move(p, v))
            return;
        if (first == NULL)
            first = v;
        else if (!id_equal(&v->node_id, &first->node_id))
            apart = v;
    }
    if (apart == NULL)
        return;
    /* Move the smaller volume. If its group cannot move, for example because of a service's
     * constraint, try the opposite direction. */
    if (apart->size <= first->size)
        (void)(move_group(p, apart, first) || move_group(p, first, apart));
    else
        (void)(move_group(p, first, apart) || move_group(p, apart, first));
}

void gather_holders(struct plan *p)
{
    struct store_iter it;

    if (store_count(p->store, OBJECT_VOLUME) < 2)
        return;
    for (const struct object *o = store_first_unassigned(p->store, &it); o != NULL;
         o = store_next(&it)) {
        const struct task *t = object_task(o);
        const struct service *s = store_service(p->store, &t->service_id);

        if (task_is_live(t) && schedule_is_tied(t) && s != NULL && service_is_to_survive(&s->spec))
            gather_for_task(p, t);
    }
}

/* Adds the claim `v` to a task that runs on another node than the holder. The task is then stopped
 * as after a move, and its successor starts on the holder: see handover.h. */
static void join(struct plan *p, const struct id *task_id, const struct volume *v)
{
    struct task *t = plan_edit_task(p, task_id);
    struct task_volume used = { .id = v->id, .epoch = v->epoch }, *added;

    if (t == NULL)
        return;
    if (str_set(&used.name, v->name) == 0 && (added = LIST_ADD(&t->volumes)) != NULL) {
        *added = used;
        return;
    }
    str_clear(&used.name);
    p->err = -ENOMEM;
}

/* Returns whether a task of the service could start on the holder of `v`. If not, the service's
 * tasks keep running where they are. */
static bool suits_holder(struct plan *p, const struct service *s, const struct volume *v)
{
    struct id volume = v->id, service = s->id;
    const struct group alone = { &volume, &service, 1, 1 };
    const struct node *holder = plan_get_node(p, &v->node_id);

    return holder != NULL && node_takes_tasks(holder) &&
           schedule_fit(p, holder, &alone, FIT_AT_ALL).filter == FILTER_COUNT;
}

static bool gather_tasks_of(struct plan *p, const struct service *s, const struct volume *v)
{
    bool has_joined = false;
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, p->store, &s->id, stored) {
        const struct task *t = plan_get_task(p, &stored->id);

        if (t != NULL && task_is_live(t) && t->status.state == TASK_RUNNING &&
            !id_equal(&t->node_id, &v->node_id) && task_volume_find(&t->volumes, v->name) == NULL &&
            task_mounts(p, t, v->name) && suits_holder(p, s, v)) {
            join(p, &stored->id, v);
            has_joined = true;
        }
    }
    return has_joined;
}

bool gather_tasks(struct plan *p)
{
    bool has_joined = false;
    struct store_iter it;

    if (store_count(p->store, OBJECT_VOLUME) == 0)
        return false;
    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s) {
        const struct wanted_volumes all = service_is_to_survive(&s->spec)
                                              ? volumes_of_slot(p, s, 1)
                                              : (struct wanted_volumes){ 0 };

        for (const struct wanted_volume *w = all.items; w != NULL && w < all.items + all.count;
             w++) {
            const struct volume *v = volume_named(p, w->name);

            /* Wait until precopying is over. The conversion to a mirrored volume then stops the
             * holder's tasks anyway, so the service is interrupted only once. */
            if (w->is_to_survive && (w->is_of_replicas || w->is_read_only) &&
                volume_is_mirrored(v) && !v->mirror->is_precopying && gather_tasks_of(p, s, v))
                has_joined = true;
        }
    }
    return has_joined;
}

/* Of two volumes whose mirrors must share a node, returns whether the mirror of `v` is the one that
 * stays. A mirror that is in sync wins, then the larger volume, then the lower ID. */
static bool stays_rather_than(const struct volume *v, const struct volume *other)
{
    if (v->mirror->set.is_in_sync != other->mirror->set.is_in_sync)
        return v->mirror->set.is_in_sync;
    return v->size != other->size ? v->size > other->size : id_cmp(&v->id, &other->id) < 0;
}

void gather_mirrors(struct plan *p, const struct group *g, const struct volume *v)
{
    bool is_asked = false;

    for (size_t i = 0; i < g->service_count; i++)
        is_asked =
            is_asked || service_is_to_survive(&store_service(p->store, &g->services[i])->spec);
    for (size_t i = 0; i < g->count && is_asked; i++) {
        const struct volume *each = plan_get_volume(p, &g->volumes[i]);

        if (!volume_is_mirrored(each) || each->move != NULL || mirror_has_spare(each->mirror) ||
            stays_rather_than(each, v))
            return;
    }
    if (is_asked)
        mirror_place_group(p, g, v->mirror->set.mirror.node_id, SPARE_FOR_GROUP);
}
