/* Brings the volumes that one task mounts onto one holder, and their mirrors onto one other node.
 *
 * The holders of a stack's volumes are spread over the nodes, and services start one after the other. So a
 * service may mount two volumes that earlier services have claimed on different nodes. A user has to move one
 * of them, unless the service is to survive: such a user has left the placement to Shoal.
 *
 * Invariants:
 *   - Volumes that were gathered form one group, and move only together from then on. So two tasks never
 *     pull a volume back and forth.
 *   - The smaller data is what moves. */
#include "node/manager/control/copies/mirror.h"
#include "node/manager/control/schedule/reason.h"
#include "node/shared/store/survey.h"

static bool may_move(const struct plan *p, const struct volume *v)
{
    return volume_is_mirrored(v) && v->move == NULL && !volume_is_paused(v) &&
           mirror_may_be_replaced(p, v);
}

/* Each attempt may interrupt the group's services, so a failed move is not repeated at once. */
static bool is_retry_due(struct plan *p, const struct volume *v)
{
    return str_is_empty(v->last_move.error) ||
           plan_is_due(p, v->last_move.ended_at + COPY_RETRY_NS);
}

/* Returns whether the group's move to the holder of `to` has begun. */
static bool move_group(struct plan *p, const struct volume *v, const struct volume *to)
{
    const struct id node = to->node_id;
    const struct group g = group_by_tasks(p, v);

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
    /* A constraint of one group's services may forbid the cheaper direction. */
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

/* The mirror that stays is one that is in sync, and among those the largest. */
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

        if (!volume_is_mirrored(each) || each->move != NULL || stays_rather_than(each, v))
            return;
    }
    if (is_asked)
        mirror_place_group(p, g, v->mirror->set.mirror.node_id);
}
