/* Chooses the nodes that get the copies which each node had of its own, such as those of a global service.
 *
 * Each node of the backup that had such a copy gets one node of this cluster as its "home", and all of its volumes go
 * there. Invariants:
 *   - No two nodes of the backup have the same home.
 *   - A copy without a home is restored under a name of its own, unless no copy of its name has a home. */
#include <errno.h>
#include <string.h>

#include "base/previous/previous.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/stacks/backup/impl.h"
#include "node/manager/storage/backup/stack_parts.h"

static const char *family_of(const struct saved_volume *v)
{
    return str_or(v->copy_of, v->name);
}

/* Whether the services mount another part in place of `v`. */
static bool is_spare(const struct saved_volume *v)
{
    return v->is_per_node && !str_is_empty(v->copy_of) && v->services.count == 0;
}

/* Returns the part whose name the services of `v` mount. */
static struct saved_volume *mounted_for(const struct saved_volume_list *all, struct saved_volume *v)
{
    struct saved_volume *found = v;

    for (struct saved_volume *each = all->items; is_spare(v) && each < all->items + all->count;
         each++) {
        if (strcmp(family_of(each), v->copy_of) != 0)
            continue;
        if (each->is_per_node && each->services.count > 0)
            return each;
        found = str_is_empty(each->copy_of) ? each : found;
    }
    return found;
}

/* Whether `n` is free, and can run the services that had data on the backup's node `former`. */
static bool suits(const struct stack_manifest *m, const struct id *former, const struct node *n)
{
    for (struct saved_volume *v = m->volumes.items; v < m->volumes.items + m->volumes.count; v++)
        if (id_equal(&v->home, &n->id) ||
            (id_equal(&v->node_id, former) &&
             !part_may_be_on(&m->services, mounted_for(&m->volumes, v), n)))
            return false;
    return node_takes_tasks(n) && node_is_fit(n);
}

static void find_home(const struct store *s, struct stack_manifest *m, const struct saved_volume *v,
                      bool must_be_same)
{
    const struct node *best = nullptr;
    struct store_iter it;

    if (!id_is_none(&v->home))
        return;
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if ((!must_be_same || id_equal(&n->id, &v->node_id) ||
             node_is_called(n, str_or_empty(v->node_name))) &&
            (best == nullptr || n->description.disk_room > best->description.disk_room) &&
            suits(m, &v->node_id, n))
            best = n;
    for (size_t i = 0; best != nullptr && i < m->volumes.count; i++)
        if (id_equal(&m->volumes.items[i].node_id, &v->node_id))
            m->volumes.items[i].home = best->id;
}

/* Makes `spare` the part that the services mount. Each keeps its data. */
static void exchange_names(struct saved_volume *mounted, struct saved_volume *spare)
{
    const struct saved_volume former = *mounted;

    mounted->name = spare->name;
    mounted->copy_of = spare->copy_of;
    mounted->services = spare->services;
    spare->name = former.name;
    spare->copy_of = former.copy_of;
    spare->services = former.services;
}

int homes_choose(const struct store *s, struct stack_manifest *m)
{
    struct saved_volume *const first = m->volumes.items, *const end = first + m->volumes.count;

    if (first == nullptr || previous_may_run(cluster_version(s)))
        return 0;
    for (int pass = 0; pass < 2; pass++)
        for (struct saved_volume *v = first; v < end; v++)
            if (v->is_per_node && !v->is_share) {
                find_home(s, m, mounted_for(&m->volumes, v), /*must_be_same=*/pass == 0);
                find_home(s, m, v, /*must_be_same=*/pass == 0);
            }
    for (struct saved_volume *v = first; v < end; v++) {
        struct saved_volume *mounted = mounted_for(&m->volumes, v);

        if (mounted == v || id_is_none(&v->home))
            continue;
        if (!id_is_none(&mounted->home) && str_set(&v->installed_as, mounted->name) < 0)
            return -ENOMEM;
        if (id_is_none(&mounted->home) && mounted->is_per_node)
            exchange_names(mounted, v);
    }
    return 0;
}
