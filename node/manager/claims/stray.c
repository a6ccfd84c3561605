/* Searches the nodes' lists of volumes for stray copies. A copy is stray if the cluster has no
 * record of the volume that it was made from. */
#include "node/manager/claims/stray.h"

#include <string.h>

#include "node/manager/claims/claim.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/deletion.h"

/* Returns whether the cluster has a record of the volume `name`. A temporary record without data
 * does not count. A failed `volume adopt` or `volume restore` leaves such a record. */
static bool is_known(const struct store *s, const char *name)
{
    const struct volume *v = object_volume(store_find_name(s, OBJECT_VOLUME, name));

    return v != NULL && !(v->state == VOLUME_UNBOUND && v->backup.drop_at != 0);
}

bool copy_is_stray(const struct store *s, const char *name)
{
    const struct kept_name kept = kept_name_of(name);

    return kept.how == KEPT_COPIED && !is_known(s, kept.of) &&
           store_find_name(s, OBJECT_VOLUME, name) == NULL;
}

static bool is_stray_of(const struct store *s, const char *name, const char *volume)
{
    return strncmp(name, volume, strlen(volume)) == 0 && /* only faster */
           strcmp(kept_name_of(name).of, volume) == 0 && copy_is_stray(s, name);
}

struct stray_copy stray_copy_awaited(const struct store *s, const struct wanted_volume *w)
{
    struct stray_copy found = { 0 };
    struct store_iter it;
    const char *volume = w->name;
    bool exists = false;

    if (w->is_shared || w->is_cache || is_known(s, volume))
        return found;
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        const struct node_volumes *all = &n->description.volumes;

        for (size_t i = 0; i < all->pending.count; i++)
            if (is_stray_of(s, all->pending.items[i].name, volume))
                return (struct stray_copy){ n, all->pending.items[i].name, .is_pending = true };
        for (size_t i = 0; i < all->list.count; i++)
            if (!all->list.items[i].is_removed && is_stray_of(s, all->list.items[i].name, volume))
                found = (struct stray_copy){ n, all->list.items[i].name, .is_pending = false };
        exists = exists || node_copy(n, volume) != NULL;
    }
    return exists ? (struct stray_copy){ 0 } : found;
}

struct errmsg stray_copy_advice(const struct stray_copy *c)
{
    struct errmsg text;

    errmsg_set(
        &text, 0,
        "node %s has what may be the last copy of the volume. To use that copy, %srun `shoal "
        "volume adopt %s`. To start with an empty volume instead, run `shoal volume create %s`",
        node_name(c->node),
        c->is_pending ? "wait until `shoal volume ls` on that node lists it, then " : "", c->name,
        kept_name_of(c->name).of);
    return text;
}
