/* Finds the volumes that tasks mount together. */
#include "node/manager/claims/task_group.h"

#include <errno.h>

#include "node/manager/claims/claim.h"
#include "node/manager/claims/mounters.h"
#include "node/shared/object/slot_data.h"

struct group group_new(struct plan *p)
{
    size_t volumes = store_count(p->store, OBJECT_VOLUME);
    size_t services = store_count(p->store, OBJECT_SERVICE);
    struct id *ids = arena_alloc(&p->arena, volumes + services + 1, sizeof(*ids));

    if (ids == NULL)
        p->err = -ENOMEM;
    return (struct group){ .volumes = ids, .services = ids == NULL ? NULL : ids + volumes };
}

static bool has_id(const struct id *ids, size_t count, const struct id *id)
{
    for (size_t i = 0; i < count; i++)
        if (id_equal(&ids[i], id))
            return true;
    return false;
}

bool group_has(const struct group *g, const struct volume *v)
{
    return has_id(g->volumes, g->count, &v->id);
}

enum reach {
    NAMED_ON_HOLDER,
    NAMED_ANYWHERE,
    ALL_ON_HOLDER,
};

/* If the slot mounts `v`, adds the slot's service and its other volumes to the group. Caches are
 * left out, because their data is not worth copying. */
static void add_slot(struct plan *p, struct group *g, const struct volume *v,
                     const struct service *s, uint64_t slot, enum reach reach)
{
    struct wanted_volumes all = data_of_slot(p, s, slot);

    if (wanted_find(&all, v->name) == NULL)
        return;
    if (!has_id(g->services, g->service_count, &s->id))
        g->services[g->service_count++] = s->id;
    for (size_t i = 0; i < all.count; i++) {
        const struct volume *other = volume_named(p, all.items[i].name);

        if (other != NULL && !all.items[i].is_cache &&
            (reach == ALL_ON_HOLDER || !all.items[i].is_of_slot) &&
            (reach == NAMED_ANYWHERE || id_equal(&other->node_id, &v->node_id)) &&
            store_volume(p->store, &other->id) != NULL && !has_id(g->volumes, g->count, &other->id))
            g->volumes[g->count++] = other->id;
    }
}

static struct group follow_tasks(struct plan *p, const struct volume *first, enum reach reach)
{
    struct group g = group_new(p);
    struct store_iter it;

    if (g.volumes != NULL)
        g.volumes[g.count++] = first->id;
    for (size_t i = 0; i < g.count; i++) {
        const struct volume *v = plan_get_volume(p, &g.volumes[i]);
        const struct services_view users = services_that_may_mount(p, v->name);
        const uint64_t slot = MAX(slot_of_name(v->name, &(struct slot_name){}), 1u);

        /* The first slot, or the one in the volume's name, counts even if the service is scaled to 0. */
        for (size_t k = 0; k < users.count; k++)
            add_slot(p, &g, v, users.items[k], slot, reach);
        for (size_t k = 0; k < users.count; k++) {
            STORE_EACH_OF_SERVICE (&it, p->store, &users.items[k]->id, t)
                if (t->slot > 1 && task_volume_find(&t->volumes, v->name) != NULL)
                    add_slot(p, &g, v, users.items[k], t->slot, reach);
        }
    }
    return g;
}

struct group group_by_tasks(struct plan *p, const struct volume *v)
{
    return follow_tasks(p, v, NAMED_ON_HOLDER);
}

struct group group_by_tasks_anywhere(struct plan *p, const struct volume *v)
{
    return follow_tasks(p, v, NAMED_ANYWHERE);
}

struct group group_to_move(struct plan *p, const struct volume *v)
{
    return follow_tasks(p, v, ALL_ON_HOLDER);
}
