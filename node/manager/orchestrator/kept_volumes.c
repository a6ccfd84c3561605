/* Decides what the volumes that a service's images declare with VOLUME mean for its data. */
#include "node/manager/orchestrator/kept_volumes.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/utf8.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/storage/storage.h"
#include "node/shared/object/sources.h"
#include "runtime/spec/names.h"

/* --- Services with Swarm's semantics, whose nodes name the volumes */

static const struct mount *mount_in(const struct task_container *c, const char *path)
{
    const struct mount_list *all = &c->mounts;
    char target[NORMAL_PATH_MAX];

    for (size_t i = 0; i < all->count; i++)
        if (path_normalize_in_root(str_or_empty(all->items[i].target), PATH_RESOLVE_PARENTS,
                                   target) &&
            strcmp(target, path) == 0)
            return &all->items[i];
    return nullptr;
}

/* A sidecar `c` also has the mounts of the main container. */
static bool is_left_to_image(const struct service_spec *spec, const struct task_container *c,
                             const char *path)
{
    return mount_in(spec->task.container, path) == nullptr && mount_in(c, path) == nullptr &&
           mount_mark(&spec->labels, path) == DATA_ON_NODE;
}

static bool mounts_by_name(const struct task_container *c, const char *volume)
{
    for (size_t i = 0; i < c->mounts.count; i++)
        if (strcmp(str_or_empty(c->mounts.items[i].source), volume) == 0)
            return true;
    return false;
}

/* A container of a service is about to get an image that declares these paths. */
struct new_image {
    const struct store *store;
    const struct service *now;
    const struct service_spec *spec;
    const struct task_container *container;
    const struct str_list *declared;
};

/* `held` maps paths to the volumes that the service has there. An image that has only dropped a VOLUME is refused if
 * the node `n`, which may be nullptr, has found files in the volume. */
static int check_held(const struct new_image *q, const struct str_map *held, const struct node *n,
                      struct errmsg *why)
{
    const struct str_list *declared = q->declared;
    const struct service_spec *spec = q->spec;
    const char *added = nullptr;

    for (size_t i = 0; i < declared->count; i++)
        if (is_left_to_image(spec, q->container, declared->items[i]) &&
            str_map_get(held, declared->items[i]) == nullptr)
            added = declared->items[i];
    for (size_t i = 0; i < held->count; i++) {
        const char *path = held->items[i].key, *name = held->items[i].value;
        const struct node_volume *listed = n == nullptr ? nullptr : node_copy(n, name);
        const bool has_data =
            n != nullptr && (store_find_name(q->store, OBJECT_VOLUME, name) != nullptr ||
                             (listed != nullptr && listed->size > 0));

        if (!str_list_has(declared, path) && is_left_to_image(spec, q->container, path) &&
            mount_in(q->now->spec.task.container, path) == nullptr &&
            !mounts_by_name(q->container, name) && (added != nullptr || has_data))
            return errmsg_set(
                why, ERR_INVALID,
                "service %s would start without its data, which is in %.200s: the new "
                "image declares %.100s instead of the VOLUME %.100s. Mount that volume "
                "where the image expects the data. To start without the data, add the "
                "label " LABEL_MOUNTS "=%.100s=cache",
                spec->name, name, str_or(added, "nothing"), path, path);
    }
    return 0;
}

/* Maps paths to the claimed volumes of the service's main containers, or of its `sidecar`. */
static int list_claimed(const struct store *store, const struct service *s, const char *sidecar,
                        struct str_map *out)
{
    const char *service = s->spec.name;
    char path[NORMAL_PATH_MAX];
    struct store_iter it;
    uint64_t slot;

    for (const struct volume *v =
             object_volume(store_first_named(store, OBJECT_VOLUME, service, &it));
         v != nullptr && strncmp(v->name, service, strlen(service)) == 0;
         v = object_volume(store_next(&it)))
        if (v->state != VOLUME_UNBOUND && slot_claims_service(store, v->name, &slot) == s &&
            kept_volume_path(slot_volume_prefix(service, s->id.text, slot, sidecar).text, v->name,
                             path) &&
            str_map_set(out, path, v->name) < 0)
            return -ENOMEM;
    return 0;
}

/* The tasks report the volumes of their main containers. Otherwise the claims know those that have data. */
static int check_container(const struct new_image *q, const char *sidecar, struct errmsg *why)
{
    struct str_map claimed = {};
    struct store_iter it;
    bool has_task = false;
    int rc = 0;

    STORE_EACH_OF_SERVICE (&it, q->store, &q->now->id, t)
        if (rc == 0 && sidecar == nullptr && task_is_live(t) && t->status.state == TASK_RUNNING &&
            t->status.container != nullptr) {
            has_task = true;
            rc = check_held(q, &t->status.container->volumes, store_node(q->store, &t->node_id),
                            why);
        }
    if (!has_task && (rc = list_claimed(q->store, q->now, sidecar, &claimed)) == 0)
        rc = check_held(q, &claimed, nullptr, why);
    str_map_clear(&claimed);
    return rc;
}

static int check_move(const struct store *store, const struct image_volumes *in,
                      const struct service_spec *spec, struct errmsg *why)
{
    const struct service *now =
        object_service(store_find_name(store, OBJECT_SERVICE, str_or_empty(spec->name)));
    struct sidecar_list sidecars;
    int rc;

    if (now == nullptr || now->spec.task.container == nullptr || service_is_job(spec))
        return 0;
    rc = sidecars_read(&spec->task, &sidecars, why);
    for (unsigned i = 0; rc == 0 && i <= sidecars.count; i++) {
        const struct sidecar *s = sidecars_get(&sidecars, i);
        const struct new_image q = { store, now, spec,
                                     s == nullptr ? spec->task.container : &s->container,
                                     in->declared[i] };

        if (q.declared != nullptr)
            rc = check_container(&q, s == nullptr ? nullptr : s->name, why);
    }
    sidecars_clear(&sidecars);
    return rc;
}

bool kept_volumes_need_paths(const struct store *store, const struct service *now,
                             const struct service_spec *spec)
{
    struct store_iter it;

    if (service_is_read_as_compose(spec) || service_is_job(spec))
        return service_is_read_as_compose(spec);
    if (now == nullptr)
        return store_count(store, OBJECT_NODE) > 1 && !service_is_global(spec);
    STORE_EACH_OF_SERVICE (&it, store, &now->id, t)
        if (task_has_unnamed_volumes(t))
            return true;
    return slot_claims_find_volume(store, now->spec.name, 0, &(const struct node *){}) != nullptr;
}

static int warn_of_tie(const char *path, struct str_list *out)
{
    struct errmsg text;

    errmsg_set(&text, 0,
               "each task stays with its volume at %.300s once that has files. If the files may be "
               "lost, add the label " LABEL_MOUNTS "=%.300s=cache",
               path, path);
    utf8_repair(text.text);
    return str_list_append(out, text.text);
}

static int warn_of_ties(const struct service_spec *spec, const struct task_container *c,
                        const struct str_list *declared, struct str_list *out)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && declared != nullptr && i < declared->count; i++)
        if (is_left_to_image(spec, c, declared->items[i]))
            rc = warn_of_tie(declared->items[i], out);
    for (const struct mount *m = c->mounts.items;
         rc == 0 && m != nullptr && m < c->mounts.items + c->mounts.count; m++)
        if (m->type == MOUNT_VOLUME && str_is_empty(m->source) && !mount_has_options(m) &&
            mount_place(&spec->labels, m, nullptr) == DATA_ON_NODE)
            rc = warn_of_tie(m->target, out);
    return rc;
}

int kept_volumes_warn(const struct store *store, const struct image_volumes *in,
                      const struct service_spec *spec, struct str_list *out)
{
    const struct node *n;
    const struct node_volume *former =
        str_is_empty(spec->name) ? nullptr : slot_claims_find_volume(store, spec->name, 0, &n);
    struct sidecar_list sidecars;
    struct errmsg text;
    int rc = sidecars_read(&spec->task, &sidecars, &text) == -ENOMEM ? -ENOMEM : 0;

    if (rc == 0 && former != nullptr && former->size > 0) {
        errmsg_set(&text, 0,
                   "the service gets new volumes. An earlier service of that name has left data in "
                   "volume %s on %.64s; to use that data, mount the volume by its name",
                   former->name, node_name(n));
        rc = str_list_append(out, text.text);
    }
    for (size_t i = 0;
         rc == 0 && i <= sidecars.count && kept_volumes_need_paths(store, nullptr, spec); i++)
        rc = warn_of_ties(
            spec, i == MAIN_CONTAINER ? spec->task.container : &sidecars.items[i - 1].container,
            in->declared[i], out);
    sidecars_clear(&sidecars);
    return rc;
}

/* --- Services with Compose's semantics */

int kept_volumes_name(const struct store *store, struct image_volumes in, struct service_spec *spec,
                      struct errmsg *why)
{
    struct str_list taken = { 0 };
    struct errmsg moved = { "" };
    struct store_iter it;
    int rc = 0;

    if (!service_is_read_as_compose(spec))
        return check_move(store, &in, spec, why);
    STORE_EACH (&it, store, OBJECT_SERVICE, struct service, other)
        if (rc == 0 && service_is_read_as_compose(&other->spec))
            rc = image_volumes_list(&other->spec, &taken);
    in.taken = &taken;
    in.moved = &moved;
    if (rc == 0)
        rc = image_volumes_name(&in, spec, why);
    str_list_clear(&taken);
    return rc == 0 && moved.text[0] != '\0' ? errmsg_set(why, ERR_INVALID, "%s", moved.text) : rc;
}
